package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"odradek/broker/config"
	"odradek/broker/controller/decide"
	"odradek/broker/metadata"
)

// A machine that vanishes closes no connection, so only its silence shows that it is gone. The session
// timeout is long, because missing heartbeats have many other causes: a dead connection, a cut link, or
// a controller that runs late. A shorter silence suffices if new connections from a majority of the
// voters get no response either.

const (
	// shortLease is how long after a heartbeat a node with the mark metadata.ShortLease is certain not to
	// be fenced for its silence.
	shortLease = 3 * time.Second
	// silenceCheckTimeout leaves a witness the time for a complete probe.
	silenceCheckTimeout = 2 * probeTimeout
	// falseAlarmSessions is for how many session timeouts a process that was fenced early, and has
	// returned, gets its full session. A node that keeps pausing is then demoted, instead of repeatedly
	// leaving and joining the ISRs.
	falseAlarmSessions = 60
)

// hasDefaultSession reports whether the configuration leaves the timing of sessions to the broker.
func (c *Config) hasDefaultSession() bool {
	defaults := config.Defaults().Control
	return c.SessionTimeout == defaults.SessionTimeout && c.HeartbeatInterval == defaults.HeartbeatInterval &&
		c.Static["broker.session.timeout.ms"] == "" && c.Static["broker.heartbeat.interval.ms"] == ""
}

// watchesSilenceOf reports whether this node may act on another's silence before the usual timeouts.
func (c *Controller) watchesSilenceOf(broker *metadata.Broker) bool {
	return c.defaultSession && broker != nil && broker.ID != c.cfg.NodeID && broker.Is(metadata.ShortLease)
}

// hasVanished has all voters probe a node. It reports whether none reaches it, and at least two, which
// form a majority, get no response at all.
func (c *Controller) hasVanished(ctx context.Context, broker *metadata.Broker) bool {
	if !c.mayDemote() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, silenceCheckTimeout)
	defer cancel()
	started, image, voters := time.Now(), c.Current(), c.raft.Voters()
	results := make(chan probeResult, len(voters))
	for _, voter := range voters {
		go func() {
			switch witness := image.Brokers[nodeOf(image, voter.ID)]; {
			case witness == nil || witness.ID == broker.ID:
				results <- probeInconclusive
			case witness.ID == c.cfg.NodeID:
				results <- c.witness(broker.ID, broker.IncarnationID)
			default:
				results <- c.queryWitness(ctx, witness, broker)
			}
		}()
	}
	silent := 0
	for range voters {
		switch <-results {
		case probeAlive:
			return false
		case probeSilent:
			silent++
		}
	}
	ranLate := time.Since(started) > silenceCheckTimeout+probeTimeout
	return silent >= 2 && 2*silent > len(voters) && !ranLate
}

// silenceCheck is the state of the checks since a session's last heartbeat.
type silenceCheck struct {
	running, confirmed bool
	finishedAt         time.Time
}

// fenceVanished fences the nodes whose silence the voters have confirmed, and starts the checks that
// are due. It returns when the next one is, or the zero time.
func (a *active) fenceVanished(plan *decide.Plan, now time.Time) (next time.Time) {
	for _, id := range slices.Sorted(maps.Keys(a.sessions.nodes)) {
		broker := plan.Image().Brokers[id]
		if !a.c.watchesSilenceOf(broker) || broker.Fenced {
			continue
		}
		s := a.sessions.live(broker, now)
		if s.check.running || now.Sub(s.fencedEarlyAt) < falseAlarmSessions*a.sessions.timeout {
			continue
		}
		leaseLeft, confirmed := shortLease-a.sessions.silence(s, now), s.check.confirmed
		s.check.confirmed = false
		switch wait := max(leaseLeft, reprobeInterval-now.Sub(s.check.finishedAt)); {
		case confirmed && leaseLeft <= 0 && a.sessions.canReplace(plan.Image(), id, now):
			a.c.cfg.Logger.Warn("node fenced: it responds to no voter", "node", id)
			s.fencedEarlyAt = now
			a.guard(plan, func() { plan.Fence(id) })
		case wait > 0:
			next = earliest(next, now.Add(wait))
		default:
			s.check.running = true
			go func() {
				vanished := a.c.hasVanished(a.ctx, broker)
				// A heartbeat replaces the session, and so discards this result.
				a.post(func() { s.check = silenceCheck{confirmed: vanished, finishedAt: time.Now()} })
			}()
		}
	}
	return next
}

// canReplace reports whether other nodes can take over from a silent one, at little cost if it was only
// paused. They can't if most brokers are silent, if a slow fsync would delay the change, or if followers
// or clients might be unable to connect to new leaders. Nor may the node be the last in-sync replica among
// several, because an unclean election could follow.
func (s *sessions) canReplace(image *metadata.Image, node int32, now time.Time) bool {
	brokers, silent := 0, 0
	for id, known := range s.nodes {
		if image.Alive(id) && (id != node && known.health.SlowSync || len(known.health.Undialable) > 0) {
			return false
		}
		if image.Active(id) {
			brokers++
			if s.silence(known, now) > shortLease/2 {
				silent++
			}
		}
	}
	for topic := range image.AllTopics() {
		for _, p := range topic.Partitions {
			if p.Leader == node && len(p.ISR) == 1 && len(p.Replicas) > 1 {
				return false
			}
		}
	}
	return 2*silent <= brokers
}

// earliest returns the earlier of two times, where zero means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
