package external

import (
	"cmp"
	"math/rand/v2"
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
		var clients []string
		for _, in := range app.AllInstances() {
			// A fixed address may be anywhere in the program.
			isFixed := c.Resolves(in.Service.Name, peer) || c.SinkAt(c.FixedPort(peer)) == peer
			if isFixed || slices.Contains(Addressed(c.ServiceTexts(in.Service, command(in.Service.Name))), peer) {
				clients = append(clients, in.Name)
			}
		}
		app.NetworkFaults = slices.Concat(app.NetworkFaults, LinkFaults(plan, peer, clients))
	}
	slices.SortStableFunc(app.NetworkFaults, func(a, b chaos.NetworkFault) int { return cmp.Compare(a.At, b.At) })
	plan.App = &app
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
