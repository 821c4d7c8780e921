package findings

import "testing"

func TestFailureNamesAllAffectedRecords(t *testing.T) {
	runCases(t, "exactly-once", []checkCase{
		{"missing", PipelineMissing, `affected: key "a", key "c" advice:`, func(r *run) {
			r.input("a", "b", "c")
			r.fetch("app-1", orders0, 0, 3)
			r.output("app-1", "b")
		}},
		{"duplicated", PipelineDuplicate, `affected: key "a", key "c" advice:`, func(r *run) {
			r.input("a", "b", "c")
			r.fetch("app-1", orders0, 0, 3)
			r.output("app-1", "a", "b", "c", "a", "c")
		}},
	})
}
