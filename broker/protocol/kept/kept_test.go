package kept

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"odradek/broker/metadata"
)

// golden is a kept topic as the metadata stores it.
var golden = map[string]string{
	"name": "t", "deleted.ms": "5", "expires.ms": "9", "partitions": "1", "config/retention.ms": "7", "txn/4/2": "commit", "txn/5/0": "abort",
	"partition/0": `{"replicas":[1,2,3],"adding":[3],"removing":[1],"elr":[2],"lastInSync":[1,2],"lastKnownLeader":2,"leaderEpoch":6,"partitionEpoch":8}`,
}

func TestStoredFormat(t *testing.T) {
	topic, b := &metadata.Topic{ID: metadata.UUID{1}, Name: "t"}, metadata.NewBuilder(metadata.NewImage())
	apply := func(records ...metadata.Record) Topic {
		for _, r := range records {
			if r != nil && b.Apply(r) != nil {
				t.Fatalf("%+v does not apply", r)
			}
		}
		return Find(b.Image(), topic.ID)
	}
	partition := Partition{[]int32{1, 2, 3}, []int32{3}, []int32{1}, []int32{2}, []int32{1, 2}, 2, 6, 8}
	k := apply(KeepRecords(topic, map[string]string{"retention.ms": "7"}, []Partition{partition}, 5, 9)...)
	for _, o := range []Outcome{{4, 2, true}, {4, 2, false}, {5, 0, false}, {5, 0, true}} { // the first of each epoch counts
		k = apply(k.OutcomeRecord(o))
	}
	if got := b.Image().Config(metadata.ConfigResource{Type: 72, Name: "AQAAAAAAAAAAAAAAAAAAAA"}); !maps.Equal(got, golden) {
		t.Errorf("stored %v, want %v", got, golden)
	}
	if k = apply(k.RestoreRecords(6)...); k.keys["restored.ms"] != "6" || k.IsKept() || len(k.Configs()) > 0 || !k.Committed(0, 6, 4, 2) || !reflect.DeepEqual(k.Partition(0), partition) {
		t.Errorf("after the restore, got %v; want the outcomes and the partition without the settings", k.keys)
	}
	if k = apply(k.ForgetRecords()...); k.Exists() {
		t.Errorf("%v remains after the topic was forgotten", k.keys)
	}
}

func TestLaterDeletionsInheritOutcomes(t *testing.T) {
	topic, b := &metadata.Topic{ID: metadata.UUID{1}, Name: "t"}, metadata.NewBuilder(metadata.NewImage())
	remove := func(leaderEpochs []int32, outcomes ...Outcome) {
		var partitions []Partition
		for _, epoch := range leaderEpochs {
			partitions = append(partitions, Partition{LeaderEpoch: epoch})
		}
		previous := Find(b.Image(), topic.ID)
		records := slices.Concat(previous.ForgetRecords(), KeepRecords(topic, nil, partitions, 5, 9), previous.InheritedOutcomeRecords())
		for _, o := range outcomes {
			records = append(records, Topic{topic.ID, golden}.OutcomeRecord(o))
		}
		for _, r := range records {
			if err := b.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
	}
	remove([]int32{1}, Outcome{7, 0, true})
	remove([]int32{2})
	remove([]int32{3, 1}, Outcome{7, 0, false}, Outcome{8, 0, true})
	remove([]int32{5, 2}, Outcome{7, 0, true})
	k := Find(b.Image(), topic.ID)
	if k.keys["earlier/0/txn/7/0"] != "commit" || k.keys["earlier/1/partition/0"] != "3" {
		t.Errorf("stored %v, want the outcomes and the leader epochs of the first and the third deletion", k.keys)
	}
	for _, test := range []struct {
		index, leaderEpoch int32
		producerID         int64
		want               bool
	}{{0, 1, 7, true}, {0, 3, 7, false}, {0, 4, 7, true}, {1, 0, 7, false}, {0, 0, 8, true}, {0, 4, 8, false}} {
		if got := k.Committed(test.index, test.leaderEpoch, test.producerID, 0); got != test.want {
			t.Errorf("%+v: committed is %v", test, got)
		}
	}
}

func FuzzTopic(f *testing.F) {
	f.Add("1", golden["partition/0"])
	f.Add("-99999999999", "[")
	f.Fuzz(func(t *testing.T, count, partition string) {
		k := Topic{keys: map[string]string{"partitions": count, "partition/0": partition}}
		k.PartitionRecord(0, k.Partition(0))
		if n := k.Partitions(); n < 0 || n > 2 {
			t.Errorf("two keys describe %d partitions", n)
		}
	})
}
