package validate_test

import (
	"odradek/linearizability/history"
	"odradek/linearizability/historytest"
	"odradek/linearizability/validate"
	"odradek/linearizability/verdict"
)

// takes records that a member of share group g acquires records of partition 0 of topic t.
func takes(s *historytest.Script, process string, offset int64, values ...string) {
	s.End(process, beginTake(s, process), history.OK, tookRun(offset, values...))
}

func beginTake(s *historytest.Script, process string) int64 {
	return s.Begin(process, history.Event{Op: history.Take, Group: "g"})
}

func tookRun(offset int64, values ...string) history.Event {
	return history.Event{Op: history.Take, Runs: []history.Run{{Topic: "t", Offset: offset, Values: values}}}
}

// settles records a member's settlement of a record, with the given outcome.
func settles(s *historytest.Script, process string, offset int64, outcome history.Type) {
	id := s.Begin(process, history.Event{Op: history.Settle, Group: "g", Positions: []history.Position{{Topic: "t", Offset: offset}}})
	e := history.Event{Op: history.Settle}
	if outcome != history.OK {
		e.Error = "INVALID_RECORD_STATE"
	}
	s.End(process, id, outcome, e)
}

// takenFrom and settledWith concern record "a" at offset 0, and a leader with the given epoch.
func takenFrom(s *historytest.Script, process string, leaderEpoch int32) {
	took := tookRun(0, "a")
	took.Runs[0].LeaderEpoch = leaderEpoch
	s.End(process, beginTake(s, process), history.OK, took)
}

func settledWith(s *historytest.Script, process string, leaderEpoch int32) {
	at := []history.Position{{Topic: "t", LeaderEpoch: leaderEpoch}}
	id := s.Begin(process, history.Event{Op: history.Settle, Group: "g", Positions: at})
	s.End(process, id, history.OK, history.Event{Op: history.Settle})
}

// inTransaction sends "a" to offset 0 of topic t in a transaction that is aborted or committed.
func inTransaction(s *historytest.Script, commit bool) {
	inTxn(s, "1", "", "a", 0, false)
	ended(s, "1", commit, history.OK)
}

// rejectedWith returns a history in which group g rejects "a", accepts "b", and has the given letters.
func rejectedWith(letters ...history.Run) func(*historytest.Script) {
	return func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		takes(s, "m1", 0, "a", "b")
		settle := history.Event{Op: history.Settle, Group: "g", Positions: []history.Position{{Topic: "t", Rejected: true}, {Topic: "t", Offset: 1}}}
		s.End("m1", s.Begin("m1", settle), history.OK, history.Event{Op: history.Settle})
		committed(s, "f", 2)
		s.End("f", s.Begin("f", history.Event{Op: history.DeadLetters, Group: "g"}), history.OK, history.Event{Op: history.DeadLetters, Runs: letters})
	}
}

var withQueue = history.Promises{DeadLetters: []string{"g"}}

var shareCases = []testCase{
	{name: "a rejected record has a dead letter", promises: withQueue, play: rejectedWith(history.Run{Topic: "t", Values: []string{"a"}})},
	{name: "a rejected record has no dead letter", promises: withQueue, play: rejectedWith(),
		want: []verdict.Kind{verdict.LostDeadLetter}, words: `"a" at offset 0 was not accepted`},
	{name: "a dead letter has another record's value", promises: withQueue, play: rejectedWith(history.Run{Topic: "t", Values: []string{"b"}}),
		want: []verdict.Kind{verdict.LostDeadLetter}, words: `"a" at offset 0 was not accepted`},
	{name: "a group of committed records passes over aborted ones", promises: history.Promises{Committed: []string{"g"}}, play: func(s *historytest.Script) {
		inTransaction(s, false)
		s.Put("p", "b", 2)
		takes(s, "m1", 2, "b")
		settles(s, "m1", 2, history.OK)
		committed(s, "f", 3)
	}},
	{name: "aborted-read: a group of committed records gets an aborted one", promises: history.Promises{Committed: []string{"g"}}, play: func(s *historytest.Script) {
		inTransaction(s, false)
		takes(s, "m1", 0, "a")
	}, want: []verdict.Kind{verdict.AbortedRead}, words: "was aborted"},
	{name: "a group of committed records lacks a committed one", promises: history.Promises{Committed: []string{"g"}}, play: func(s *historytest.Script) {
		inTransaction(s, true)
		s.Put("p", "b", 2)
		takes(s, "m1", 2, "b")
		settles(s, "m1", 2, history.OK)
		committed(s, "f", 3)
	}, want: []verdict.Kind{verdict.Undelivered}},
	{name: "two members share", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		takes(s, "m1", 1, "b")
		takes(s, "m2", 0, "a")
		settles(s, "m1", 1, history.OK)
		settles(s, "m2", 0, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 2)
	}},
	{name: "a lock ends, and the record comes again", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takes(s, "m1", 0, "a")
		takes(s, "m2", 0, "a")
		settles(s, "m1", 0, history.Info)
		takes(s, "m2", 0, "a")
		settles(s, "m2", 0, history.OK)
		s.Final("f", "a")
		committed(s, "f", 1)
	}},
	{name: "it was acquired before it was settled", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takes(s, "m1", 0, "a")
		late := beginTake(s, "m2")
		settles(s, "m1", 0, history.OK)
		s.End("m2", late, history.OK, tookRun(0, "a"))
		s.Final("f", "a")
		committed(s, "f", 1)
	}},
	{name: "taken-again", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takes(s, "m1", 0, "a")
		settles(s, "m1", 0, history.OK)
		takes(s, "m2", 0, "a")
		s.Final("f", "a")
		committed(s, "f", 1)
	}, want: []verdict.Kind{verdict.TakenAgain}, words: "m1 had settled offset 0, but m2 received it later"},
	{name: "a leader does not know yet that it was deposed", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takenFrom(s, "m1", 1)
		settledWith(s, "m1", 1)
		takenFrom(s, "m2", 0)
		s.Final("f", "a")
		committed(s, "f", 1)
	}, allowed: []string{validate.Deposed}},
	{name: "a later leader delivers a settled record", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takenFrom(s, "m1", 1)
		settledWith(s, "m1", 1)
		takenFrom(s, "m2", 2)
		s.Final("f", "a")
		committed(s, "f", 1)
	}, want: []verdict.Kind{verdict.TakenAgain}, words: "m1 had settled offset 0, but m2 received it later"},
	{name: "settlements may be lost", promises: history.Promises{MayLoseAcksAll: []string{validate.ShareTopic}}, play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takes(s, "m1", 0, "a")
		settles(s, "m1", 0, history.OK)
		takes(s, "m2", 0, "a")
		s.Final("f", "a")
		committed(s, "f", 1)
	}, allowed: []string{validate.Forgotten}},
	{name: "a share group passes over a record", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		takes(s, "m1", 1, "b")
		settles(s, "m1", 1, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 2)
	}, want: []verdict.Kind{verdict.Undelivered}, words: "share group g starts at offset 2, but none of its members got \"a\" at offset 0"},
	{name: "a share group passes over a record that was never settled", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		takes(s, "m1", 0, "a", "b")
		settles(s, "m1", 1, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 2)
	}, want: []verdict.Kind{verdict.PassedOver}, words: "share group g starts at offset 2, but none of its members settled \"a\" at offset 0"},
	{name: "a record held by another member is settled", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takes(s, "m1", 0, "a")
		takes(s, "m2", 0, "a")
		settles(s, "m1", 0, history.OK)
		s.Final("f", "a")
		committed(s, "f", 1)
	}, want: []verdict.Kind{verdict.SettledUnheld}, words: "offset 0, acquired by m1, was delivered to m2 before m1 settled it"},
	{name: "it is before where the log begins now", promises: vanishing(history.Vanishing{Head: true}), play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takes(s, "m1", 0, "a")
		takes(s, "m2", 0, "a")
		settles(s, "m1", 0, history.OK)
		s.Final("f", "a")
		committed(s, "f", 1)
	}},
	{name: "compaction had taken it", promises: vanishing(history.Vanishing{Compacted: true}), play: func(s *historytest.Script) {
		s.PutKey("p", "k", "a", 0)
		s.PutKey("p", "k", "b", 1)
		takes(s, "m1", 0, "a")
		takes(s, "m2", 0, "a")
		settles(s, "m1", 0, history.OK)
		s.FinalRuns("f", 0, 2, at(1, "b"))
		committed(s, "f", 0)
	}, allowed: []string{validate.Compacted}},
	{name: "compaction keeps what is settled unheld", promises: vanishing(history.Vanishing{Compacted: true}), play: func(s *historytest.Script) {
		s.PutKey("p", "k", "a", 0)
		takes(s, "m1", 0, "a")
		takes(s, "m2", 0, "a")
		settles(s, "m1", 0, history.OK)
		s.Final("f", "a")
		committed(s, "f", 0)
	}, want: []verdict.Kind{verdict.SettledUnheld}},
	{name: "it came back before it was settled", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takes(s, "m1", 0, "a")
		takes(s, "m2", 0, "a")
		takes(s, "m1", 0, "a")
		settles(s, "m1", 0, history.OK)
		s.Final("f", "a")
		committed(s, "f", 1)
	}},
	{name: "the group starts behind it already", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takes(s, "m1", 0, "a")
		takes(s, "m2", 0, "a")
		settles(s, "m2", 0, history.Info)
		settles(s, "m1", 0, history.OK)
		s.Final("f", "a")
		committed(s, "f", 1)
	}},
	{name: "it may have been reacquired in a lost response", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takes(s, "m1", 0, "a")
		takes(s, "m2", 0, "a")
		s.End("m1", beginTake(s, "m1"), history.Info, history.Event{Op: history.Take, Error: "EOF"})
		settles(s, "m1", 0, history.OK)
		s.Final("f", "a")
		committed(s, "f", 1)
	}},
	{name: "whether it was settled is not known", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		takes(s, "m1", 0, "a")
		settles(s, "m1", 0, history.Info)
		s.Final("f", "a")
		committed(s, "f", 1)
	}},
	{name: "a record reaches the delivery limit", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		for range 3 {
			takes(s, "m1", 0, "a")
		}
		s.End("m1", beginTake(s, "m1"), history.Info, history.Event{Op: history.Take, Error: "EOF"})
		beginTake(s, "m2")
		s.Final("f", "a")
		committed(s, "f", 1)
	}, allowed: []string{validate.GivenUp}},
	{name: "a share group has not come to a record yet", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		takes(s, "m1", 1, "b")
		settles(s, "m1", 1, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 0)
	}},
	{name: "a share group is given another record", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		takes(s, "m1", 0, "b")
		s.Final("f", "a", "b")
	}, want: []verdict.Kind{verdict.InconsistentOffsets}, words: "offset 0 has \"a\", but a share group received \"b\""},
	{name: "a share group receives a record that was never sent", play: func(s *historytest.Script) {
		takes(s, "m1", 0, "x")
		s.Final("f")
	}, want: []verdict.Kind{verdict.Phantom}, words: "was never sent"},
}
