package validate_test

import (
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/linearizability/history"
	"odradek/linearizability/historytest"
	"odradek/linearizability/validate"
	"odradek/linearizability/verdict"
)

const (
	all = history.AcksAll
	one = history.AcksOne
	non = history.AcksNone
)

// mayLose returns promises that allow topic t to lose records with the given acks.
func mayLose(acks history.Acks) history.Promises {
	if acks == one {
		return history.Promises{MayLoseAcksOne: []string{"t"}}
	}
	return history.Promises{MayLoseAcksAll: []string{"t"}}
}

// testCase is a hand-written history, with its violations (one of each kind) and the exceptions
// that it needs.
type testCase struct {
	name     string
	promises history.Promises
	play     func(s *historytest.Script)
	want     []verdict.Kind
	allowed  []string
	words    string // expected in the first violation
}

var cases = []testCase{
	{name: "nothing", play: func(s *historytest.Script) {}},
	{name: "a lost log starts again before its earlier start", promises: history.Promises{MayLoseAcksAll: []string{"t"}}, play: func(s *historytest.Script) {
		s.Put("p", "a", 5)
		s.Assign("c", 0, false)
		s.PollRun("c", history.Run{Topic: "t", Offset: 5, Values: []string{"a"}, LogStart: 5})
		s.Put("p", "b", 0)
		s.Final("f", "b")
	}, allowed: []string{validate.Forgotten}},
	{name: "plain", promises: history.Promises{Progress: true}, play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a")
		s.Poll("c", 1, "b")
		s.Final("f", "a", "b")
	}},
	{name: "unknown outcomes, one there and one not", play: func(s *historytest.Script) {
		s.Lost("p", s.Send("p", 0, "a", all, true), history.Info)
		s.Lost("p", s.Send("p", 0, "b", all, true), history.Info)
		s.Send("p", 0, "c", all, true)
		s.Final("f", "b")
	}},
	{name: "lost-write: acknowledged and in the middle of nothing", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("f", 0, true)
		s.Ends("f", 3)
		s.Poll("f", 0, "a")
		s.PollRun("f", history.Run{Topic: "t", Offset: 2, Next: 3})
	}, want: []verdict.Kind{verdict.LostWrite}, words: `"b" of p was acknowledged at offset 1 (acks=all), but the final read of f went past that offset`},
	{name: "lost-write: the log ends before it", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Final("f", "a")
	}, want: []verdict.Kind{verdict.LostWrite}, words: "f found the end of the log at offset 1"},
	{name: "lost-write: another record has its place", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Lost("q", s.Send("q", 0, "b", all, true), history.Info)
		s.Final("f", "b")
	}, want: []verdict.Kind{verdict.LostWrite}, words: `but f read "b" there, and the record is missing`},
	{name: "lost-write: a consumer passed it, without a final read", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Lost("p", s.Send("p", 0, "b", all, true), history.Info)
		s.Assign("c", 0, false)
		s.Poll("c", 1, "b")
	}, want: []verdict.Kind{verdict.LostWrite}, words: "c went past that offset"},
	{name: "lost-write: read by one and gone for the final read", play: func(s *historytest.Script) {
		s.Lost("p", s.Send("p", 0, "a", all, true), history.Info)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a")
		s.Final("f")
	}, want: []verdict.Kind{verdict.LostWrite}, words: "was read by c"},
	{name: "lost-write: acknowledged without an offset and nowhere", play: func(s *historytest.Script) {
		s.Acked("p", s.Send("p", 0, "a", all, true), 0, -1)
		s.Final("f")
	}, want: []verdict.Kind{verdict.LostWrite}, words: "but is missing from the log"},
	{name: "lost-write: acks=1, when nothing may be lost", play: func(s *historytest.Script) {
		s.Acked("p", s.Send("p", 0, "a", one, false), 0, 0)
		s.Final("f")
	}, want: []verdict.Kind{verdict.LostWrite}},
	{name: "acks=1 may be lost", promises: mayLose(one), play: func(s *historytest.Script) {
		s.Acked("p", s.Send("p", 0, "a", one, false), 0, 0)
		s.Acked("p", s.Send("p", 0, "b", one, false), 0, 0)
		s.Final("f", "b")
	}, allowed: []string{validate.LostAcksOne}},
	{name: "acks=all may be lost", promises: mayLose(all), play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a")
		s.Put("p", "b", 0)
		s.Final("f", "b")
	}, allowed: []string{validate.LostAcksAll, validate.Forgotten}},
	{name: "missed-truncation: a consumer continues after records that it has not read", promises: mayLose(all), play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a", "b")
		s.Put("q", "x", 1)
		s.Put("q", "y", 2)
		s.Poll("c", 2, "y")
		s.Final("f", "a", "x", "y")
	}, want: []verdict.Kind{verdict.MissedTruncation}, allowed: []string{validate.LostAcksAll, validate.Forgotten},
		words: `c read "b" at offset 1 and continued with "y" at offset 2, after "x" had replaced the first`},
	{name: "a consumer goes back to where the log was cut", promises: mayLose(all), play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a", "b")
		s.Put("q", "x", 1)
		s.Put("q", "y", 2)
		s.Assign("c", 1, false)
		s.Poll("c", 1, "x", "y")
		s.Final("f", "a", "x", "y")
	}, allowed: []string{validate.LostAcksAll, validate.Forgotten}},
	{name: "an earlier log comes back, as long as the one that is gone", promises: mayLose(all), play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "x", 1)
		s.Put("p", "b", 1)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a", "b")
		s.Put("q", "y", 2)
		s.Poll("c", 2, "y")
		s.Final("f", "a", "x", "y")
	}, allowed: []string{validate.LostAcksAll, validate.Forgotten}},
	{name: "a record that is sent again may have followed both", promises: mayLose(all), play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		y := s.Send("q", 0, "y", all, true)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a", "b", "y")
		s.Put("r", "x", 1)
		s.Acked("q", y, 0, 2)
		s.Final("f", "a", "x", "y")
	}, allowed: []string{validate.LostAcksAll, validate.Forgotten}},
	{name: "acks=0 promises nothing", play: func(s *historytest.Script) {
		s.Acked("p", s.Send("p", 0, "a", non, false), 0, -1)
		s.Final("f")
	}},
	{name: "acknowledged after the final read asked for the end", play: func(s *historytest.Script) {
		id := s.Send("p", 0, "a", all, true)
		s.Assign("f", 0, true)
		s.Ends("f", 0)
		s.Acked("p", id, 0, 0)
	}, allowed: []string{validate.AckAfterFinal}},
	{name: "not read to the end, and no progress demanded", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("f", 0, true)
		s.Ends("f", 2)
		s.Poll("f", 0, "a")
	}},
	{name: "unseen: the final read stops short", promises: history.Promises{Progress: true}, play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("f", 0, true)
		s.Ends("f", 2)
		s.Poll("f", 0, "a")
	}, want: []verdict.Kind{verdict.Unseen}, words: "reached offset 1 of 2"},
	{name: "unseen: no end is known", promises: history.Promises{Progress: true}, play: func(s *historytest.Script) {
		s.Assign("f", 0, true)
	}, want: []verdict.Kind{verdict.Unseen}, words: "did not learn the end"},
	{name: "unseen: no final read", promises: history.Promises{Progress: true}, play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
	}, want: []verdict.Kind{verdict.Unseen}, words: `no final read of the partition was started; "a" was acknowledged`},
	{name: "a deleted topic needs no final read", promises: history.Promises{Progress: true}, play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Begin("o", history.Event{Op: history.DeleteTopic, Topic: "t"})
	}},
	{name: "unseen: another topic is deleted", promises: history.Promises{Progress: true}, play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Begin("o", history.Event{Op: history.DeleteTopic, Topic: "u"})
	}, want: []verdict.Kind{verdict.Unseen}},
	{name: "duplicate", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Final("f", "a", "a")
	}, want: []verdict.Kind{verdict.Duplicate}, words: "at offset 0 of t-0 and at offset 1 of t-0"},
	{name: "a retry without idempotence", play: func(s *historytest.Script) {
		s.Acked("p", s.Send("p", 0, "a", all, false), 0, 1)
		s.Final("f", "a", "a")
	}, allowed: []string{validate.Retried}},
	{name: "inconsistent-offsets: two readers", play: func(s *historytest.Script) {
		s.Lost("p", s.Send("p", 0, "a", all, true), history.Info)
		s.Lost("p", s.Send("p", 0, "b", all, true), history.Info)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a")
		s.Assign("d", 0, false)
		s.Poll("d", 0, "b")
	}, want: []verdict.Kind{verdict.InconsistentOffsets}, words: `offset 0 has "a" according to c and "b" according to d`},
	{name: "inconsistent-offsets: two final readers, even when records may be lost", promises: mayLose(all), play: func(s *historytest.Script) {
		s.Send("p", 0, "a", all, true)
		s.Send("p", 0, "b", all, true)
		s.Final("f", "a")
		s.Final("g", "b")
	}, want: []verdict.Kind{verdict.InconsistentOffsets}},
	{name: "inconsistent-offsets: two acknowledgements", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("q", "b", 0)
	}, want: []verdict.Kind{verdict.InconsistentOffsets}, words: `given to "a" of p and to "b" of q`},
	{name: "wrong-ack: at another offset", play: func(s *historytest.Script) {
		s.Put("p", "a", 1)
		s.Lost("q", s.Send("q", 0, "b", all, true), history.Info)
		s.Final("f", "a", "b")
	}, want: []verdict.Kind{verdict.WrongAck}, words: "acknowledged at offset 1 (acks=all) and is at offset 0"},
	{name: "wrong-ack: in another partition", play: func(s *historytest.Script) {
		s.Acked("p", s.Send("p", 0, "a", all, true), 1, 0)
	}, want: []verdict.Kind{verdict.WrongAck}, words: "was sent to t-0 and acknowledged in t-1"},
	{name: "reordered", play: func(s *historytest.Script) {
		a, b := s.Send("p", 0, "a", all, true), s.Send("p", 0, "b", all, true)
		s.Acked("p", a, 0, 1)
		s.Acked("p", b, 0, 0)
		s.Final("f", "b", "a")
	}, want: []verdict.Kind{verdict.Reordered}, words: `sent "a" before "b", but they are at offsets 1 and 0`},
	{name: "another producer's order is its own, as is one without idempotence", play: func(s *historytest.Script) {
		a, b := s.Send("p", 0, "a", all, true), s.Send("q", 0, "b", all, true)
		c, d := s.Send("r", 0, "c", all, false), s.Send("r", 0, "d", all, false)
		s.Acked("p", a, 0, 1)
		s.Acked("q", b, 0, 0)
		s.Acked("r", c, 0, 3)
		s.Acked("r", d, 0, 2)
		s.Final("f", "b", "a", "d", "c")
	}},
	{name: "non-monotonic-poll", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a", "b")
		s.Poll("c", 1, "b")
	}, want: []verdict.Kind{verdict.NonMonotonicPoll}, words: "c was at offset 2 and then read offset 1"},
	{name: "back by an assign", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a")
		s.Assign("c", history.PositionEarliest, false)
		s.Poll("c", 0, "a")
	}},
	{name: "poll-skip: between polls", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Put("p", "c", 2)
		s.Assign("c", 0, false)
		s.Poll("c", 0, "a")
		s.Poll("c", 2, "c")
		s.Final("f", "a", "b", "c")
	}, want: []verdict.Kind{verdict.PollSkip}, words: `c went from offset 1 to 2 and skipped "b"`},
	{name: "poll-skip: within a run", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("c", 0, false)
		s.PollRun("c", history.Run{Topic: "t", Offset: 0, Next: 2, Values: []string{"a"}})
		s.Final("f", "a", "b")
	}, want: []verdict.Kind{verdict.PollSkip}},
	{name: "poll-skip: at the very beginning", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("c", history.PositionEarliest, false)
		s.Poll("c", 1, "b")
		s.Final("f", "a", "b")
	}, want: []verdict.Kind{verdict.PollSkip}},
	{name: "uncommitted-read", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("c", 0, false)
		s.PollRun("c", history.Run{Topic: "t", HighWatermark: 1, Values: []string{"a"}})
		s.PollRun("c", history.Run{Topic: "t", Offset: 1, HighWatermark: 1, Values: []string{"b"}})
		s.Final("f", "a", "b")
	}, want: []verdict.Kind{verdict.UncommittedRead}, words: "c received records up to offset 2, not included, but the high watermark was 1"},
	{name: "a high watermark from before the read", promises: history.Promises{StaleWatermarks: true}, play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 1)
		s.Assign("c", 0, false)
		s.PollRun("c", history.Run{Topic: "t", HighWatermark: 1, Values: []string{"a", "b"}})
		s.Final("f", "a", "b")
	}, allowed: []string{"stale-watermark"}},
	{name: "offsets without a record, and a start at the end", play: func(s *historytest.Script) {
		s.Put("p", "a", 0)
		s.Put("p", "b", 2)
		s.Assign("c", history.PositionLatest, false)
		s.Poll("c", 2, "b")
		s.Assign("f", 0, true)
		s.Ends("f", 4)
		s.Poll("f", 0, "a")
		s.PollRun("f", history.Run{Topic: "t", Offset: 2, Next: 4, Values: []string{"b"}})
	}},
	{name: "phantom: never sent", play: func(s *historytest.Script) {
		s.Final("f", "a")
	}, want: []verdict.Kind{verdict.Phantom}, words: `"a" at offset 0 was never sent`},
	{name: "phantom: sent to elsewhere", play: func(s *historytest.Script) {
		s.Send("p", 1, "a", all, true)
		s.Final("f", "a")
	}, want: []verdict.Kind{verdict.Phantom}, words: "was sent to another partition, t-1"},
	{name: "phantom: read before it was sent", play: func(s *historytest.Script) {
		s.Final("f", "a")
		s.Send("p", 0, "a", all, true)
	}, want: []verdict.Kind{verdict.Phantom}, words: "before it was sent"},
	{name: "aborted-read", play: func(s *historytest.Script) {
		s.Lost("p", s.Send("p", 0, "a", all, true), history.Fail)
		s.Final("f", "a")
	}, want: []verdict.Kind{verdict.AbortedRead}, words: "was read although its send failed: REQUEST_TIMED_OUT"},
}

func TestHandWrittenHistories(t *testing.T) {
	for _, c := range slices.Concat(cases, vanishingCases, transactionCases, groupCases, shareCases, sideCases) {
		t.Run(c.name, func(t *testing.T) {
			s := historytest.New()
			c.play(s)
			got := validate.Check(s.Table(t), c.promises)
			for _, kind := range c.want {
				if got.Counts[kind] != 1 {
					t.Errorf("%s found %d times, want once", kind, got.Counts[kind])
				}
			}
			if got.Total() != len(c.want) {
				t.Errorf("found %d violations, want %v:\n%s", got.Total(), c.want, formatReport(got))
			}
			if len(c.want) > 0 && (len(got.Violations) == 0 || !strings.Contains(got.Violations[0].Words, c.words)) {
				t.Errorf("the first violation lacks %q:\n%s", c.words, formatReport(got))
			}
			if len(got.Allowed) != len(c.allowed) {
				t.Errorf("allowed %v, want %v", got.Allowed, c.allowed)
			}
			for _, name := range c.allowed {
				if got.Allowed[name] == 0 {
					t.Errorf("%s was not allowed: %v", name, got.Allowed)
				}
			}
		})
	}
}

func formatReport(r verdict.Report) string {
	var out []string
	for _, v := range r.Violations {
		out = append(out, v.String())
	}
	return strings.Join(out, "\n")
}

// kindsOf extracts the kinds of violation from the source of package verdict, so that no new one is
// missed.
func kindsOf(t *testing.T) (kinds []verdict.Kind) {
	t.Helper()
	source, err := os.ReadFile("../verdict/verdict.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range regexp.MustCompile(`(?m)^\t\w+ +Kind = "(.+)"$`).FindAllSubmatch(source, -1) {
		kinds = append(kinds, verdict.Kind(found[1]))
	}
	return kinds
}

func TestEveryKindHasATestCase(t *testing.T) {
	kinds := kindsOf(t)
	if len(kinds) < 24 {
		t.Errorf("found only the kinds %v, want at least 24", kinds)
	}
	for _, kind := range kinds {
		if kind == verdict.NotLinearizable {
			continue // tested in package model
		}
		if !slices.ContainsFunc(slices.Concat(cases, vanishingCases, transactionCases, groupCases, shareCases, sideCases), func(c testCase) bool { return slices.Contains(c.want, kind) }) {
			t.Errorf("no case violates %s", kind)
		}
	}
}

func TestViolationsIncludeTheirEvents(t *testing.T) {
	s := historytest.New()
	s.Put("p", "a", 0)
	s.Final("f")
	got := validate.Check(s.Table(t), history.Promises{}).Violations[0].String()
	for _, line := range []string{`"process":"p","type":"invoke","op":"send"`, `"type":"ok","op":"send","id":1,"partition":0,"offset":0`, `"op":"offsets"`} {
		if !strings.Contains(got, line) {
			t.Errorf("%s\nlacks %s", got, line)
		}
	}
}

func TestCorrectHistoriesPass(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := historytest.Play(rapid.IntRange(0, 80).Draw(r, "steps"), func(n int) int { return rapid.IntRange(0, n-1).Draw(r, "n") })
		got := validate.Check(s.Table(t), s.Promises)
		if got.Verdict() != verdict.Pass {
			r.Fatalf("a correct history did not pass: %s\n%s", formatReport(got), s.Text(t))
		}
	})
}

func TestMutationsAreFound(t *testing.T) {
	for _, m := range historytest.Mutations {
		t.Run(m.Name, func(t *testing.T) {
			tried := 0
			for seed := range uint64(60) {
				r := rand.New(rand.NewPCG(seed, 1))
				s := historytest.Play(80, r.IntN)
				if !m.Break(s, r.IntN) {
					continue
				}
				tried++
				got := validate.Check(s.Table(t), s.Promises)
				if got.Counts[m.Kind] == 0 {
					t.Fatalf("seed %d: no %s found:\n%s\n%s", seed, m.Kind, formatReport(got), s.Text(t))
				}
			}
			if tried < 20 {
				t.Fatalf("the mutation applied to %d of 60 histories, want at least 20", tried)
			}
		})
	}
}

func BenchmarkCheck(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 1))
	table := historytest.Play(100_000, r.IntN).Table(b)
	b.ResetTimer()
	for b.Loop() {
		if got := validate.Check(table, table.Header.Promises); got.Verdict() != verdict.Pass {
			b.Fatalf("want the verdict pass, got:\n%s", formatReport(got))
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(table.Operations), "ns/operation")
}
