package replica

import (
	"testing"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

// lone returns a partition whose leader is the only running node.
func lone(b *testing.B, replicas ...int32) *Partition {
	strict.Disable(b)
	m, err := NewManager(ManagerConfig{
		NodeID: 1, Disk: memenv.NewDisk(), Dirs: []LogDir{{Path: "data"}}, Net: memenv.NewNet(),
		TopicSettings: func(*metadata.Image, string) TopicSettings { return defaultSettings() },
	})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { m.Close() })
	topic := &metadata.Topic{ID: topicID, Name: "t", Partitions: []*metadata.Partition{{Replicas: replicas, ISR: replicas, Leader: 1}}}
	img := metadatatest.WithTopics(topic)
	img.Brokers = map[int32]*metadata.Broker{1: {ID: 1, Epoch: 1}, 2: {ID: 2, Epoch: 2}, 3: {ID: 3, Epoch: 3}}
	m.Apply(img, metadata.Diff(&metadata.Image{}, img))
	<-m.Ready()
	p, err := m.Partition(topicID, 0)
	if err != nil {
		b.Fatal(err)
	}
	return p
}

// This measures the path of a produce request with acks=all to a single replica.
func BenchmarkAppend(b *testing.B) {
	p := lone(b, 1)
	records := batch("value", 100)
	done := func(r AppendResult) {
		if r.Err != nil {
			b.Fatal(r.Err)
		}
	}
	b.SetBytes(int64(len(records)))
	b.ReportAllocs()
	for b.Loop() {
		produce(p, records, -1, done)
	}
}

// This measures one append, and the fetches with which two followers copy and acknowledge it.
func BenchmarkReplicatedAppend(b *testing.B) {
	p := lone(b, 1, 2, 3)
	records := batch("value", 100)
	acked := 0
	done := func(AppendResult) { acked++ }
	fetch := FetchRequest{CurrentLeaderEpoch: 0, LastFetchedEpoch: 0, MaxBytes: 1 << 20, AtLeastOne: true, Isolation: LogEnd}
	b.SetBytes(int64(len(records)))
	b.ReportAllocs()
	for b.Loop() {
		produce(p, records, -1, done)
		for id := int32(2); id <= 3; id++ {
			fetch.ReplicaID, fetch.ReplicaEpoch = id, int64(id)
			if r := p.Fetch(fetch); r.Slice != nil {
				r.Slice.Release()
			}
		}
		fetch.Offset += 100
	}
	if acked < b.N-1 {
		b.Fatalf("%d appends were acknowledged, want %d", acked, b.N)
	}
}

// This measures a fetch of a partition that has no new records.
func BenchmarkIdleFetch(b *testing.B) {
	p := lone(b, 1, 2, 3)
	fetch := FetchRequest{CurrentLeaderEpoch: 0, LastFetchedEpoch: -1, MaxBytes: 1 << 20, Isolation: LogEnd, ReplicaID: 2, ReplicaEpoch: 2}
	b.ReportAllocs()
	for b.Loop() {
		p.Fetch(fetch)
	}
}
