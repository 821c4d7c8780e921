package proc

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/chaos"
	"odradek/linearizability/verdict"
)

func TestBrokersThatFaultsWouldMissAreRejected(t *testing.T) {
	for want, b := range map[string]kadm.BrokerDetail{
		"<nil>": {NodeID: 1, Port: 7}, "the ID 0": {Port: 7}, "the ID 2": {NodeID: 2, Port: 7}, "advertises the port 8": {NodeID: 1, Port: 8},
	} {
		if err := checkBrokers(kadm.BrokerDetails{b}, []string{"127.0.0.1:7"}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: got the error %v, want %q", b, err, want)
		}
	}
}

func TestOnlyFaultsThatStruckCount(t *testing.T) {
	for want, nodes := range map[string][]int{"unknown wall=0.0s operations=0 faults=0": nil, "pass wall=0.0s operations=0 faults=1": {1}} {
		r := Result{Verdict: verdict.Pass, Faults: []chaos.Outcome{{}, {Nodes: nodes}}}
		if r.requireEffect(); !strings.Contains(r.Line(), want) {
			t.Errorf("got %q, want %q", r.Line(), want)
		}
	}
}
