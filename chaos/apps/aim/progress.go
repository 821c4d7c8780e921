package aim

import (
	"cmp"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// A service holds what the requests of its instances have shown so far.
type service struct {
	name                string
	seen                map[traffic.EventKind]bool
	firstWork, lastWork time.Duration // when it fetched or produced records; 0 if it never did
	committer           *instance     // the instance that committed last

	partitions map[traffic.Partition]bool // all that it has ever been assigned
	owned      map[member][]traffic.Partition
	rebalanced time.Duration // when an assignment last changed
}

type member struct{ instance, group string }

type instance struct {
	chaos.Instance
	service  *service
	worked   time.Duration    // when it last fetched or produced records
	commits  [3]time.Duration // the latest first
	interval time.Duration    // between its commits when they were last regular, or 0
	joined   time.Duration    // when it last took part in a rebalance
	cutUntil time.Duration    // the end of its last aimed partition or pause
}

func newService(name string) *service {
	return &service{name: name, seen: map[traffic.EventKind]bool{}, partitions: map[traffic.Partition]bool{}, owned: map[member][]traffic.Partition{}}
}

// isTargetOf reports whether the service's requests can trigger a fault. One for a given instance
// follows the work of any service, because that instance may send no requests itself.
func (s *service) isTargetOf(f chaos.AimedFault) bool {
	return f.Service == "" || f.Service == s.name || f.Instance != 0
}

// eventFor returns the event of the service that shows the moment of a fault. The brokers must fail
// with an output in flight, and anything else before the program has processed its input.
func (s *service) eventFor(f chaos.AimedFault) traffic.EventKind {
	if f.Moment == chaos.WhileWorking && s.seen[traffic.Producing] && (f.Peer == chaos.PeerBrokers || !s.seen[traffic.Fetched]) {
		return traffic.Producing
	}
	if f.Moment == afterOutput && s.seen[traffic.Committing] && !s.seen[traffic.Fetched] { // a transaction takes effect with its commit
		return traffic.Committing
	}
	return moments[f.Moment].event
}

func (in *instance) record(e traffic.Event) {
	s := in.service
	s.seen[e.Kind] = true
	switch e.Kind {
	case traffic.Fetched, traffic.Producing:
		if in.worked, s.lastWork = e.At, e.At; s.firstWork == 0 {
			s.firstWork = e.At
		}
	case traffic.Committing:
		s.committer, in.commits = in, [3]time.Duration{e.At, in.commits[0], in.commits[1]}
		if last, previous := e.At-in.commits[1], in.commits[1]-in.commits[2]; in.commits[2] > 0 && (last-previous).Abs() < last/50 {
			in.interval = last
		}
	case traffic.Rebalancing:
		in.joined = e.At
	}
}

func (s *service) assign(a traffic.Assignment) {
	s.owned[member{a.Client, a.Group}], s.rebalanced = a.Partitions, a.At
	for _, p := range a.Partitions {
		s.partitions[p] = true
	}
}

// blocked reports whether a partition has no owner, as while a group waits for a killed member.
func (s *service) blocked() bool {
	var owned []traffic.Partition
	for _, partitions := range s.owned {
		owned = append(owned, partitions...)
	}
	slices.SortFunc(owned, traffic.Partition.Compare)
	return len(slices.Compact(owned)) < len(s.partitions)
}

// autoCommitInterval is Kafka's default, and a multiple of most other intervals that are in use.
const autoCommitInterval = 5 * time.Second

// nextCommit predicts the first automatic commit after a time.
func (in *instance) nextCommit(after time.Duration) time.Duration {
	interval := cmp.Or(in.interval, autoCommitInterval)
	return after + interval - (after-in.commits[0])%interval
}
