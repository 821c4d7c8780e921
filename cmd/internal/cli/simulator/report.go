package simulator

import (
	"bufio"
	"io"

	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/report"
	"odradek/chaos/result"
	"odradek/reports"
	"odradek/sim"
	"odradek/sim/page"
	"odradek/sim/shrink"
)

// writePage writes the page of a run, with the smallest failing plan if it was shrunk.
func (o *simOptions) writePage(to io.Writer, result *result.Result, seen *sim.Recording, shrunk *shrink.Outcome) error {
	run, err := page.Of(result, seen, o.replayCommand(result))
	if err != nil {
		return err
	}
	if shrunk != nil {
		run.Smallest = page.Smallest(shrunk, result, o.replayShrunkCommand())
	}
	if o.follow.set {
		run.Story = report.Story(o.follow.String(), findings.Follow(result.Traffic, o.follow.selector))
	}
	run.Why = o.whyPage(result)
	out := bufio.NewWriter(to)
	if err := reports.Write(out, run); err != nil {
		return err
	}
	return out.Flush()
}
