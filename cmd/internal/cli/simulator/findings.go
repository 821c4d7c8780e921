package simulator

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/pflag"

	"odradek/broker/base/quote"
	"odradek/chaos"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
	"odradek/sim/services"
)

// expectFlag is the value of --expect.
type expectFlag []chaos.Pipeline

func (e *expectFlag) register(flags *pflag.FlagSet) {
	flags.Var(e, "expect", "check that the program carries every record of one topic to another, as FROM:TO:GUARANTEE[,GUARANTEE] "+
		"with at-least-once, exactly-once or in-order, or as an entry of a services file in braces; may be repeated")
}

// Set implements pflag.Value.
func (e *expectFlag) Set(text string) error {
	pipelines, err := services.ParsePipelines(text)
	if err == nil {
		*e = append(*e, pipelines...)
	}
	return err
}

// Type implements pflag.Value.
func (*expectFlag) Type() string { return "pipelineArray" }

// String returns the flags as they appear in a replay command.
func (e *expectFlag) String() (words string) {
	for _, p := range *e {
		words += " --expect " + quote.Shell(p.String())
	}
	return words
}

// followFlag is the value of --follow.
type followFlag struct {
	selector findings.Selector
	set      bool
}

func (f *followFlag) register(flags *pflag.FlagSet) {
	flags.Var(f, "follow", "print everything that happened to the records with this key, or to the one at TOPIC/PARTITION@OFFSET")
}

// Set implements pflag.Value.
func (f *followFlag) Set(text string) (err error) {
	f.selector, err = findings.ParseSelector(text)
	f.set = err == nil
	return err
}

// Type implements pflag.Value.
func (*followFlag) Type() string { return "record" }

// String returns the selector, or "" without the flag.
func (f *followFlag) String() string {
	if !f.set {
		return ""
	}
	return f.selector.String()
}

// print prints the story of the selected record, if the flag was given.
func (f *followFlag) print(out io.Writer, log *traffic.Log) {
	if !f.set || log == nil {
		return
	}
	if story := findings.Follow(log, f.selector); story != nil {
		fmt.Fprintf(out, "story of %s:\n", f)
		findings.PrintStory(out, story)
	} else {
		fmt.Fprintf(out, "story of %s: the run has no such record\n", f)
	}
	for _, reason := range log.Incomplete {
		fmt.Fprintf(out, "the story may be incomplete: %s\n", reason)
	}
}

// firstBadRecord returns a value for --follow that selects the first record in a violation of the
// clients' history, or "". It prefers an offset, because the built-in clients reuse their keys.
func firstBadRecord(report verdict.Report) string {
	for _, v := range report.Violations {
		for _, e := range v.Events {
			if e.Op == history.Send && e.Type == history.OK && e.Offset >= 0 && v.Partition.Topic != "" {
				return findings.Selector{Partition: traffic.Partition{Topic: v.Partition.Topic, Index: e.Partition}, Offset: e.Offset}.String()
			}
		}
	}
	return ""
}

// pipelines returns the pipelines that every run of a campaign checks.
func (o *simOptions) pipelines() []chaos.Pipeline {
	if plan, err := o.plan(); err == nil && plan.App != nil {
		return plan.App.Pipelines
	}
	return nil
}

// coverageTotals sums the coverage of a campaign's runs, by subject.
type coverageTotals map[string]findings.Coverage

// add adds the coverage of a result, which may be nil.
func (t coverageTotals) add(r *result.Result) {
	if r == nil {
		return
	}
	for _, c := range r.Coverage {
		sum := t[c.Subject]
		t[c.Subject] = findings.Coverage{Subject: c.Subject, Judged: sum.Judged + c.Judged, Total: sum.Total + c.Total, Late: sum.Late + c.Late, Unaccepted: sum.Unaccepted + c.Unaccepted}
	}
}

func (t coverageTotals) print(out io.Writer) {
	for _, subject := range slices.Sorted(maps.Keys(t)) {
		fmt.Fprintln(out, t[subject])
	}
}

// findingExamples holds one finding of each kind in a campaign, so that advice is printed only once.
type findingExamples map[string]*findingExample

type findingExample struct {
	traffic.Finding
	seed  uint64 // the lowest that has the kind
	seeds int
}

// add adds the findings of a result, which may be nil.
func (e findingExamples) add(r *result.Result) {
	if r == nil {
		return
	}
	counted := map[string]bool{}
	for _, f := range r.Findings {
		if counted[f.Kind] {
			continue
		}
		counted[f.Kind] = true
		if e[f.Kind] == nil {
			e[f.Kind] = &findingExample{seed: r.Seed}
		}
		example := e[f.Kind]
		if example.seeds++; r.Seed <= example.seed {
			example.Finding, example.seed = f, r.Seed
		}
	}
}

func (e findingExamples) print(out io.Writer) {
	var found []traffic.Finding
	for _, kind := range slices.Sorted(maps.Keys(e)) {
		f := e[kind].Finding
		f.Text = fmt.Sprintf("%s; in seed %d, %s", english.Plural(e[kind].seeds, "seed", ""), e[kind].seed, f.Text)
		found = append(found, f)
	}
	findings.Print(out, found)
}
