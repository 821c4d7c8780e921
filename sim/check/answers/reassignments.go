package answers

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/clock"
	"odradek/sim/requests"
)

// moves checks that a reassignment that the controller has accepted appears in its metadata.
// Another check verifies that it finishes.
type moves struct {
	*Answers
	last     map[partitionID]*requests.Exchange // the last request for each partition
	accepted []move
}

// move is a reassignment that a controller has accepted.
type move struct {
	partitionID
	by       *requests.Exchange
	process  int
	replicas []int32
}

// recordingMax is how long a controller may take to report an accepted reassignment.
const recordingMax = int64(1e9)

func newMoves(a *Answers) moves { return moves{Answers: a, last: map[partitionID]*requests.Exchange{}} }

func (m *moves) onRequest(e *requests.Exchange, req *kmsg.AlterPartitionAssignmentsRequest) {
	for _, topic := range req.Topics {
		for _, part := range topic.Partitions {
			if id, known := m.ids[topic.Topic]; known {
				m.last[partitionID{id, part.Partition}] = e
			}
		}
	}
	// The request may replace reassignments that were accepted earlier.
	m.accepted = slices.DeleteFunc(m.accepted, func(one move) bool { return m.last[one.partitionID] != one.by })
}

func (m *moves) onResponse(e *requests.Exchange, resp *kmsg.AlterPartitionAssignmentsResponse) {
	rejected := map[partitionID]bool{}
	for _, topic := range resp.Topics {
		for _, part := range topic.Partitions {
			rejected[partitionID{m.ids[topic.Topic], part.Partition}] = part.ErrorCode != 0
		}
	}
	for _, topic := range e.Kept.(*kmsg.AlterPartitionAssignmentsRequest).Topics {
		for _, part := range topic.Partitions {
			at := partitionID{m.ids[topic.Topic], part.Partition}
			if resp.ErrorCode == 0 && !rejected[at] && len(part.Replicas) > 0 && m.last[at] == e {
				m.accepted = append(m.accepted, move{at, e, m.processes[e.Server.Host], part.Replicas})
			}
		}
	}
}

// poll checks that each accepted reassignment appears in the metadata. It waits until the node that
// accepted the reassignment has sent a report at least recordingMax later.
func (m *moves) poll() {
	m.accepted = slices.DeleteFunc(m.accepted, func(one move) bool {
		node := one.by.Server.Host
		now := m.View.Heard(node)
		if now < clock.Time(one.by.Answered+recordingMax) {
			return false
		}
		replicas, since := m.View.Replicas(m.names[one.topic], one.index)
		if one.process == m.processes[node] && !m.mayLack(one.by, one.partitionID) && since < clock.Time(one.by.Sent) && !slices.Equal(replicas, slices.Sorted(slices.Values(one.replicas))) {
			m.violate("agreed-not-recorded", int64(now), "%s accepted at %v the reassignment of %s to %v, but the replicas have been %v since %v",
				node, sinceStart(one.by.Answered), m.String(one.partitionID), one.replicas, replicas, since.Sub(0))
		}
		return true
	})
}
