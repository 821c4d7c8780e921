package group

import (
	"bytes"
	_ "embed"
	"errors"
	"strings"
	"testing"

	"odradek/broker/coord"
	"odradek/broker/coord/golden"
	"odradek/broker/metadata"
)

var (
	//go:embed testdata/kafka_records.hex
	kafkaRecords string
	//go:embed testdata/offsets.hex
	offsetVersions string
)

// reencode returns r as it is written by a machine that has replayed only r.
func reencode(t *testing.T, m *Machine, r coord.Record) coord.Record {
	t.Helper()
	names, err := keyNames(r.Key, 2)
	if err != nil {
		if names, err = keyNames(r.Key, 1); err != nil {
			t.Fatal(err)
		}
	}
	g := m.groups[names[0]]
	switch c, s := g.consumer, g.share; recordType(r) {
	case keyGroupMetadata:
		return g.persist()
	case keyConsumerGroup:
		return consumerGroupRecord(g.id, c.epoch, c.hash)
	case keyConsumerMember:
		return c.members[names[1]].record(g.id)
	case keyConsumerRegex:
		return consumerRegexRecord(g.id, names[1], c.regexes[names[1]])
	case keyConsumerTargetEpoch:
		return consumerType.targetEpochRecord(g.id, c.assignmentEpoch, c.assignedMs)
	case keyConsumerTarget:
		return consumerType.targetRecord(g.id, names[1], c.target[names[1]])
	case keyConsumerCurrent:
		return c.members[names[1]].currentAssignmentRecord(g.id)
	case keyShareGroup:
		return shareGroupRecord(g.id, s.epoch, s.hash)
	case keyShareMember:
		return s.members[names[1]].record(g.id)
	case keyShareTargetEpoch:
		return shareType.targetEpochRecord(g.id, s.assignmentEpoch, s.assignedMs)
	case keyShareTarget:
		return shareType.targetRecord(g.id, names[1], s.target[names[1]])
	case keyShareCurrent:
		return s.members[names[1]].currentAssignmentRecord(g.id)
	case keyShareInitialized:
		return initializedRecord(g.id, s.initialized)
	}
	switch s := g.streams; recordType(r) {
	case keyStreamsGroup:
		return streamsGroupRecord(g.id, s.epoch, s.hash, s.validated, s.standbys)
	case keyStreamsMember:
		return s.members[names[1]].record(g.id)
	case keyStreamsTargetEpoch:
		return streamsType.targetEpochRecord(g.id, s.assignmentEpoch, s.assignedMs)
	case keyStreamsTarget:
		return streamsTargetRecord(g.id, names[1], s.target[names[1]])
	case keyStreamsCurrent:
		return s.members[names[1]].currentAssignmentRecord(g.id)
	case keyStreamsTopology:
		return streamsTopologyRecord(g.id, s.topology)
	}
	t.Fatalf("unexpected record type %d", recordType(r))
	return coord.Record{}
}

// TestGoldenRecords decodes records that Kafka 4.3.1 wrote to __consumer_offsets, and checks that
// they encode to the same bytes.
func TestGoldenRecords(t *testing.T) {
	records := golden.Parse(t, kafkaRecords)
	seen := map[int16]bool{}
	for _, r := range records {
		m := New(&newWorld().cfg)
		if err := m.Replay(r.Record); err != nil {
			t.Errorf("replaying %s: %v", r.Name, err)
			continue
		}
		got := reencode(t, m, r.Record)
		if !bytes.Equal(got.Key, r.Key) || !bytes.Equal(got.Value, r.Value) {
			t.Errorf("%s encodes as\n%x %x\nwant\n%x %x", r.Name, got.Key, got.Value, r.Key, r.Value)
		}
		seen[recordType(r.Record)] = true
	}
	for kind := keyGroupMetadata; kind <= keyStreamsTopology; kind++ {
		if unused := kind == 4 || kind == 9 || kind == 18; !unused && !seen[kind] {
			t.Errorf("no golden record has type %d", kind)
		}
	}
}

// TestGoldenOffsets decodes an offset commit in each value version. This coordinator writes version
// 4 like Kafka 4.3.1, version 3 if the topic ID is unknown, and version 1 if the offset has its own
// expiry.
func TestGoldenOffsets(t *testing.T) {
	records := golden.Parse(t, offsetVersions)
	for i, want := range []offset{
		{offset: 11, leaderEpoch: -1, committedMs: 1795522962172, expiresMs: -1},
		{offset: 11, leaderEpoch: -1, metadata: "m", committedMs: 1795522962172, expiresMs: 1795522962173},
		{offset: 11, leaderEpoch: -1, metadata: "m", committedMs: 1795522962172, expiresMs: -1},
		{offset: 11, leaderEpoch: 0, metadata: "m", committedMs: 1795522962172, expiresMs: -1},
		{topicID: metadata.UUID{213, 135, 30, 52, 56, 27, 70, 146, 184, 13, 250, 46, 249, 95, 39, 180}, offset: 11, leaderEpoch: 0, committedMs: 1795522962172, expiresMs: -1},
	} {
		m := New(&newWorld().cfg)
		at, got, err := m.readOffset(records[i].Record)
		if err != nil {
			t.Errorf("decoding %s: %v", records[i].Name, err)
			continue
		}
		want.order = got.order
		if *got != want || at != (groupPartition{"classic", "t", 0}) {
			t.Errorf("%s decodes as %+v for %v, want %+v", records[i].Name, *got, at, want)
		}
		if written := records[i].Name != "v0" && records[i].Name != "v2"; written {
			if again := offsetRecord(at.group, at.topic, at.partition, *got); !bytes.Equal(again.Value, records[i].Value) || !bytes.Equal(again.Key, records[i].Key) {
				t.Errorf("%s encodes as %x %x, want %x %x", records[i].Name, again.Key, again.Value, records[i].Key, records[i].Value)
			}
		}
	}
}

// TestRecordsOfUnknownVersions checks that a value with an unknown version is rejected without
// changing the state, and that a key of an unknown type is skipped.
func TestRecordsOfUnknownVersions(t *testing.T) {
	records := append(golden.Parse(t, kafkaRecords), golden.Parse(t, offsetVersions)...)
	for _, r := range records {
		r.Value = bytes.Clone(r.Value)
		r.Value[0], r.Value[1] = 0, 9
		m := New(&newWorld().cfg)
		if err := m.Replay(r.Record); !errors.Is(err, errMalformed) || !strings.Contains(err.Error(), "version 9") {
			t.Errorf("%s: got error %v, want errMalformed for version 9", r.Name, err)
		}
		if len(m.groups) != 0 {
			t.Errorf("rejected record %s created groups %v, want none", r.Name, m.groups)
		}
		r.Key = bytes.Clone(r.Key)
		r.Key[0] = 1
		if err := m.Replay(r.Record); err != nil || len(m.groups) != 0 {
			t.Errorf("%s with an unknown type: want it skipped, got a new group or error %v", r.Name, err)
		}
	}
}
