package result

import (
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

func TestEachLossNamesItsOwnFault(t *testing.T) {
	const second = int64(time.Second)
	fault := func(kind chaos.Kind, at int64, nodes ...int) chaos.Outcome {
		f := chaos.Fault{At: chaos.Duration(at * second), For: chaos.Duration(second), Kind: kind, Target: chaos.Node(1)}
		return chaos.Outcome{Step: chaos.Step{At: f.At}, Fault: f, Nodes: nodes}
	}
	lost := func(offset, acked, resumed int64) verdict.LostRecord {
		return verdict.LostRecord{
			Partition: history.Partition{Topic: "t"}, Offset: offset, Acks: history.AcksAll, Sent: acked * second, Acked: acked * second, Resumed: resumed * second,
		}
	}
	r := &Result{Faults: []chaos.Outcome{fault(chaos.Pause, 2, 1), fault(chaos.PowerLoss, 6, 1), fault(chaos.Stop, 7), fault(chaos.Crash, 20, 1)}}
	r.Report.Lost = []verdict.LostRecord{lost(0, 1, 9), lost(1, 5, 9)}
	r.Findings = []traffic.Finding{{Lost: []verdict.LostRecord{lost(7, 19, 22)}}}
	var causes []chaos.Kind
	for _, loss := range r.Losses() {
		for _, o := range loss.Causes {
			causes = append(causes, o.Fault.Kind)
		}
	}
	if want := []chaos.Kind{chaos.PowerLoss, chaos.Crash}; !slices.Equal(causes, want) {
		t.Errorf("got the causes %v, want %v", causes, want)
	}
	var text strings.Builder
	r.ExplainLosses(&text, false)
	if want := "lost: t-0 lost 2 records, acknowledged with acks=all from 1s to 5s at offsets 0 to 1. Cause: "; !strings.HasPrefix(text.String(), want) {
		t.Errorf("got %q, want the prefix %q", &text, want)
	}
	if !strings.HasSuffix(r.Line(), " violations=0 lost=3") {
		t.Errorf("got the line %q, want 3 lost records and no violation", r.Line())
	}
}
