package chaos

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Target is a cluster on which faults act: a simulated one, or real processes.
//
// Faults may overlap. A node or link is affected by all faults that were applied and not yet
// undone; undoing one leaves the others active. A fault that stops a process may hit a node that is
// already down. That is not an error, and a power loss still discards unsynced data.
type Target interface {
	// Supports reports whether the target can inject a kind of fault. It is called before the run
	// starts.
	Supports(Kind) bool
	// Leader and Controller return the node that has the role now; ok is false if there is none.
	Leader(topic string, partition int) (node int, ok bool)
	Controller() (node int, ok bool)
	// Apply starts a fault on the act's nodes.
	Apply(Act) error
	// Undo ends a fault. If the fault stops processes, Undo cancels any crash that is still pending
	// on Act.Nodes, and restarts those that are down. Act.Nodes omits the nodes that another fault
	// still keeps down. The error ErrNeverFired means that a pending crash never happened; it does
	// not end the run.
	Undo(Act) error
}

// An Act is a fault with its target resolved to nodes.
type Act struct {
	Index int // index of the fault in the schedule
	Fault Fault
	Nodes []int // ascending
	// Hit is only set for Undo. It lists all nodes that the fault was applied to, including those
	// that another fault still keeps down.
	Hit []int
}

// Hits reports whether a node is among Nodes.
func (a Act) Hits(node int) bool { return slices.Contains(a.Nodes, node) }

var (
	// ErrUnsupported is wrapped by errors that name the kinds that a target does not support.
	ErrUnsupported = errors.New("the target does not support")
	// ErrNeverFired is returned by Undo if a crash was waiting for a system call that the process
	// never made.
	ErrNeverFired = errors.New("the armed crash was not reached")
)

// An Outcome is the result of a step, for traces and reports.
type Outcome struct {
	Step
	Fault Fault
	Nodes []int  // the affected nodes; if empty, Note gives the reason
	Note  string // why the step had no effect, or only a partial one
}

// A Runner executes a schedule on a target. It has no clock: the caller uses Next to learn when the
// next step is due, and calls Step at that time.
type Runner struct {
	schedule  Schedule
	firings   map[int]int   // by schedule index: how often a triggered fault has fired
	instances map[int]Fault // by schedule index: the active instance of a triggered fault
	nodes     int
	target    Target
	steps     []Step
	hit       map[int][]int      // by schedule index: the nodes of each applied fault
	downCount []int              // by node: the number of applied faults that keep it down
	started   map[int]bool       // by schedule index: the faults whose first step was executed
	first     map[Selector][]int // the nodes of the roles that refer to the first fault
	closed    bool               // no further fault may be triggered
}

// NewRunner returns a runner for a cluster with the given number of nodes. It fails with
// ErrUnsupported if the target does not support a kind in the schedule, or if there are triggered
// faults and the target is not a [ProbeReporter].
func NewRunner(s Schedule, nodes int, t Target) (*Runner, error) {
	var lacking []string
	for _, f := range s {
		if !t.Supports(f.Kind) && !slices.Contains(lacking, string(f.Kind)) {
			lacking = append(lacking, string(f.Kind))
		}
	}
	if _, reports := t.(ProbeReporter); s.Waits() && !reports {
		lacking = append(lacking, "faults triggered by a broker state")
	}
	if lacking != nil {
		return nil, fmt.Errorf("%w: %s", ErrUnsupported, strings.Join(lacking, ", "))
	}
	return &Runner{
		schedule: s, nodes: nodes, target: t, steps: s.Steps(), hit: map[int][]int{}, downCount: make([]int, nodes+1), firings: map[int]int{}, instances: map[int]Fault{},
		started: map[int]bool{}, first: map[Selector][]int{},
	}, nil
}

// Reached notifies the runner that a node has reached a probe. again is true if the same process
// has reached it before. If that triggers faults, Reached schedules their steps and returns true:
// the next step may now be due earlier.
func (r *Runner) Reached(at Duration, node int, probe string, again bool) (triggered bool) {
	if r.closed {
		return false
	}
	for i, f := range r.schedule {
		t := f.After
		_, busy := r.instances[i]
		if !t.waits() || at < f.At || at > f.At+t.Within || t.Probe != probe && (t.Probe != AnyProbe || again) || busy || r.firings[i] == f.firingsMax() {
			continue
		}
		if nodes, err := r.resolve(f.Target); err != nil || !slices.Contains(nodes, node) {
			continue
		}
		if t.FixedEnd {
			f.For += f.At + t.Within - at
		}
		f.At, f.Target, f.After = at+t.Delay, Node(node), Trigger{Probe: probe}
		r.instances[i] = f
		r.firings[i]++
		r.steps = append(r.steps, f.steps(i)...)
		triggered = true
	}
	if triggered {
		slices.SortStableFunc(r.steps, compareSteps)
	}
	return triggered
}

// fault returns the fault with the given schedule index or, for a triggered fault, its active
// instance.
func (r *Runner) fault(index int) Fault {
	if f, follows := r.instances[index]; follows {
		return f
	}
	return r.schedule[index]
}

// Active reports whether the fault with the given schedule index was applied and not yet undone.
func (r *Runner) Active(index int) bool {
	_, applied := r.hit[index]
	return applied
}

// Next returns when the next step is due; ok is false if none is left.
func (r *Runner) Next() (at Duration, ok bool) {
	if len(r.steps) == 0 {
		return 0, false
	}
	return r.steps[0].At, true
}

// Step executes the next step. Errors come from the target, and the run cannot continue after one.
func (r *Runner) Step() (Outcome, error) {
	step := r.steps[0]
	r.steps = r.steps[1:]
	if step.Undo {
		return r.undo(step)
	}
	return r.apply(step)
}

// Heal drops the remaining steps and undoes all active faults except permanent ones, in schedule
// order.
func (r *Runner) Heal(now Duration) ([]Outcome, error) {
	r.steps = nil
	defer func() { r.schedule = nil }() // no fault can be triggered any more
	var out []Outcome
	for i := range r.schedule {
		if _, applied := r.hit[i]; !applied || r.schedule[i].Stays {
			continue
		}
		o, err := r.undo(Step{At: now, Index: i, Undo: true})
		out = append(out, o)
		if err != nil {
			return out, err
		}
	}
	return out, nil
}

func (r *Runner) apply(step Step) (Outcome, error) {
	f := r.fault(step.Index)
	r.started[step.Index] = true
	if !f.Lasts() {
		delete(r.instances, step.Index)
	}
	out := Outcome{Step: step, Fault: f}
	r.rememberRoles()
	nodes, err := r.resolve(f.Target)
	if err != nil {
		return out, fmt.Errorf("fault %d, %s: %w", step.Index, f, err)
	}
	if nodes == nil {
		out.Note = "no node had the role " + string(f.Target)
		return out, nil
	}
	out.Nodes = nodes
	if err := r.target.Apply(Act{Index: step.Index, Fault: f, Nodes: nodes}); err != nil {
		return out, fmt.Errorf("fault %d, %s: %w", step.Index, f, err)
	}
	if f.Lasts() {
		r.hit[step.Index] = nodes
		r.hold(f.Kind, nodes, 1)
	}
	return out, nil
}

func (r *Runner) undo(step Step) (Outcome, error) {
	f := r.fault(step.Index)
	delete(r.instances, step.Index)
	out := Outcome{Step: step, Fault: f}
	nodes, applied := r.hit[step.Index]
	if !applied {
		out.Note = "was not applied"
		return out, nil
	}
	delete(r.hit, step.Index)
	r.hold(f.Kind, nodes, -1)
	out.Nodes = nodes
	if f.Kind.TakesProcess() {
		out.Nodes = slices.DeleteFunc(slices.Clone(nodes), func(n int) bool { return r.downCount[n] > 0 })
		if len(out.Nodes) < len(nodes) {
			out.Note = "another fault still keeps some of its nodes down"
		}
	}
	err := r.target.Undo(Act{Index: step.Index, Fault: f, Nodes: out.Nodes, Hit: nodes})
	if errors.Is(err, ErrNeverFired) {
		out.Note, err = err.Error(), nil
	}
	if err != nil {
		return out, fmt.Errorf("undoing fault %d, %s: %w", step.Index, f, err)
	}
	return out, nil
}

func (r *Runner) hold(k Kind, nodes []int, by int) {
	if !k.TakesProcess() {
		return
	}
	for _, n := range nodes {
		r.downCount[n] += by
	}
}

// rememberRoles resolves the selectors that refer to the first fault, unless they have their node.
func (r *Runner) rememberRoles() {
	for _, f := range r.schedule {
		if strings.HasPrefix(string(f.Target), firstPrefix) {
			r.first[f.Target], _ = r.resolve(f.Target) // Applying f reports the error.
		}
	}
}

// resolve returns the nodes that s selects, or nil if no node has the requested role.
func (r *Runner) resolve(s Selector) ([]int, error) {
	if nodes := r.first[s]; nodes != nil {
		return slices.Clone(nodes), nil
	}
	c, err := s.parse()
	if err != nil {
		return nil, err
	}
	one := func(node int, ok bool) ([]int, error) {
		if !ok {
			return nil, nil
		}
		if node < 1 || node > r.nodes {
			return nil, fmt.Errorf("%s resolved to node %d of %d", s, node, r.nodes)
		}
		return []int{node}, nil
	}
	switch {
	case c.controller:
		return one(r.target.Controller())
	case c.topic != "":
		return one(r.target.Leader(c.topic, c.partition))
	case c.all:
		ids := make([]int, r.nodes)
		for i := range ids {
			ids[i] = i + 1
		}
		return ids, nil
	}
	return c.nodes, nil
}
