package oracle

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

func TestReportHasOneOutcomeForEachCheck(t *testing.T) {
	var ledger Ledger
	ledger.Examined("group-stuck")
	for _, subject := range []string{"t-0", "t-0", "t-1"} {
		ledger.Excuse("isr-not-full", AwaitsDownNode, subject)
		ledger.Excuse("error-lasts", BlockedByOutage, subject)
	}
	run := &Run{Plan: smallPlan(), History: &history.Table{}, Exceptions: map[verdict.Kind]map[string]int{verdict.LostWrite: {"deleted": 7, "lost-acks-all": 2}}}
	report := ledger.Report(run, []string{"error-lasts"})
	for check, want := range map[string]string{
		"two-leaders": "passed", "group-stuck": "passed", "error-lasts": "failed", "reader-stuck": "did not apply", "tier-gap": "did not apply",
		"isr-not-full": "excused: awaits-down-node 2", "lost-write": "excused: lost-acks-all 2",
	} {
		if got := report.Outcome(check); got != want {
			t.Errorf("%s: got %q, want %q", check, got, want)
		}
	}
	if got := len(report.Passed) + len(report.Failed) + len(report.Excused) + len(report.NotApplicable); got != len(Checks()) {
		t.Errorf("got %d outcomes, want %d", got, len(Checks()))
	}

	var totals Totals
	var text strings.Builder
	totals.Add(report)
	delete(run.Exceptions[verdict.LostWrite], "lost-acks-all")
	totals.Add(new(Ledger).Report(run, nil))
	totals.Print(&text)
	for _, want := range []string{
		`lost-write +0 +0 +1 +1 +lost-acks-all 1\n`, `permitted loss: 1 with acks=all, 0 with acks=1; with records removed as configured: 2`,
		`isr-not-full +0 +0 +1 +1 +awaits-down-node 1`, `error-lasts +0 +1 +0 +1`, `two-leaders 2`, `never applied: .*reader-stuck`,
	} {
		if !regexp.MustCompile(want).MatchString(text.String()) {
			t.Errorf("the totals lack %q:\n%s", want, &text)
		}
	}
}

func TestEveryKindOfViolationHasARow(t *testing.T) {
	kind := regexp.MustCompile(`(?:\.violate\w*\((?:[\w.()]+, )?|Violation\{Kind: |Check: |Examined\(|Kind = )"([a-z]+(?:-[a-z]+)*)"`)
	checks, found := Checks(), 0
	for _, dir := range []string{"sim", "sim/check", "sim/check/answers", "sim/faults", "linearizability/verdict", "chaos/oracle"} {
		files, err := filepath.Glob(filepath.Join("../..", dir, "*.go"))
		testutil.Must(t, err)
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			source, err := os.ReadFile(file)
			testutil.Must(t, err)
			for _, match := range kind.FindAllStringSubmatch(string(source), -1) {
				if found++; !slices.ContainsFunc(checks, func(c Check) bool { return c.Name == match[1] }) {
					t.Errorf("%s reports %q, which has no row in checks.go", file, match[1])
				}
			}
		}
	}
	if found < len(checks) {
		t.Errorf("found only %d violations in the source, want at least %d", found, len(checks))
	}
}

func TestRealProcessesPassOnlyTheChecksThatTheyEvaluate(t *testing.T) {
	var ledger Ledger
	ledger.Examined("broker-died")
	table := &history.Table{Reads: []history.ReadStep{{Values: []history.ValueID{0}}}}
	v, report := ledger.Conclude(Run{Plan: &chaos.Plan{Cluster: chaos.Cluster{Nodes: 3}}, History: table, RealProcesses: true}, &verdict.Report{}, nil)
	for check, want := range map[string]string{"phantom": "passed", "broker-died": "passed", "two-leaders": "did not apply", "assertion": "did not apply"} {
		if got := report.Outcome(check); got != want || v != verdict.Pass {
			t.Errorf("%s: got the outcome %q and the verdict %s, want %q and pass", check, got, v, want)
		}
	}
}
