package proc

import (
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/driver"
)

// drivenKinds lists the kinds of fault that can be injected through a driver. The first start of a
// node cannot be delayed, because the run waits for all nodes.
func drivenKinds(d *driver.Driver) []chaos.Kind {
	return slices.DeleteFunc(Kinds(false), func(k chaos.Kind) bool {
		return k == chaos.LateStart || k.OnDisk() && !d.Has(driver.Disk) && !freezes(k, d)
	})
}

// freezes reports whether a kind of fault is injected by freezing the node's file system.
func freezes(k chaos.Kind, d *driver.Driver) bool { return k == chaos.HungDisk && !d.Has(driver.Disk) }

// ForDriver adapts a generated plan to the faults and group types that a driver supports.
func ForDriver(plan chaos.Plan, d *driver.Driver) chaos.Plan {
	return plan.OnDriven(chaos.Foreign{
		Nodes: plan.Cluster.Nodes, SessionMin: sessionMinDefault,
		ConsumerGroups: d.Has(driver.ConsumerGroups), ShareGroups: d.Has(driver.ShareGroups), StreamsGroups: d.Has(driver.StreamsGroups),
	}, drivenKinds(d))
}

// CheckForDriver returns an error if a plan has a fault, a group or a step that a driver does not support.
func CheckForDriver(plan chaos.Plan, d *driver.Driver) error {
	for _, f := range plan.Schedule {
		if kinds := drivenKinds(d); !slices.Contains(kinds, f.Kind) || f.After != (chaos.Trigger{}) {
			return fmt.Errorf("the driver cannot inject the fault %q: it supports %v, without triggers", f, kinds)
		}
		if freezes(f.Kind, d) && slices.ContainsFunc(plan.Schedule, func(g chaos.Fault) bool {
			return g.Kind.TakesProcess() && g.At <= f.End() && f.At <= g.End()
		}) {
			return fmt.Errorf("the fault %q overlaps a crash or stop, but a process cannot exit while its file system is frozen", f)
		}
	}
	needs := map[string]bool{driver.ShareGroups: len(plan.Shares) > 0}
	for _, g := range plan.Groups {
		needs[g.Protocol+"-groups"] = true
	}
	for _, c := range plan.Copiers {
		needs[c.Protocol+"-groups"] = true
	}
	if a := plan.Activity; a != nil {
		for _, s := range a.Steps {
			needs[s.Protocol+"-groups"] = true
		}
		needs[driver.ShareGroups] = needs[driver.ShareGroups] || a.Has(chaos.ActShare)
		if slices.ContainsFunc([]chaos.Action{chaos.ActUndo, chaos.ActReplace, chaos.ActDrain, chaos.ActMaintain}, a.Has) && !d.Has(driver.UndoAndDrain) {
			return fmt.Errorf("the steps undo, replace and drain need %s, which the driver does not report; remove them from the activity", driver.UndoAndDrain)
		}
	}
	for _, feature := range []string{driver.ConsumerGroups, driver.ShareGroups, driver.StreamsGroups} {
		if needs[feature] && !d.Has(feature) {
			return fmt.Errorf("the plan needs %s, which the driver does not report", feature)
		}
	}
	return nil
}

// allowForRestarts extends the fault phase until every restarted node has had time to start. The
// checks of the heal phase assume that all nodes are running.
func allowForRestarts(plan *chaos.Plan, startup time.Duration) {
	for _, f := range plan.Schedule {
		if f.Kind.TakesProcess() && !f.Stays {
			plan.Phases.Faults = max(plan.Phases.Faults, f.End()+chaos.Duration(startup)-plan.Phases.Calm)
		}
	}
}
