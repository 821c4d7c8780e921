package oracle

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// Run holds the facts about a complete run that decide which checks applied.
type Run struct {
	Plan    *chaos.Plan
	History *history.Table
	Faults  []chaos.Outcome
	// Responses marks the APIs to which a broker has responded.
	Responses map[kmsg.Key]bool
	// Exceptions counts the exceptions of the history checks.
	Exceptions map[verdict.Kind]map[string]int
	Reached    []string // probes
	Assertions []string // the kinds of an app's assertions
	Mixed      bool     // some nodes ran an earlier build
	// RealProcesses means that nothing inspected the brokers. Apart from the checks of the history and of
	// an app, only those then apply for which the runner has called [Ledger.Examined].
	RealProcesses bool
}

// A condition reports whether a check could have failed in a run.
type condition func(*Run) bool

func all(conditions ...condition) condition {
	return func(r *Run) bool { return !slices.ContainsFunc(conditions, func(c condition) bool { return !c(r) }) }
}

func struck(kinds ...chaos.Kind) condition {
	return func(r *Run) bool {
		return slices.ContainsFunc(r.Faults, func(o chaos.Outcome) bool { return len(o.Nodes) > 0 && slices.Contains(kinds, o.Fault.Kind) })
	}
}

func responded(keys ...kmsg.Key) condition {
	return func(r *Run) bool { return slices.ContainsFunc(keys, func(k kmsg.Key) bool { return r.Responses[k] }) }
}

func reached(probe string) condition {
	return func(r *Run) bool { return slices.Contains(r.Reached, probe) }
}

func asserted(kind string) condition {
	return func(r *Run) bool { return slices.Contains(r.Assertions, kind) }
}

func planned(holds func(*chaos.Plan) bool) condition {
	return func(r *Run) bool { return holds(r.Plan) }
}

func someTopic(holds func(*chaos.Plan, string) bool) condition {
	return func(r *Run) bool {
		return slices.ContainsFunc(r.Plan.Cluster.Topics, func(t chaos.Topic) bool { return holds(r.Plan, t.Name) })
	}
}

// acked requires an acknowledged send that matches.
func acked(matches func(history.SendOp) bool) condition {
	return func(r *Run) bool {
		return slices.ContainsFunc(r.History.Sends, func(s history.SendOp) bool { return s.Acknowledged() && matches(s) })
	}
}

func pipeline(guarantees ...chaos.Guarantee) condition {
	return func(r *Run) bool {
		return hasApp(r) && slices.ContainsFunc(r.Plan.App.Pipelines, func(p chaos.Pipeline) bool {
			return slices.ContainsFunc(p.Guarantees, func(g chaos.Guarantee) bool { return slices.Contains(guarantees, g) })
		})
	}
}

func everyRun(*Run) bool       { return true }
func heals(r *Run) bool        { return r.History.Header.Promises.Progress }
func replicated(r *Run) bool   { return r.Plan.Cluster.Nodes > 1 }
func severalDirs(r *Run) bool  { return len(r.Plan.AllLogDirs("")) > 1 }
func mixedBuilds(r *Run) bool  { return r.Mixed }
func changesACLs(r *Run) bool  { return len(r.Plan.Rights) > 0 }
func onlyValid(r *Run) bool    { return r.Plan.ValidRequests }
func migrates(r *Run) bool     { return r.Plan.Migration != nil }
func restores(r *Run) bool     { return r.Plan.Restore != nil }
func idles(r *Run) bool        { return len(r.Plan.Side.Idlers) > 0 }
func hasApp(r *Run) bool       { return r.Plan.App != nil }
func transacted(r *Run) bool   { return len(r.History.Txns) > 0 }
func hasOwners(r *Run) bool    { return len(r.History.Owns) > 0 }
func shared(r *Run) bool       { return len(r.History.Takes) > 0 }
func wrote(r *Run) bool        { return acked(func(history.SendOp) bool { return true })(r) }
func idempotent(r *Run) bool   { return acked(func(s history.SendOp) bool { return s.Idempotent })(r) }
func copied(r *Run) bool       { return acked(func(s history.SendOp) bool { return s.Copies >= 0 })(r) }
func tiered(r *Run) bool       { return someTopic((*chaos.Plan).Tiers)(r) }
func keepsOffsets(r *Run) bool { return !r.History.Header.Promises.MayForget(offsetsTopic) }
func committed(r *Run) bool    { return len(r.History.Commits) > 0 && keepsOffsets(r) }

func read(r *Run) bool {
	return slices.ContainsFunc(r.History.Reads, func(s history.ReadStep) bool { return len(s.Values) > 0 })
}

func lookedUpTime(r *Run) bool {
	return slices.ContainsFunc(r.History.Reads, func(s history.ReadStep) bool { return s.Since != 0 })
}

func syncs(r *Run) bool { return slices.ContainsFunc(r.Plan.Cluster.Topics, r.Plan.Durable) }

// hasOneLog reports whether a topic with records is neither compacted nor may lose any.
func hasOneLog(r *Run) bool {
	promises := r.History.Header.Promises
	return acked(func(s history.SendOp) bool {
		return !promises.MayForget(s.Asked.Topic) && !promises.Vanish(s.Asked.Topic).Compacted
	})(r)
}

// HasDefaultCheckpoints reports whether brokers store their high watermarks at the default interval.
func HasDefaultCheckpoints(plan *chaos.Plan) bool {
	return plan.Cluster.Config["replica.high.watermark.checkpoint.interval.ms"] == ""
}
