package chaos

import (
	"errors"
	"slices"
)

// undoTopic is deleted and restored.
const undoTopic = "d0"

// checkUndo rejects plans in which a deleted topic may legitimately be gone before it is restored.
func (p *Plan) checkUndo() error {
	if !slices.ContainsFunc(p.Side.Renewers, func(r Renewer) bool { return r.RestoresAfter != 0 }) && !p.Activity.restores() {
		return nil
	}
	limitsUndo := func(config map[string]string) bool {
		return config["log.segment.delete.delay.ms"]+config["initial.metadata.version"] != ""
	}
	if limitsUndo(p.Cluster.Config) || slices.ContainsFunc(p.Cluster.Own, func(o OwnSettings) bool { return limitsUndo(o.Config) }) || len(p.Operations) > 0 || p.Cluster.Age != nil ||
		slices.ContainsFunc(p.Schedule, func(f Fault) bool { return f.Kind == FullDisk || f.Kind == ClockStep }) {
		return errors.New("side.renewers.restores_after and the steps undo and replace cannot be combined with full disks, clock steps, node operations, " +
			"cluster.age, log.segment.delete.delay.ms or initial.metadata.version")
	}
	return nil
}

// generateUndo adds a client that deletes and restores a topic to some plans.
func generateUndo(p *Plan) {
	r := Stream(p.Seed, "undo")
	// Few plans can have this client, so all of those do. Two thirds get the one that checks the order.
	appends := r.IntN(3) > 0
	if len(p.Cluster.Topics) == 0 || p.Activity != nil || p.Migration != nil || p.Restore != nil || !p.Promises().Progress {
		return
	}
	candidate := p.clone()
	renewer := Renewer{
		Topic: p.Cluster.similarTopic(undoTopic, between(r, 1, 3)), Lasts: millis(between(r, 1000, 6000)), RestoresAfter: millis(between(r, 50, 5000)),
		Replaces: r.IntN(2) == 0 || appends, Appends: appends,
	}
	candidate.Side.Renewers = append(candidate.Side.Renewers, renewer)
	p.adopt(candidate)
}
