package schema

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
)

// rule decides one node of a graph: it needs all of its successors, or any one of them.
type rule struct {
	faulty, needsAny bool
	successors       []int
}

func (r rule) holds(compatible func(int) bool) bool {
	if r.needsAny {
		return !r.faulty && slices.ContainsFunc(r.successors, compatible)
	}
	return !r.faulty && !slices.ContainsFunc(r.successors, func(i int) bool { return !compatible(i) })
}

// TestVerdictIsGreatestFixedPoint compares the memoized verdicts on cyclic graphs with those found
// by propagating failures until nothing changes.
func TestVerdictIsGreatestFixedPoint(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		graph := make([]rule, rapid.IntRange(1, 12).Draw(t, "nodes"))
		for i := range graph {
			graph[i] = rule{
				faulty: rapid.IntRange(0, 7).Draw(t, "faulty") == 7, needsAny: rapid.Bool().Draw(t, "any"),
				successors: rapid.SliceOfN(rapid.IntRange(0, len(graph)-1), 1, 3).Draw(t, "successors"),
			}
		}
		failed := map[int]bool{}
		for range graph {
			for i, r := range graph {
				failed[i] = !r.holds(func(j int) bool { return !failed[j] })
			}
		}
		for root := range graph {
			if reasons := Compare(root, rulesOf(graph), Names{}, NewComparisonBudget()); (len(reasons) > 0) != failed[root] {
				t.Fatalf("node %d of %v: got the reasons %v, want failure to be %t", root, graph, reasons, failed[root])
			}
		}
	})
}

func rulesOf(graph []rule) Rules[int] {
	return func(c *Comparison[int], i int) []Difference[int] {
		if graph[i].holds(c.Compatible) {
			return nil
		}
		return []Difference[int]{{Describe: func(string) string { return fmt.Sprint(i) }}}
	}
}

// TestFailedAssumptionIsWithdrawn reaches node 2 while node 1, which it needs, is assumed to hold.
func TestFailedAssumptionIsWithdrawn(t *testing.T) {
	graph := []rule{{needsAny: true, successors: []int{1, 2}}, {successors: []int{2, 3}}, {successors: []int{1}}, {faulty: true}}
	if reasons := Compare(0, rulesOf(graph), Names{}, NewComparisonBudget()); !slices.Equal(reasons, []string{"0"}) {
		t.Errorf("got the reasons %v, want one for node 0", reasons)
	}
}
