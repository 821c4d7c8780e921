package chaos

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Capabilities is a set of things that a runner provides, and that parts of a plan need.
type Capabilities uint

// The capabilities.
const (
	// CanRunClients means that the runner runs the built-in clients.
	CanRunClients Capabilities = 1 << iota
	// CanRunApp means that it runs a user's programs.
	CanRunApp
	// CanConfigure means that it starts the nodes, and chooses their settings.
	CanConfigure
	// CanInject means that it injects faults. [Target.Supports] reports which kinds.
	CanInject
	// CanTimeFaults means that it knows when each fault starts and ends.
	CanTimeFaults
	// CanOperate means that clients may move replicas, change nodes and disrupt groups and topics.
	CanOperate
	// CanShare means that the cluster supports share groups.
	CanShare
	// CanSimulate means that the machines are simulated, and that checks can inspect their disks and
	// connections.
	CanSimulate
	// CanAddCluster means that the runner can add a second cluster.
	CanAddCluster

	// AllCapabilities is what a simulation offers.
	AllCapabilities Capabilities = 1<<iota - 1
)

// A Part is a field of a plan.
type Part struct {
	// Name is the field's path in a plan file.
	Name  string
	Needs Capabilities
}

// Parts returns a row for every field of a plan, of its cluster and topics, and of its side clients.
func Parts() []Part {
	const simulatedClient, simulatedNode = CanRunClients | CanSimulate, CanConfigure | CanSimulate
	return []Part{
		{"odradek_plan", 0},
		{"seed", 0},
		{"phases", 0},
		{"cluster.nodes", 0},
		{"cluster.topics.name", 0},
		{"cluster.topics.partitions", 0},
		{"cluster.topics.replication_factor", 0},
		{"cluster.topics.config", 0},
		{"cluster.topics.first_offset", simulatedClient},
		{"cluster.config", CanConfigure},
		{"cluster.own", CanConfigure},
		{"cluster.racks", CanConfigure},
		{"cluster.dirs", CanConfigure},
		{"cluster.quotas", CanConfigure},
		{"cluster.group_config", CanConfigure},
		{"cluster.client_listener", simulatedNode},
		{"cluster.mechanism", simulatedNode | CanRunClients},
		{"cluster.quorum", simulatedNode},
		{"cluster.buggify", simulatedNode},
		{"cluster.object_store", CanSimulate},
		{"cluster.age", simulatedClient},
		{"cluster.disk", simulatedClient},
		{"extremes", CanConfigure},
		{"schedule", CanInject},
		{"producers", CanRunClients},
		{"consumers", CanRunClients},
		{"deleters", CanRunClients},
		{"copiers", CanRunClients},
		{"groups", CanRunClients},
		{"shares", CanRunClients | CanShare},
		{"side.waiters", CanRunClients},
		{"side.transactors", CanRunClients},
		{"side.keepers", CanRunClients},
		{"side.monitors", CanRunClients},
		{"side.canaries", CanRunClients},
		{"side.strangers", CanRunClients | CanOperate},
		{"side.renewers", CanRunClients | CanOperate},
		{"side.topic_changes", CanRunClients | CanOperate},
		{"side.idlers", simulatedClient},
		{"activity", CanRunClients | CanOperate | CanShare},
		{"reassignments", CanRunClients | CanOperate},
		{"replica_moves", CanRunClients | CanOperate},
		{"operations", CanRunClients | CanOperate},
		{"succession", CanRunClients | CanOperate},
		{"resume_within", CanTimeFaults},
		{"core", simulatedClient},
		{"voter_changes", simulatedClient},
		{"rights", simulatedClient},
		{"tenant", simulatedClient},
		{"mirrors", simulatedClient},
		{"conformance", simulatedClient},
		{"valid_requests", simulatedClient},
		{"disk_bounds", simulatedClient},
		{"migration", CanAddCluster},
		{"restore", CanAddCluster},
		{"app", CanRunApp},
		{"branch", CanSimulate},
	}
}

// Has reports whether the plan has a value for a part.
func (p Plan) Has(part Part) (has bool) {
	part.visit(&p, func(field reflect.Value) {
		isEmpty := (field.Kind() == reflect.Slice || field.Kind() == reflect.Map) && field.Len() == 0
		has = has || !isEmpty && !field.IsZero()
	})
	return has
}

// visit calls do with the part's field, or with that of each element if the part is within a list.
// It first copies such a list, so that do cannot change another plan.
func (part Part) visit(p *Plan, do func(field reflect.Value)) {
	var walk func(v reflect.Value, path []string)
	walk = func(v reflect.Value, path []string) {
		switch {
		case len(path) == 0:
			do(v)
		case v.Kind() == reflect.Slice:
			v.Set(reflect.AppendSlice(v.Slice3(0, 0, 0), v))
			for i := range v.Len() {
				walk(v.Index(i), path)
			}
		default:
			for field, value := range v.Fields() {
				if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name == path[0] {
					walk(value, path[1:])
				}
			}
		}
	}
	walk(reflect.ValueOf(p).Elem(), strings.Split(part.Name, "."))
}

// An Offer states what a runner can do.
type Offer struct {
	// Runner names it in errors and in the manual, such as "a run on real processes".
	Runner string
	Has    Capabilities
	// Replaces holds the capabilities that it lacks because the user provides something else, such as
	// a cluster or clients. The parts that need them are dropped even from a plan file.
	Replaces Capabilities
}

// Runs reports whether the runner can run a part.
func (o Offer) Runs(part Part) bool { return part.Needs&^o.Has == 0 }

// Rejects reports whether the runner rejects a plan file that has a part.
func (o Offer) Rejects(part Part) bool { return !o.Runs(part) && part.Needs&o.Replaces == 0 }

// Check returns an error that names the plan's parts which the runner neither runs nor replaces.
func (o Offer) Check(p Plan) error {
	if names := partNames(func(part Part) bool { return o.Rejects(part) && p.Has(part) }); len(names) > 0 {
		return fmt.Errorf("%s does not support these parts of the plan: %s; remove them, or run the plan as it is with odradek sim", o.Runner, strings.Join(names, ", "))
	}
	return nil
}

// Fit returns the plan without the parts that the runner cannot run.
func (o Offer) Fit(p Plan) Plan {
	for _, part := range Parts() {
		if !o.Runs(part) {
			part.visit(&p, reflect.Value.SetZero)
		}
	}
	return p
}

// DroppedParts returns the names of the parts that a plan had before it was adapted to a runner, and
// no longer has.
func DroppedParts(before, after Plan) []string {
	return partNames(func(part Part) bool { return before.Has(part) && !after.Has(part) })
}

func partNames(matches func(Part) bool) (names []string) {
	for _, part := range slices.DeleteFunc(Parts(), func(part Part) bool { return !matches(part) }) {
		names = append(names, part.Name)
	}
	return names
}
