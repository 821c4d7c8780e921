package validate_test

import (
	"testing"

	"odradek/linearizability/history"
	"odradek/linearizability/historytest"
	"odradek/linearizability/validate"
	"odradek/linearizability/verdict"
)

// own assigns partition 0 of topic t to a member, in a generation of group g.
func own(s *historytest.Script, process string, generation int32) {
	s.Begin(process, history.Event{Op: history.Own, Group: "g", Generation: generation, Topic: "t"})
}

func beginCommit(s *historytest.Script, process string, generation int32, offset int64) int64 {
	return s.Begin(process, history.Event{Op: history.Commit, Group: "g", Generation: generation, Positions: []history.Position{{Topic: "t", Offset: offset}}})
}

// commit records a commit with the given outcome.
func commit(s *historytest.Script, process string, generation int32, offset int64, outcome history.Type) {
	e := history.Event{Op: history.Commit}
	if outcome != history.OK {
		e.Error = "ILLEGAL_GENERATION"
	}
	s.End(process, beginCommit(s, process, generation, offset), outcome, e)
}

// committed records a fetch of group g's committed offset; -1 is none.
func committed(s *historytest.Script, process string, offset int64) {
	id := s.Begin(process, history.Event{Op: history.Committed, Group: "g"})
	positions := []history.Position{}
	if offset >= 0 {
		positions = append(positions, history.Position{Topic: "t", Offset: offset})
	}
	s.End(process, id, history.OK, history.Event{Op: history.Committed, Positions: positions})
}

// resume assigns partition 0 at the group's committed offset.
func resume(s *historytest.Script, process string) {
	s.Assign(process, history.PositionLatest, false)
}

var groupCases = []testCase{
	{name: "a member reads and commits", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		own(s, "m1", 1)
		resume(s, "m1")
		s.Poll("m1", 0, "a")
		commit(s, "m1", 1, 1, history.OK)
		own(s, "m2", 2)
		resume(s, "m2")
		commit(s, "m1", 1, 1, history.Fail)
		s.Poll("m2", 1, "b")
		commit(s, "m2", 2, 2, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 2)
	}},
	{name: "a redelivery commits the same again", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		own(s, "m1", 1)
		resume(s, "m1")
		s.Poll("m1", 0, "a")
		commit(s, "m1", 1, 1, history.Info) // it may or may not take effect
		own(s, "m2", 2)
		resume(s, "m2")
		s.Poll("m2", 0, "a")
		commit(s, "m2", 2, 1, history.OK)
		s.Final("f", "a")
		committed(s, "f", 1)
	}},
	{name: "a commit of unknown outcome comes late", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		own(s, "m1", 1)
		resume(s, "m1")
		s.Poll("m1", 0, "a", "b")
		commit(s, "m1", 1, 1, history.OK)
		beginCommit(s, "m1", 1, 2)
		s.Final("f", "a", "b")
		committed(s, "f", 2)
	}},
	{name: "nothing was committed", play: func(s *historytest.Script) {
		own(s, "m1", 1)
		commit(s, "m1", 1, 0, history.Info)
		s.Final("f")
		committed(s, "f", -1)
	}},
	{name: "two-owners", play: func(s *historytest.Script) {
		own(s, "m1", 3)
		own(s, "m2", 3)
		s.Final("f")
	}, want: []verdict.Kind{verdict.TwoOwners}, words: "generation 3 of group g assigned the partition to m1 and to m2"},
	{name: "one after the other", play: func(s *historytest.Script) {
		own(s, "m1", 3)
		own(s, "m2", 4)
		own(s, "m1", 5)
		s.Final("f")
	}},
	{name: "stale-commit", play: func(s *historytest.Script) {
		own(s, "m1", 1)
		own(s, "m2", 2)
		commit(s, "m1", 1, 0, history.OK)
		s.Final("f")
		committed(s, "f", 0)
	}, want: []verdict.Kind{verdict.StaleCommit}, words: "m1 committed in generation 1"},
	{name: "a commit that was in flight when the generation ended", play: func(s *historytest.Script) {
		own(s, "m1", 1)
		id := beginCommit(s, "m1", 1, 0)
		own(s, "m2", 2)
		s.End("m1", id, history.OK, history.Event{Op: history.Commit})
		s.Final("f")
		committed(s, "f", 0)
	}},
	{name: "the next incarnation of a static member", promises: history.Promises{Static: []string{"g"}}, play: func(s *historytest.Script) {
		own(s, "m.1", 3)
		commit(s, "m.1", 3, 0, history.OK)
		own(s, "m.2", 3)
		commit(s, "m.1", 3, 0, history.Fail)
		commit(s, "m.2", 3, 0, history.OK)
		s.Final("f")
		committed(s, "f", 0)
	}},
	{name: "another static member", promises: history.Promises{Static: []string{"g"}}, play: func(s *historytest.Script) {
		own(s, "m.1", 3)
		own(s, "n.1", 3)
		s.Final("f")
	}, want: []verdict.Kind{verdict.TwoOwners}, words: "assigned the partition to m.1 and to n.1"},
	{name: "the previous incarnation of a static member", promises: history.Promises{Static: []string{"g"}}, play: func(s *historytest.Script) {
		own(s, "m.1", 3)
		own(s, "m.2", 3)
		commit(s, "m.1", 3, 0, history.OK)
		s.Final("f")
		committed(s, "f", 0)
	}, want: []verdict.Kind{verdict.StaleCommit}, words: "m.1 committed in generation 3 of group g, after m.2 had received generation 3"},
	{name: "the previous incarnation learns of its assignment late", promises: history.Promises{Static: []string{"g"}}, play: func(s *historytest.Script) {
		own(s, "m.1", 2)
		own(s, "m.2", 3)
		own(s, "m.1", 3)
		commit(s, "m.2", 3, 0, history.OK)
		s.Final("f")
		committed(s, "f", 0)
	}},
	{name: "members in different epochs", promises: history.Promises{HandedOver: []string{"g"}}, play: func(s *historytest.Script) {
		own(s, "m1", 3)
		s.Begin("m2", history.Event{Op: history.Own, Group: "g", Generation: 4, Topic: "t", Partition: 1})
		commit(s, "m1", 3, 0, history.OK) // for a partition that it still owns
		s.Final("f")
		committed(s, "f", 0)
	}},
	{name: "a partition that was handed over", promises: history.Promises{HandedOver: []string{"g"}}, play: func(s *historytest.Script) {
		own(s, "m1", 3)
		own(s, "m2", 4)
		commit(s, "m1", 3, 0, history.OK)
		s.Final("f")
		committed(s, "f", 0)
	}, want: []verdict.Kind{verdict.StaleCommit}, words: "after m2 had received generation 4"},
	{name: "a static member misses a rebalance", promises: history.Promises{Static: []string{"g"}}, play: afterMissedRebalance(false), allowed: []string{"missed-rebalance"}},
	{name: "a static member gets its partition again", promises: history.Promises{Static: []string{"g"}}, play: afterMissedRebalance(true), want: []verdict.Kind{verdict.CommitWentBack}},
	{name: "a dynamic member misses a rebalance", play: afterMissedRebalance(false), want: []verdict.Kind{verdict.CommitWentBack}},
	{name: "commit-went-back", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		own(s, "m1", 1)
		resume(s, "m1")
		s.Poll("m1", 0, "a", "b")
		commit(s, "m1", 1, 2, history.OK)
		own(s, "m2", 2)
		resume(s, "m2")
		s.Poll("m2", 0, "a")
		commit(s, "m2", 2, 1, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 1)
	}, want: []verdict.Kind{verdict.CommitWentBack}, words: "m1 had committed offset 2, and m2 committed 1 later"},
	{name: "a library commits in the next generation what it has read in the one before", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		own(s, "m1", 1)
		resume(s, "m1")
		s.Poll("m1", 0, "a", "b")
		commit(s, "m1", 1, 2, history.OK)
		s.End("m2", beginCommit(s, "m2", 1, 1), history.Info, history.Event{Op: history.Commit, Error: history.OtherGeneration})
		own(s, "m2", 2)
		resume(s, "m2")
		s.Poll("m2", 1, "b")
		commit(s, "m2", 2, 1, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 1)
	}},
	{name: "committed offsets may be lost", promises: history.Promises{MayLoseAcksAll: []string{validate.OffsetsTopic}}, play: func(s *historytest.Script) {
		own(s, "m1", 1)
		commit(s, "m1", 1, 2, history.OK)
		commit(s, "m1", 1, 1, history.OK)
		s.Final("f")
		committed(s, "f", -1)
	}, allowed: []string{validate.Forgotten}},
	{name: "lost-commit: an older one is in force", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		own(s, "m1", 1)
		resume(s, "m1")
		s.Poll("m1", 0, "a", "b")
		commit(s, "m1", 1, 1, history.OK)
		commit(s, "m1", 1, 2, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 1)
	}, want: []verdict.Kind{verdict.LostCommit}, words: "m1 committed offset 2, but the committed offset is 1"},
	{name: "lost-commit: nothing is in force", play: func(s *historytest.Script) {
		own(s, "m1", 1)
		commit(s, "m1", 1, 0, history.OK)
		s.Final("f")
		committed(s, "f", -1)
	}, want: []verdict.Kind{verdict.LostCommit}},
	{name: "lost-commit: a rejected commit took effect", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		own(s, "m1", 1)
		resume(s, "m1")
		s.Poll("m1", 0, "a")
		commit(s, "m1", 1, 0, history.OK)
		commit(s, "m1", 1, 1, history.Fail)
		s.Final("f", "a")
		committed(s, "f", 1)
	}, want: []verdict.Kind{verdict.LostCommit}},
	{name: "undelivered", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		own(s, "m1", 1)
		resume(s, "m1")
		s.Poll("m1", 1, "b")
		commit(s, "m1", 1, 2, history.OK)
		s.Final("f", "a", "b")
		committed(s, "f", 2)
	}, want: []verdict.Kind{verdict.Undelivered}, words: `none of its members received "a" at offset 0`},
	{name: "what others got is not delivered to the group", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a")
		own(s, "m1", 1)
		commit(s, "m1", 1, 1, history.OK)
		s.Final("f", "a")
		committed(s, "f", 1)
	}, want: []verdict.Kind{verdict.Undelivered}},
	{name: "deleted records need not be delivered", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Delete("d", 1)
		own(s, "m1", 1)
		resume(s, "m1")
		s.Poll("m1", 1, "b")
		commit(s, "m1", 1, 2, history.OK)
		s.FinalRuns("f", 1, 2, at(1, "b"))
		committed(s, "f", 2)
	}, allowed: []string{validate.Deleted}},
}

func TestGroupEventsRoundTrip(t *testing.T) {
	s := historytest.New()
	for _, c := range groupCases {
		c.play(s)
		break
	}
	if table := s.Table(t); len(table.Owns) != 2 || len(table.Commits) != 3 || len(table.Committed) != 1 || table.Commits[1].Outcome != history.Fail {
		t.Errorf("want 2 assignments, 3 commits (the second failed) and 1 fetch, got %+v, %+v, %+v", table.Owns, table.Commits, table.Committed)
	}
}

// afterMissedRebalance returns a history in which m1 skips generation 2, and then commits its old position.
func afterMissedRebalance(assignedAgain bool) func(*historytest.Script) {
	return func(s *historytest.Script) {
		own(s, "m1", 1)
		own(s, "m2", 2)
		commit(s, "m2", 2, 2, history.OK)
		if assignedAgain {
			own(s, "m1", 3)
		}
		commit(s, "m1", 3, 1, history.OK)
	}
}
