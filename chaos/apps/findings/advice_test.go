package findings

import (
	"testing"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func TestShareGroupGetsAdviceAboutAcknowledgements(t *testing.T) {
	for want, c := range map[string]struct {
		first   int64 // the first offset that is delivered
		outputs []string
		kind    string
	}{
		"share.auto.offset.reset":    {1, []string{"b"}, PipelineMissing},
		"share.acknowledgement.mode": {0, []string{"b"}, PipelineMissing},
		"no transaction covers":      {0, []string{"a", "b"}, PipelineDuplicate},
	} {
		r := newRun()
		r.input("a", "b")
		r.fetch("app-1", orders0, c.first, 2).Share = true
		r.output("app-1", c.outputs...)
		if c.kind == PipelineDuplicate {
			r.kill("app-1")
			r.fetch("app-2", orders0, 0, 2).Share = true
			r.output("app-2", c.outputs...)
		}
		r.Acknowledgements = []traffic.Acknowledgement{{Group: "billing", Partition: orders0, First: c.first, Last: 1}}
		r.wantReport(t, incidentPipelines(chaos.ExactlyOnce), c.kind, want)
	}
}
