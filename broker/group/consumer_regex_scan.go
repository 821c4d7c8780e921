package group

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/metadata"
)

// matchStepsMax limits the matching that one heartbeat does while it holds its shard, which other
// users' groups share. A step is one instruction of an expression for one byte of a topic name.
const matchStepsMax = 2_000_000

// RegexScan matches the regular expressions of one consumer heartbeat against all topic names,
// without holding the shard. That can take long, because the client chooses both. The caller
// alternates between Heartbeat and Run until Pending is false. The zero value is ready to use.
type RegexScan struct {
	machine *Machine
	// pending lists the expressions to match against img, which includes the machine's changes up
	// to version.
	pending []string
	img     *metadata.Image
	version uint64
	results map[string]scanResult
}

type scanResult struct {
	*matcher
	version uint64
}

// Heartbeat handles ConsumerGroupHeartbeat, or has no effects if the request needs a scan first. A
// regular expression matches only topics for which authorized, if it is not nil, returns true.
func (s *RegexScan) Heartbeat(m *Machine, to coord.Caller, client Client, authorized func(topic string) bool, req *kmsg.ConsumerGroupHeartbeatRequest, now time.Time) coord.Effects {
	if s.machine != m { // the versions of a reloaded shard start over
		*s = RegexScan{machine: m}
	}
	if req.MemberEpoch >= epochJoin {
		s.plan(req)
	}
	if s.Pending() {
		s.img, s.version = m.cfg.Image(), m.changes.version
		return coord.Effects{}
	}
	e := m.consumerHeartbeat(to, client, authorized, s.results, req, now)
	m.checkConsumerResult(req, &e)
	return e
}

// plan finds the expressions that have no matcher, or whose matcher is too far behind.
func (s *RegexScan) plan(req *kmsg.ConsumerGroupHeartbeatRequest) {
	changes, steps := &s.machine.changes, 0
	canUpdate := func(m *matcher, version uint64) bool {
		names, complete := changes.since(version)
		if m == nil || !complete {
			return false
		}
		total := steps
		for name := range names {
			if total += m.size * len(name); total > matchStepsMax {
				return false
			}
		}
		steps = total
		return true
	}
	var cache regexCache
	need := func(expression string) {
		if canUpdate(cache.matchers[expression], cache.topicsVersion) {
			return
		}
		delete(cache.matchers, expression)
		if r := s.results[expression]; !canUpdate(r.matcher, r.version) {
			s.pending = append(s.pending, expression)
		}
	}
	if g := s.machine.groups[req.Group]; g != nil && g.consumer != nil {
		if cache = g.consumer.regexCache; cache.topicsVersion != changes.version {
			for expression := range g.consumer.regexUsers {
				need(expression)
			}
		}
	}
	if r := req.SubscribedTopicRegex; r != nil && *r != "" && !s.Pending() {
		need(*r)
	}
}

// Pending reports whether Run must be called, and then Heartbeat again.
func (s *RegexScan) Pending() bool { return len(s.pending) > 0 }

// Run matches the pending expressions. It does not use the machine, and fails only if ctx is done.
func (s *RegexScan) Run(ctx context.Context) error {
	if s.results == nil {
		s.results = map[string]scanResult{}
	}
	for _, expression := range s.pending {
		m := newMatcher(ctx, s.img, expression)
		if err := ctx.Err(); err != nil {
			return err
		}
		s.results[expression] = scanResult{m, s.version}
	}
	s.pending = nil
	return nil
}
