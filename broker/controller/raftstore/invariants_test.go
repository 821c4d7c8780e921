package raftstore

import (
	"testing"

	"github.com/hashicorp/raft"

	"odradek/broker/base/invariant"
	"odradek/broker/base/invariant/strict"
	"odradek/broker/base/testutil"
	"odradek/broker/env/memenv"
)

func logWithEntries(t *testing.T, count uint64) *Log {
	l := must(OpenLog(memenv.NewDisk(), "log"))(t)
	for index := uint64(1); index <= count; index++ {
		testutil.Must(t, l.StoreLog(&raft.Log{Index: index, Term: 1, Data: []byte("data")}))
	}
	return l
}

func TestCorruptIndexIsAViolationAndStopsChanges(t *testing.T) {
	for name, corrupt := range map[string]func(*Log){
		"raftstore/index":         func(l *Log) { l.segments[0].offsets[2] = l.segments[0].offsets[3] },
		"raftstore/index-of-file": func(l *Log) { l.segments[0].crcs[0]++ },
	} {
		t.Run(name, func(t *testing.T) {
			l := logWithEntries(t, 4)
			corrupt(l)
			strict.Expect(t, name)
			if err := l.DeleteRange(4, 4); !invariant.IsViolation(err) {
				t.Errorf("DeleteRange = %v, want a violation", err)
			}
			if err := l.StoreLog(&raft.Log{Index: 4, Term: 2}); !invariant.IsViolation(err) {
				t.Errorf("StoreLog after the violation = %v, want the violation", err)
			}
		})
	}
}

func TestIncompleteDeletionIsAViolation(t *testing.T) {
	strict.Expect(t, "raftstore/range")
	if logWithEntries(t, 4).checkDeleted(nil, 1, 3) == nil {
		t.Error("checkDeleted = nil for a log that still has entry 4, want a violation")
	}
}

func TestDamagedFileIsNoViolation(t *testing.T) {
	l := logWithEntries(t, 4)
	must(l.segments[0].file.WriteAt([]byte{0xff}, l.segments[0].offsets[1]+entryHeader))(t)
	if err := l.DeleteRange(4, 4); err != nil {
		t.Errorf("DeleteRange = %v, want success", err)
	}
}
