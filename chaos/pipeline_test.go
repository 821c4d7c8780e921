package chaos

import (
	"strings"
	"testing"
)

func TestParsePipeline(t *testing.T) {
	p, err := ParsePipeline("orders:payments:Exactly-Once, in-order")
	if want := "orders:payments:exactly-once,in-order"; err != nil || p.String() != want || !p.Has(InOrder) || p.Has(AtLeastOnce) {
		t.Errorf("got %s and %v, want %s", p, err, want)
	}
	for text, want := range map[string]string{
		"orders:payments":           "FROM:TO:GUARANTEE",
		"orders:payments:":          `got ""`,
		"orders:payments:once":      `got "once"`,
		"orders:orders:in-order":    "different topics",
		":payments:in-order":        "topic names",
		"orders:pay ments:in-order": `got "pay ments"`,
	} {
		if _, err := ParsePipeline(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want one with %q", text, err, want)
		}
	}
}

func TestPlanRejectsAnInvalidPipeline(t *testing.T) {
	plan := WithAppOf(DrawUnfocused(1, RunDefault), App{Instances: 1, Pipelines: []Pipeline{{From: "orders", To: "payments"}}})
	if err := plan.Validate(); err == nil || !strings.Contains(err.Error(), "pipelines[0]: at least one guarantee") {
		t.Errorf("got the error %v, want one about the missing guarantee", err)
	}
}
