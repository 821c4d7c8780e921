package validate_test

import (
	"odradek/linearizability/history"
	"odradek/linearizability/historytest"
	"odradek/linearizability/validate"
	"odradek/linearizability/verdict"
)

// since records a lookup by timestamp in partition 0. All records of a script are from its first
// millisecond.
func since(s *historytest.Script, process string, time int64) {
	at := history.Position{Topic: "t", Offset: history.PositionLatest, Since: time}
	s.End(process, s.Begin(process, history.Event{Op: history.Assign, Positions: []history.Position{at}}), history.OK, history.Event{Op: history.Assign})
}

const (
	longAgo   = -1_000_000_000
	inAMoment = 1_000_000_000
)

// inTxn records an acknowledged send in a transaction.
func inTxn(s *historytest.Script, txn, key, value string, offset int64, tombstone bool) {
	id := s.Begin("x", history.Event{Op: history.Send, Topic: "t", Key: key, Value: value, Acks: all, Idempotent: true, Txn: txn, Tombstone: tombstone})
	s.Acked("x", id, 0, offset)
}

// plainCommit commits without a member.
func plainCommit(s *historytest.Script, offset int64, outcome history.Type) {
	commit(s, "k", 0, offset, outcome)
}

var sideCases = []testCase{
	{name: "a reader starts at a time", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		since(s, "c", longAgo)
		s.Poll("c", 0, "a", "b")
		since(s, "c", inAMoment)
		s.Put("p", "c", 2)
		s.Final("f", "a", "b", "c")
	}},
	{name: "wrong-time: after a record that is newer", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		since(s, "c", longAgo)
		s.Poll("c", 1, "b")
		s.Final("f", "a", "b")
	}, want: []verdict.Kind{verdict.WrongTime}, words: `started at offset 1, but "a" at offset 0 is from`},
	{name: "wrong-time: retention has not removed the newer record", promises: vanishing(history.Vanishing{Head: true}), play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		since(s, "c", longAgo)
		s.Poll("c", 1, "b")
		s.Final("f", "a", "b")
	}, want: []verdict.Kind{verdict.WrongTime}, words: `started at offset 1, but "a" at offset 0 is from`},
	{name: "retention has moved the start only on a former leader", promises: vanishing(history.Vanishing{Head: true}), play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		since(s, "c", longAgo)
		s.PollRun("c", history.Run{Topic: "t", Offset: 1, Values: []string{"b"}, LogStart: 1})
		s.Final("f", "a", "b")
	}, allowed: []string{validate.Retained}},
	{name: "no reader learns where retention has moved the start", promises: history.Promises{Vanishing: []history.Vanishing{{Topic: "t", Head: true}}}, play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("r", 0, false)
		s.Poll("r", 0, "a")
		since(s, "c", longAgo)
		s.Poll("c", 1, "b")
	}, allowed: []string{validate.Retained}},
	{name: "wrong-time: with a record that is older", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		since(s, "c", inAMoment)
		s.Poll("c", 0, "a")
		s.Final("f", "a")
	}, want: []verdict.Kind{verdict.WrongTime}, words: `started at offset 0, but "a" at offset 0 is from`},
	{name: "a reader waits at the end of a deposed leader's log", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		since(s, "c", inAMoment)
		assigned := len(s.Events)
		s.Poll("c", 0, "a")
		s.Final("f", "a")
		for i := assigned; i < len(s.Events); i++ {
			s.Events[i].Time += 2 * inAMoment
		}
	}},
	{name: "the record since a time was deleted", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("r", 0, false)
		s.Poll("r", 0, "a")
		s.Delete("d", 1)
		since(s, "c", longAgo)
		s.Poll("c", 1, "b")
		s.FinalRuns("f", 1, 2, at(1, "b"))
	}, allowed: []string{validate.Deleted}},
	{name: "an aborted record is compacted, and replaces none", promises: vanishing(history.Vanishing{Compacted: true}), play: func(s *historytest.Script) {
		inTxn(s, "1", "k", "a", 0, false)
		ended(s, "1", true, history.OK)
		inTxn(s, "2", "k", "b", 2, true)
		ended(s, "2", false, history.OK)
		s.FinalRuns("f", 0, 4, at(0, "a"), history.Run{Offset: 1, Next: 4})
	}, allowed: []string{validate.Compacted}},
	{name: "lost-write: an aborted record has replaced one", promises: vanishing(history.Vanishing{Compacted: true}), play: func(s *historytest.Script) {
		s.PutKey("p", "k", "a", 0)
		inTxn(s, "1", "k", "b", 1, false)
		ended(s, "1", false, history.OK)
		s.FinalRuns("f", 0, 3, history.Run{Offset: 0, Next: 3})
	}, want: []verdict.Kind{verdict.LostWrite}, allowed: []string{validate.Compacted}, words: `"a" of p was acknowledged at offset 0`},
	{name: "a committed record is compacted", promises: vanishing(history.Vanishing{Compacted: true}), play: func(s *historytest.Script) {
		inTxn(s, "1", "k", "a", 0, false)
		ended(s, "1", true, history.OK)
		s.PutKey("p", "k", "b", 2)
		s.FinalRuns("f", 0, 3, history.Run{Offset: 0, Next: 2}, at(2, "b"))
		s.End("v", s.Begin("v", history.Event{Op: history.View, Final: true}), history.OK, history.Event{Op: history.View, Runs: []history.Run{{Topic: "t", Offset: 2, Values: []string{"b"}}}})
	}, allowed: []string{validate.Compacted}},
	{name: "deleted offsets start again", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("k", 0, false)
		s.Poll("k", 0, "a", "b")
		plainCommit(s, 2, history.OK)
		committed(s, "k", 2)
		plainCommit(s, history.PositionNone, history.OK)
		committed(s, "k", -1)
		plainCommit(s, 1, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 1)
	}},
	{name: "lost-commit: a deleted offset is back", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Assign("k", 0, false)
		s.Poll("k", 0, "a")
		plainCommit(s, 1, history.OK)
		plainCommit(s, history.PositionNone, history.OK)
		s.Final("f", "a")
		committed(s, "f", 1)
	}, want: []verdict.Kind{verdict.LostCommit}, words: "k committed offset -1, but the committed offset is 1"},
	{name: "commit-went-back: without a member, and without a reason", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("k", 0, false)
		s.Poll("k", 0, "a", "b")
		plainCommit(s, 2, history.OK)
		plainCommit(s, 1, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 1)
	}, want: []verdict.Kind{verdict.CommitWentBack}},
	{name: "a commit without a member comes late", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("k", 0, false)
		s.Poll("k", 0, "a", "b")
		plainCommit(s, 0, history.Info)
		plainCommit(s, 2, history.OK)
		plainCommit(s, 1, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 1)
	}},
}
