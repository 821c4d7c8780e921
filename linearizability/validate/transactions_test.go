package validate_test

import (
	"strconv"

	"odradek/linearizability/history"
	"odradek/linearizability/historytest"
	"odradek/linearizability/validate"
	"odradek/linearizability/verdict"
)

// copied records an acknowledged transactional send to topic u, as a copy of source.
func copied(s *historytest.Script, value, source, txn string, offset int64) {
	id := s.Begin("x", history.Event{Op: history.Send, Topic: "u", Partition: 0, Value: value, Acks: all, Idempotent: true, Txn: txn, Copies: source})
	s.Acked("x", id, 0, offset)
}

// ended ends a transaction.
func ended(s *historytest.Script, txn string, commit bool, outcome history.Type) {
	id := s.Begin("x", history.Event{Op: history.EndTxn, Txn: txn, Commit: commit})
	e := history.Event{Op: history.EndTxn}
	if outcome != history.OK {
		e.Error = "aborted"
	}
	s.End("x", id, outcome, e)
}

// viewedRuns records a read_committed read of topic u, with one value per offset and "" for none.
func viewedRuns(s *historytest.Script, final bool, values ...string) {
	id := s.Begin("v", history.Event{Op: history.View, Final: final})
	runs := []history.Run{}
	for offset, value := range values {
		if value != "" {
			runs = append(runs, history.Run{Topic: "u", Offset: int64(offset), Values: []string{value}})
		}
	}
	s.End("v", id, history.OK, history.Event{Op: history.View, Runs: runs})
}

// afterStray returns a history with a stray request, and then two transactions of two records each,
// of which the final view finds the given ones.
func afterStray(strayCommits, commit bool, visible ...string) func(*historytest.Script) {
	return func(s *historytest.Script) {
		ended(s, "0", strayCommits, history.OK)
		s.Begin("x", history.Event{Op: history.Stray, Txn: "0", Commit: strayCommits})
		for i, txn := range []string{"a", "b"} {
			copied(s, txn+"0", "", txn, int64(2*i))
			copied(s, txn+"1", "", txn, int64(2*i+1))
			ended(s, txn, commit, history.OK)
		}
		viewedRuns(s, true, visible...)
	}
}

// afterStrayOffsets returns a history that copies each of the sources in its own transaction. The
// first has stray offsets, and all others commit.
func afterStrayOffsets(firstCommits bool, sources ...string) func(*historytest.Script) {
	return func(s *historytest.Script) {
		for offset, value := range []string{"a", "b", "c"} {
			s.Put("p", value, int64(offset))
		}
		visible := make([]string, len(sources))
		for i, source := range sources {
			txn, commit := strconv.Itoa(i), i > 0 || firstCommits
			copied(s, "x"+txn, source, txn, int64(i))
			ended(s, txn, commit, history.OK)
			if i == 0 {
				s.Begin("x", history.Event{Op: history.StrayOffsets, Txn: txn})
			}
			if commit {
				visible[i] = "x" + txn
			}
		}
		s.Final("f", "a", "b", "c")
		viewedRuns(s, true, visible...)
	}
}

var transactionCases = []testCase{
	{name: "retention empties the final view", promises: history.Promises{Vanishing: []history.Vanishing{{Topic: "u", Head: true, HeadAfter: soon}}}, play: func(s *historytest.Script) {
		copied(s, "x0", "", "1", 0)
		ended(s, "1", true, history.OK)
		s.End("f", s.Begin("f", history.Event{Op: history.Offsets, Topic: "u"}), history.OK, history.Event{Op: history.Offsets, Start: 2, End: 2})
		viewedRuns(s, true)
	}, allowed: []string{validate.Retained}},
	{name: "stray offsets rewind a copier", play: afterStrayOffsets(true, "a", "b", "c", "b", "c"), allowed: []string{validate.StrayOffsets}},
	{name: "stray offsets rewind no further", play: afterStrayOffsets(true, "a", "b", "a"), want: []verdict.Kind{verdict.CopiedTwice}},
	{name: "stray offsets rewind no less", play: afterStrayOffsets(true, "a", "b", "c", "c"), want: []verdict.Kind{verdict.CopiedTwice}},
	{name: "stray offsets skip aborted copies", play: afterStrayOffsets(false, "a", "b"), allowed: []string{validate.StrayOffsets}},
	{name: "stray offsets skip nothing else", play: afterStrayOffsets(true, "a", "c"), want: []verdict.Kind{verdict.CopySkipped}},
	{name: "a stray abort hides the start of a transaction", play: afterStray(false, true, "", "a1", "b0", "b1"), allowed: []string{validate.StrayEnd}},
	{name: "a stray commit reveals the start of a transaction", play: afterStray(true, false, "", "", "b0"), allowed: []string{validate.StrayEnd}},
	{name: "a stray abort cannot hide only the end", play: afterStray(false, true, "a0", "", "b0", "b1"), want: []verdict.Kind{verdict.TornTransaction}},
	{name: "a stray abort cannot tear two transactions", play: afterStray(false, true, "", "a1", "", "b1"),
		want: []verdict.Kind{verdict.TornTransaction}, allowed: []string{validate.StrayEnd}},
	{name: "a stray commit hides nothing", play: afterStray(true, true, "a0", "a1"), want: []verdict.Kind{verdict.TornTransaction}},
	{name: "a stray abort reveals nothing", play: afterStray(false, false, "a0"), want: []verdict.Kind{verdict.AbortedRead, verdict.TornTransaction}},
	{name: "copies, once each, of which a transaction was aborted and one lost", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		copied(s, "x0", "a", "1", 0)
		ended(s, "1", false, history.OK)
		copied(s, "x1", "a", "2", 2)
		copied(s, "x2", "b", "2", 3)
		viewedRuns(s, false)
		ended(s, "2", true, history.OK)
		copied(s, "x3", "c", "3", 5)
		ended(s, "3", true, history.Info)
		viewedRuns(s, false, "", "", "x1", "x2")
		s.Final("f", "a", "b")
		viewedRuns(s, true, "", "", "x1", "x2")
	}},
	{name: "aborted-read: a reader of committed records finds an aborted one", play: func(s *historytest.Script) {
		copied(s, "x0", "a", "1", 0)
		ended(s, "1", false, history.OK)
		viewedRuns(s, false, "x0")
	}, want: []verdict.Kind{verdict.AbortedRead}, words: "was aborted"},
	{name: "aborted-read: one that was to be committed and was aborted", play: func(s *historytest.Script) {
		copied(s, "x0", "a", "1", 0)
		ended(s, "1", true, history.Fail)
		viewedRuns(s, false, "x0")
	}, want: []verdict.Kind{verdict.AbortedRead}, words: "was aborted"},
	{name: "aborted-read: one of an open transaction", play: func(s *historytest.Script) {
		copied(s, "x0", "a", "1", 0)
		viewedRuns(s, false, "x0")
		ended(s, "1", true, history.OK)
	}, want: []verdict.Kind{verdict.AbortedRead}, words: "before its transaction 1 ended"},
	{name: "torn-transaction: half of an unknown one", play: func(s *historytest.Script) {
		copied(s, "x0", "a", "1", 0)
		copied(s, "x1", "b", "1", 1)
		ended(s, "1", true, history.Info)
		viewedRuns(s, true, "x0")
	}, want: []verdict.Kind{verdict.TornTransaction}, words: `"x0" can be read, but "x1" can't`},
	{name: "torn-transaction: nothing of a committed one", play: func(s *historytest.Script) {
		copied(s, "x0", "a", "1", 0)
		ended(s, "1", true, history.OK)
		viewedRuns(s, true)
	}, want: []verdict.Kind{verdict.TornTransaction}, words: "is missing"},
	{name: "a committed one that may be lost", promises: history.Promises{MayLoseAcksAll: []string{"u"}}, play: func(s *historytest.Script) {
		copied(s, "x0", "a", "1", 0)
		ended(s, "1", true, history.OK)
		viewedRuns(s, true)
	}, allowed: []string{"lost-acks-all"}},
	{name: "copied-twice", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		copied(s, "x0", "a", "1", 0)
		ended(s, "1", true, history.OK)
		copied(s, "x1", "a", "2", 2)
		ended(s, "2", true, history.OK)
		s.Final("f", "a")
		viewedRuns(s, true, "x0", "", "x1")
	}, want: []verdict.Kind{verdict.CopiedTwice}, words: `both copies of "a"`},
	{name: "a retried record is copied as often as it is there", play: func(s *historytest.Script) {
		s.Acked("p", s.Send("p", 0, "a", all, false), 0, 0)
		copied(s, "x0", "a", "1", 0)
		copied(s, "x1", "a", "1", 1)
		ended(s, "1", true, history.OK)
		s.Final("f", "a", "a")
		viewedRuns(s, true, "x0", "x1")
	}, allowed: []string{validate.Retried}},
	{name: "copy-skipped", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Put("p", "c", 2)
		copied(s, "x0", "b", "1", 0)
		ended(s, "1", true, history.OK)
		s.Final("f", "a", "b", "c")
		viewedRuns(s, true, "x0")
	}, want: []verdict.Kind{verdict.CopySkipped}, words: `"a" at offset 0 was not copied`},
}
