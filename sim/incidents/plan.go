package incidents

import (
	"errors"
	"fmt"
	"slices"

	"odradek/chaos"
	"odradek/chaos/apps/external"
)

// ErrNotApplicable is wrapped by the error for services that lack what an incident needs.
var ErrNotApplicable = errors.New("the incident is not applicable")

// ErrSkipped is wrapped by the error for an incident that the services file skips.
var ErrSkipped = errors.New("the incident is skipped")

// ErrAssertions rejects a program that is promised that no fault follows the fault phase.
var ErrAssertions = errors.New("a program that uses package sim/app cannot run incidents, because they outlast the fault phase: use --seeds")

// A requirement is what the description of the services must have. Whether they send the requests
// that an incident needs shows only in its run.
type requirement int

const (
	dependency requirement = iota + 1
	inputs
	poison
	duplicates
)

// A builder adds faults to a plan.
type builder struct {
	*chaos.Plan
	callees  []external.Callee
	settings Settings
}

// Plan returns the plan that runs an app, which has no faults yet, through the incident and nothing
// else.
func (in Incident) Plan(seed uint64, app chaos.App, callees []external.Callee, s Settings) (chaos.Plan, error) {
	app.Incident = &chaos.Incident{Name: in.Name, Deadline: s.Deadline}
	plan := chaos.Plan{
		Version: chaos.PlanVersion, Seed: seed, App: &app, Cluster: chaos.Cluster{Nodes: 3}.ForApp(),
		Phases: chaos.Phases{Calm: 8 * second, Heal: 12 * second, Read: 12 * second},
	}
	switch {
	case !app.AllUnmodified():
		return plan, ErrAssertions
	case s.Skip[in.Name] != "":
		return plan, fmt.Errorf("%w: %s", ErrSkipped, s.Skip[in.Name])
	case s.missingKey(in) != "":
		return plan, fmt.Errorf("%w: no services file declares checklist.%s", ErrNotApplicable, s.missingKey(in))
	case in.needs == dependency && len(callees) == 0:
		return plan, fmt.Errorf("%w: no service has the address of a dependency, an HTTP sink or another service", ErrNotApplicable)
	case in.needs == inputs && len(app.Inputs) == 0:
		return plan, fmt.Errorf("%w: no topic has inputs", ErrNotApplicable)
	}
	if err := app.Validate(); err != nil { // The inputs must be valid before they are changed.
		return plan, err
	}
	in.add(&builder{&plan, callees, s})
	return plan, nil
}

// inSeeds names the incidents whose faults no seed has otherwise. Consecutive seeds take turns.
var inSeeds = []string{"long-pause", "send-refused", "commit-rejected", "dependency-down", "brokers-unreachable"}

// seedOutageMax limits an outage in a seed, which has many other faults to get through.
const seedOutageMax = 75 * second

// AddToSeed adds one fault of an incident to the aimed faults that were generated for a plan. It
// precedes their kills, which can use up the time.
func AddToSeed(plan *chaos.Plan, callees []external.Callee) {
	turns := uint64(len(inSeeds))
	incident, _ := Find(inSeeds[plan.Seed%turns]) // A test runs every turn.
	scratch := *plan.App
	scratch.AimedFaults = nil
	incident.add(&builder{Plan: &chaos.Plan{App: &scratch}, callees: callees})
	before := slices.IndexFunc(plan.App.AimedFaults, func(f chaos.AimedFault) bool { return f.Kind == chaos.AimedStall })
	if before < 0 || len(scratch.AimedFaults) == 0 {
		return
	}
	f := scratch.AimedFaults[plan.Seed/turns%uint64(len(scratch.AimedFaults))]
	f.Service, f.For = "", min(f.For, seedOutageMax)
	plan.App.AimedFaults = slices.Insert(plan.App.AimedFaults, before, f)
}

func (b *builder) aim(f chaos.AimedFault) { b.App.AimedFaults = append(b.App.AimedFaults, f) }

func (b *builder) aimAtEachService(moment chaos.Moment, kind chaos.AimedKind, length chaos.Duration) {
	for _, s := range b.App.AllServices() {
		b.aim(chaos.AimedFault{Moment: moment, Kind: kind, For: length, Service: s.Name})
	}
}

// cutEachDependency adds an outage for each dependency. In a common one, a service that waits for the
// first would never call the second.
func (b *builder) cutEachDependency(length chaos.Duration, rebalance bool) {
	for _, c := range b.callees {
		b.aim(chaos.AimedFault{Moment: chaos.WhileWorking, Kind: chaos.AimedOutage, For: length, Peer: c.Name, Rebalance: rebalance})
	}
}

// refuseSends refuses the usual sends, and then those that only a failed dependency causes. A seed has
// no time for the latter.
func (b *builder) refuseSends() {
	b.aimAtEachService(chaos.WhileProducing, chaos.AimedRefusal, outageTime)
	if b.App.Incident == nil {
		return
	}
	for _, c := range b.callees {
		b.aim(chaos.AimedFault{Moment: chaos.WhileWorking, Kind: chaos.AimedOutage, For: outageTime, Peer: c.Name, RefuseFallbacks: true})
	}
}

// startTime is the calm phase before faults that have fixed times, and so do not wait for the services.
const startTime = 20 * second

func (b *builder) disturbDependencies() {
	b.Phases.Calm, b.Phases.Faults, b.App.Incident.FlakyEndpoints = startTime, 20*second, true
	for _, c := range b.callees {
		// Each service gets all faults, which are too few to share.
		for _, s := range b.App.AllServices() {
			var callers []string
			for _, in := range b.App.AllInstances() {
				if in.Service.Name == s.Name && slices.Contains(c.Callers, in.Name) {
					callers = append(callers, in.Name)
				}
			}
			b.App.NetworkFaults = append(b.App.NetworkFaults, external.LinkFaults(b.Plan, c.Name, callers)...)
		}
	}
}

// changeLeaders hits every broker, and so every leader and coordinator. Clients still reach an
// isolated one for about a session. It leaves the ISRs much sooner, so that inputs arrive meanwhile.
// Two are isolated in turn, because a service may wait while its coordinator is.
func (b *builder) changeLeaders() {
	b.Phases.Calm = startTime
	config := b.Cluster.Config
	config["broker.session.timeout.ms"], config["broker.heartbeat.interval.ms"], config["replica.lag.time.max.ms"] = "9000", "1000", "2000"
	add := func(kind chaos.Kind, node int, length chaos.Duration) {
		b.Schedule = append(b.Schedule, chaos.Fault{At: startTime + b.Phases.Faults, For: length, Kind: kind, Target: chaos.Node(node)})
		b.Phases.Faults += length + 4*second
	}
	add(chaos.Isolate, 3, 16*second)
	add(chaos.Isolate, 2, 16*second)
	add(chaos.Crash, 2, 8*second)
	add(chaos.Stop, 1, 8*second)
}
