package external

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"time"

	"odradek/chaos"
)

// The faults of a link are a few seconds apart, and too short to expel a consumer from its group.
const (
	linkPauseMax = 6 * time.Second
	linkFaultMin = 300 * time.Millisecond
	linkFaultMax = 2 * time.Second
	linkDelayMax = 500 * time.Millisecond
)

// AddLinkFaults adds faults of the links between the instances of a plan's app and the dependencies
// and endpoints whose addresses they are given. command returns the command line of a service, or nil.
func (c Config) AddLinkFaults(plan *chaos.Plan, command func(service string) []string) {
	app := *plan.App
	app.Peers = c.Listeners()
	for _, peer := range app.Peers {
		app.NetworkFaults = slices.Concat(app.NetworkFaults, LinkFaults(plan, peer, c.callers(&app, peer, command)))
	}
	slices.SortStableFunc(app.NetworkFaults, func(a, b chaos.NetworkFault) int { return cmp.Compare(a.At, b.At) })
	plan.App = &app
}

// A Callee is a dependency, an endpoint or a service, with the other instances that have its address.
type Callee struct {
	Name    string
	Callers []string
}

// Callees returns everything outside Kafka that the instances of an app are known to call.
func (c Config) Callees(app *chaos.App, command func(service string) []string) (callees []Callee) {
	names := c.Listeners()
	for _, s := range app.Services {
		names = append(names, s.Name)
	}
	for _, name := range names {
		if callers := c.callers(app, name, command); len(callers) > 0 {
			callees = append(callees, Callee{name, callers})
		}
	}
	return callees
}

func (c Config) callers(app *chaos.App, peer string, command func(service string) []string) (names []string) {
	asHost := regexp.MustCompile(fmt.Sprintf(`(://|\{address:|\{port:)%s(-\d+)?([:/}]|$)|(^|[=,@\s])%[1]s(-\d+)?:\d`, regexp.QuoteMeta(peer)))
	for _, in := range app.AllInstances() {
		// A fixed address may be anywhere in the program.
		isFixed := c.Resolves(in.Service.Name, peer) || c.SinkAt(c.FixedPort(peer)) == peer
		if in.Service.Name != peer && (isFixed || slices.ContainsFunc(c.ServiceTexts(in.Service, command(in.Service.Name)), asHost.MatchString)) {
			names = append(names, in.Name)
		}
	}
	return names
}

// EndpointPhases returns the phases for [NewProvider].
func EndpointPhases(plan *chaos.Plan) chaos.Phases {
	if incident := plan.App.Incident; incident != nil && !incident.FlakyEndpoints {
		return chaos.Phases{}
	}
	return plan.Phases
}

// LinkFaults generates the faults of the links between some instances and a dependency or endpoint.
//
// A cut ends with a reset. Without one, TCP would deliver everything in the end, and no write would
// be lost or take effect without its response.
func LinkFaults(plan *chaos.Plan, peer string, instances []string) (faults []chaos.NetworkFault) {
	if len(instances) == 0 {
		return nil
	}
	r := chaos.Stream(plan.Seed, "links-"+peer)
	kinds := []chaos.NetworkFaultKind{chaos.NetworkCutIn, chaos.NetworkCutIn, chaos.NetworkPartition, chaos.NetworkDelay}
	for at := plan.Phases.Calm; ; {
		f := chaos.NetworkFault{
			At: at + between(r, 0, linkPauseMax), For: between(r, linkFaultMin, linkFaultMax),
			Kind: kinds[r.IntN(len(kinds))], Instance: instances[r.IntN(len(instances))], Peer: peer,
		}
		if at = f.End(); at > plan.Phases.FaultsEnd() {
			return faults
		}
		if f.Kind == chaos.NetworkDelay {
			f.Delay = between(r, linkDelayMax/10, linkDelayMax)
			faults = append(faults, f)
			continue
		}
		// The reset must come while the data is still held back.
		faults = append(faults, f, chaos.NetworkFault{At: at - chaos.Duration(linkFaultMin/3), Kind: chaos.NetworkReset, Instance: f.Instance, Peer: peer})
	}
}

func between(r *rand.Rand, low, high time.Duration) chaos.Duration {
	return chaos.Duration((low + time.Duration(r.Int64N(int64(high-low)))).Truncate(time.Millisecond))
}
