package check

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/clock"
)

// rec is a record of a test log. The value "-" is a tombstone.
type rec struct {
	offset     int64
	key, value string
}

// logOf returns a log with one batch per record, timestamped at 5 s. A record without a key stands
// for an empty batch.
func logOf(records ...rec) (log []byte) {
	for _, r := range records {
		batch := kmsg.RecordBatch{FirstOffset: r.offset, Magic: 2, PartitionLeaderEpoch: 1, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, MaxTimestamp: clock.Epoch/1e6 + 5000}
		if r.key != "" {
			record := kmsg.Record{Key: []byte(r.key), Value: []byte(r.value)}
			if r.value == "-" {
				record.Value = nil
			}
			record.Length = int32(len(record.AppendTo(nil)) - 1)
			batch.NumRecords, batch.Records = 1, record.AppendTo(nil)
		}
		batch.Length = int32(len(batch.AppendTo(nil)) - batchPrefix)
		log = batch.AppendTo(log)
	}
	return log
}

func TestCompactedReplicasAreComparedByKey(t *testing.T) {
	full := []rec{{0, "a", "1"}, {1, "b", "1"}, {2, "a", "2"}, {3, "c", "1"}, {4, "c", "-"}, {5, "d", "1"}}
	for _, c := range []struct {
		name    string
		other   []rec
		trimmed bool
		detail  string
	}{
		{"the same", full, false, ""},
		{"compacted", []rec{{1, "b", "1"}, {2, "a", "2"}, {4, "c", "-"}, {5, "d", "1"}}, false, ""},
		{"without the tombstone", []rec{{1, "b", "1"}, {2, "a", "2"}, {5, "d", "1"}}, false, ""},
		{"an empty batch", []rec{{0, "", ""}, {1, "b", "1"}, {2, "a", "2"}, {5, "d", "1"}}, false, ""},
		{"the newest is gone", []rec{{0, "a", "1"}, {1, "b", "1"}, {5, "d", "1"}}, false, `the newest value of key "a" at offset 2`},
		{"another value", []rec{{1, "b", "x"}, {2, "a", "2"}, {5, "d", "1"}}, false, `key "b" at offset 1`},
		{"another offset", []rec{{1, "b", "1"}, {3, "a", "2"}, {5, "d", "1"}}, false, `key "a"`},
		{"a key comes back", []rec{{1, "b", "1"}, {2, "a", "2"}, {3, "c", "1"}, {5, "d", "1"}}, false, `key "c" at offset 3`},
		{"shorter", full[:5], false, "end at offsets 6 and 5"},
		{"the head is gone", full[2:], false, `key "b" at offset 1`},
		{"the head may be gone", full[2:], true, ""},
		{"all may be gone", nil, true, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			detail := differentKeys([]replica{{"node-1", logOf(full...)}, {"node-2", logOf(c.other...)}}, 0, c.trimmed)
			if (detail == "") != (c.detail == "") || !strings.Contains(detail, c.detail) {
				t.Errorf("difference = %q, want %q", detail, c.detail)
			}
		})
	}
	lacksB := []replica{{"node-1", logOf(full...)}, {"node-2", logOf(rec{0, "", ""}, rec{2, "a", "2"}, rec{5, "d", "1"})}}
	if before, after := differentKeys(lacksB, 2, false), differentKeys(lacksB, 1, false); before != "" || after == "" {
		t.Errorf("got the difference %q for a record before the log start and %q for one at the log start, want only the second", before, after)
	}
	if detail := differentKeys([]replica{{"node-1", logOf(full...)[1:]}}, 0, false); !strings.Contains(detail, "no batch") {
		t.Errorf("got %q, want it to report a missing batch", detail)
	}
}

func TestDeletedKeyMayReappear(t *testing.T) {
	deleted, revived := []rec{{1, "b", "1"}, {4, "d", "1"}}, []rec{{0, "c", "1"}, {1, "b", "1"}, {4, "d", "1"}}
	for _, other := range [][]rec{revived, {{1, "b", "2"}, {4, "d", "1"}}} {
		one, _ := readContents(logOf(other...))
		two, _ := readContents(logOf(deleted...))
		detail := missingKey(one, two, 0, true)
		if is := len(other) == len(deleted); (detail != "") != is {
			t.Errorf("comparison with %v gave the wrong result %q", other, detail)
		}
	}
}

func TestTrimmedReplicasAreComparedFromTheCommonStart(t *testing.T) {
	full := []rec{{0, "a", "1"}, {1, "b", "1"}, {2, "a", "2"}}
	same := fromCommonStart([]replica{{"node-1", logOf(full...)}, {"node-2", logOf(full[1:]...)}, {"node-3", logOf(full[2:]...)}})
	if detail := differentBytes(same); detail != "" || len(same[0].log) != len(logOf(full[2])) {
		t.Errorf("equal replicas gave the difference %q and a log of %d bytes, want no difference and the full log", detail, len(same[0].log))
	}
	if detail := differentBytes(fromCommonStart([]replica{{"node-1", logOf(full...)}, {"node-2", nil}})); detail != "" {
		t.Errorf("a replica with an empty log gave the difference %q, want none", detail)
	}
	other := fromCommonStart([]replica{{"node-1", logOf(full...)}, {"node-2", logOf(rec{1, "b", "2"}, full[2])}})
	if detail := differentBytes(other); detail == "" {
		t.Error("another record is not seen")
	}
}

// An aborted record never counts as a key's latest value, whether or not a replica still has it.
func TestAbortedRecordsAreNotCompared(t *testing.T) {
	const producer = 7
	inTxn := func(flags int16, r rec) []byte {
		var batch kmsg.RecordBatch
		if err := batch.ReadFrom(logOf(r)); err != nil {
			t.Fatal(err)
		}
		batch.Attributes, batch.ProducerID = flags, producer
		return batch.AppendTo(nil)
	}
	marker := func(offset int64, kind byte) []byte {
		return inTxn(txnFlag|controlFlag, rec{offset, string([]byte{0, 0, 0, kind}), "marker"})
	}
	first, second := logOf(rec{0, "a", "1"}), inTxn(txnFlag, rec{1, "a", "2"})
	for _, c := range []struct {
		name  string
		kind  byte
		same  bool
		other []byte // without the second record
	}{
		{"aborted", 0, true, slices.Concat(first, marker(2, 0))},
		{"committed", commitMarker, false, slices.Concat(first, marker(2, commitMarker))},
	} {
		full := slices.Concat(first, second, marker(2, c.kind))
		if detail := differentKeys([]replica{{"node-1", full}, {"node-2", c.other}}, 0, false); (detail == "") != c.same {
			t.Errorf("%s: the comparison gave the wrong result %q", c.name, detail)
		}
	}
}

func TestReplicasMayDifferOnlyBeforeTheLogStart(t *testing.T) {
	replicas := []replica{{"node-1", logOf(rec{0, "a", "1"}, rec{1, "b", "1"})}, {"node-2", logOf(rec{0, "a", "2"}, rec{1, "b", "1"})}}
	for logStart, wantDifference := range []bool{true, false} {
		if detail := differentBytes(withoutDeleted(replicas, int64(logStart))); (detail != "") != wantDifference {
			t.Errorf("log start offset %d: got the difference %q at offset 0, want one: %t", logStart, detail, wantDifference)
		}
	}
}

func TestRevivedKeyIsFoundOnlyInKeptSegments(t *testing.T) {
	value, tombstone, last := rec{1, "a", "1"}, rec{4, "a", "-"}, rec{5, "b", "1"}
	for name, c := range map[string]struct {
		after      []rec
		start, end int64
		want       bool
	}{
		"both stay":                {[]rec{value, tombstone, last}, 0, 2, false},
		"both are removed":         {[]rec{last}, 0, 2, false},
		"only the value stays":     {[]rec{value, last}, 0, 2, true},
		"the value is deleted":     {[]rec{value, last}, 2, 3, false},
		"the value was recopied":   {[]rec{value, last}, 0, 1, false},
		"the key is written again": {[]rec{value, last, {6, "a", "2"}}, 0, 2, false},
	} {
		if got := revivedKey(logOf(value, tombstone, last), logOf(c.after...), c.start, c.end); (got != "") != c.want {
			t.Errorf("%s: got the finding %q, want one: %v", name, got, c.want)
		}
	}
}
