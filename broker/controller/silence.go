package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

// A machine that vanishes closes no connection, so only its silence shows that it is gone. The session
// timeout is long, because missing heartbeats have many other causes: a dead connection, a cut link, or
// a controller that runs late. A shorter silence suffices if new connections from a majority of the
// voters get no response either.

const (
	// shortLease is how long after a heartbeat a node with the mark metadata.ShortSession is certain not to
	// be fenced for its silence.
	shortLease = 3 * time.Second
	// pollTimeout leaves the time to connect to a witness, and for its probe.
	pollTimeout = 2 * witnessProbeTimeout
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
	return c.defaultSession && broker != nil && broker.ID != c.cfg.NodeID && broker.Is(metadata.ShortSession)
}

// mayFenceEarly reports whether a node's lease is shorter than its session.
func (a *active) mayFenceEarly(broker *metadata.Broker, s *session, now time.Time) bool {
	return a.c.watchesSilenceOf(broker) && !broker.Fenced && now.Sub(s.fencedEarlyAt) >= falseAlarmSessions*a.sessions.timeout
}

// pollResult is what the voters report about a node. The zero value is inconclusive.
type pollResult struct {
	// silent means that at least two voters, which form a majority, get no response at all.
	silent bool
	// reached means that witness, which is another voter, gets one.
	reached bool
	witness int32
}

// pollVoters has all voters probe a node, and returns as soon as the result is conclusive.
func (c *Controller) pollVoters(ctx context.Context, broker *metadata.Broker) pollResult {
	if !c.mayDemote() || c.raft.IsOnlyVoter() {
		return pollResult{}
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	type report struct {
		voter  int32
		result probeResult
	}
	started, image, voters := time.Now(), c.Image(), c.raft.Voters()
	reports := make(chan report, len(voters))
	for _, voter := range voters {
		go func() {
			switch witness := image.Brokers[nodeOf(image, voter.ID)]; {
			case witness == nil:
				reports <- report{}
			case witness.ID == c.cfg.NodeID:
				reports <- report{witness.ID, c.witness(broker.ID, broker.IncarnationID)}
			default:
				reports <- report{witness.ID, c.queryWitness(ctx, witness, broker)}
			}
		}()
	}
	silent, responds := 0, false
	for range voters {
		switch r := <-reports; {
		case r.result == probeAlive && r.voter != c.cfg.NodeID:
			return pollResult{reached: true, witness: r.voter}
		case r.result == probeAlive:
			responds = true
		case r.result == probeSilent:
			silent++
		}
		if !responds && silent >= 2 && health.Most(silent, len(voters)) {
			return pollResult{silent: time.Since(started) <= pollTimeout} // Otherwise this process was paused.
		}
	}
	return pollResult{}
}

// pollOverdue starts the polls of the nodes whose heartbeats are overdue. It returns when the next one is
// due, or the zero time.
func (a *active) pollOverdue(image *metadata.Image, now time.Time) (next time.Time) {
	for _, id := range slices.Sorted(maps.Keys(image.Brokers)) {
		broker := image.Brokers[id]
		if broker.Fenced || id == a.c.cfg.NodeID {
			continue
		}
		s, overdue := a.sessions.live(broker, now), a.sessions.timeout*2/3
		if a.mayFenceEarly(broker, s, now) {
			overdue = shortLease - probeTimeout
		}
		switch wait := max(overdue-a.sessions.silence(s, now), reprobeInterval-now.Sub(s.polledAt)); {
		case s.polling:
		case wait > 0:
			next = earliest(next, now.Add(wait))
		default:
			s.polling = true
			go func() {
				result := a.c.pollVoters(a.ctx, broker)
				// A heartbeat replaces the session, and so discards this result.
				a.post(func() { s.poll, s.polledAt, s.polling = result, time.Now(), false })
			}()
		}
	}
	return next
}

// earliest returns the earlier of two times, where zero means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
