package linearizability_test

import (
	"slices"
	"strings"
	"testing"

	"odradek/linearizability"
	"odradek/linearizability/history"
	"odradek/linearizability/historytest"
	"odradek/linearizability/validate"
)

func TestPermittedLossListsEachMissingRecordOnce(t *testing.T) {
	ackedByLeader := func(s *historytest.Script, value string, offset int64) {
		s.Acked("p", s.Send("p", 0, value, history.AcksOne, false), 0, offset)
	}
	for name, c := range map[string]struct {
		play func(*historytest.Script)
		want []string
	}{
		"another record has its offset": {func(s *historytest.Script) {
			ackedByLeader(s, "a", 0)
			ackedByLeader(s, "b", 0)
			s.Final("f", "b")
		}, []string{"a"}},
		"the log ends before it": {func(s *historytest.Script) {
			s.Put("p", "a", 0)
			s.Put("p", "b", 1)
			s.Final("f", "a")
		}, []string{"b"}},
		"it was read before": {func(s *historytest.Script) {
			s.Put("p", "a", 0)
			s.Poll("c", 0, "a")
			s.Put("p", "b", 0)
			s.Final("f", "b")
		}, []string{"a"}},
		"a retry has stored it elsewhere": {func(s *historytest.Script) {
			ackedByLeader(s, "a", 0)
			ackedByLeader(s, "b", 0)
			s.Final("f", "b", "a")
		}, nil},
		"it was read and then deleted": {func(s *historytest.Script) {
			s.Put("p", "a", 0)
			s.Poll("c", 0, "a")
			s.Delete("d", 1)
			s.FinalRuns("f", 1, 1)
		}, nil},
	} {
		s := historytest.New()
		s.Promises.MayLoseAcksAll = []string{"t"}
		c.play(s)
		r := check(t, s)
		var got []string
		for _, lost := range r.Lost {
			got = append(got, lost.Value)
		}
		counted := r.Allowed[validate.LostAcksOne] + r.Allowed[validate.LostAcksAll]
		if r.Verdict != linearizability.Pass || !slices.Equal(got, c.want) || counted != len(c.want) || strings.HasSuffix(r.Line(), " lost=1") != (c.want != nil) {
			t.Errorf("%s: got %q with the lost records %v, want a pass that has lost %v:\n%s", name, r.Line(), got, c.want, r)
		}
	}
}
