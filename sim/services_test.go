package sim

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/chaos/clients"
	"odradek/chaos/result"
)

// A simulator runs a plan in which every service is testdata/service, and returns the run's log.
type simulator func(*testing.T, chaos.Plan) (*result.Result, string)

// servicesPlan has one broker, and no faults other than the app's. The services are given as NAME
// ARGUMENT…, once for each instance.
func servicesPlan(app chaos.App, instances ...string) chaos.Plan {
	for _, instance := range instances {
		words := strings.Fields(instance)
		if last := len(app.Services) - 1; last >= 0 && app.Services[last].Name == words[0] {
			app.Services[last].Instances++
		} else {
			app.Services = append(app.Services, chaos.Service{Name: words[0], Instances: 1, Unmodified: true, Args: words[1:]})
		}
	}
	plan := smallPlan()
	plan.Cluster.Nodes, plan.Phases.Faults = 1, seconds(12)
	plan = chaos.WithAppOf(plan, app)
	plan.App.Kills, plan.App.NetworkFaults = app.Kills, app.NetworkFaults
	return plan
}

func servicesReachEachOtherUnlessTheNetworkFails(t *testing.T, simulate simulator) {
	result, log := simulate(t, servicesPlan(chaos.App{
		Inputs: []chaos.Input{chaos.DefaultInput("orders")},
		Kills: []chaos.Kill{
			{At: seconds(3.9), For: seconds(2.2), Service: "greeter", Instance: 1}, {At: seconds(4.95), For: seconds(1.2), Service: "greeter", Instance: 2},
		},
		NetworkFaults: []chaos.NetworkFault{
			{At: seconds(6.9), For: seconds(1.6), Kind: chaos.NetworkCutIn, Instance: "caller-1", Peer: "greeter"},
			{At: seconds(9.9), For: seconds(1.6), Kind: chaos.NetworkDelay, Delay: seconds(0.3), Instance: "greeter-2", Peer: chaos.PeerAll},
			{At: seconds(11.9), For: seconds(1.6), Kind: chaos.NetworkPartition, Instance: "caller-1", Peer: chaos.PeerBrokers},
		},
	}, "caller -mode call", "greeter -mode greet", "greeter -mode greet"))
	for second, want := range map[int]string{
		4: "greeter-2 greeter-2", 5: "timeout=false timeout=false", 7: "timeout=true timeout=true", 9: "greeter-1 greeter-2",
		10: "greeter-1 timeout=true", 12: "greeter-1 greeter-2",
	} {
		var got []string
		for _, match := range regexp.MustCompile(fmt.Sprintf(`call in second %d: (.*)`, second)).FindAllStringSubmatch(log, -1) {
			got = append(got, match[1])
		}
		if slices.Sort(got); strings.Join(got, " ") != want {
			t.Errorf("the calls in second %d gave %v, want %s", second, got, want)
		}
	}
	if len(result.Violations) > 0 || !strings.Contains(log, "input exited with code 0") || strings.Contains(log, clients.FinalReaderName) {
		t.Errorf("got the violations %v, want none, a finished input client and no final reader", result.Violations)
	}
	if t.Failed() {
		t.Log(log)
	}
}

func powerLossDestroysOnlyUnsyncedWrites(t *testing.T, simulate simulator) {
	const kills = 10
	var app chaos.App
	for i := range kills {
		for _, service := range []string{"killed", "unsynced", "renamed", "osync"} {
			app.Kills = append(app.Kills, chaos.Kill{At: seconds(float64(4 + i)), For: seconds(0.3), Service: service, Instance: 1, PowerLoss: service != "killed"})
		}
	}
	_, log := simulate(t, servicesPlan(app, "killed -mode keep unsynced", "unsynced -mode keep unsynced", "renamed -mode keep renamed", "osync -mode keep o-sync"))
	for service, want := range map[string]bool{"killed": true, "unsynced": false, "renamed": true, "osync": true} {
		if got := regexp.MustCompile(fmt.Sprintf(`%s-1 +counter is %d`, service, kills)).MatchString(log); got != want {
			t.Errorf("%s kept all of its writes: got %t, want %t\n%s", service, got, want, log)
		}
	}
}
