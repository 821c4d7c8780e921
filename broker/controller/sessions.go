package controller

import (
	"time"

	"odradek/broker/controller/decide"
	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

// sessions tracks the liveness of all nodes on the active controller.
//
// A node registers once per process and receives a broker epoch. Each heartbeat with that epoch
// extends its session by the timeout. When the session of an unfenced node expires, the node is
// fenced and its partitions get new leaders. A process that has exited is usually fenced much
// sooner (see active.probe), and so is one whose machine has vanished (silence.go).
//
// Invariants:
//
//   - A session belongs to one broker epoch. A new registration starts a new session.
//   - A node measures the timeout from when it sent a heartbeat (see Controller.InSession). The
//     controller measures it from when it processed that heartbeat. So a session never expires on
//     the controller before it does on the node.
//   - A controller that may have a successor extends no session on a node (raftnode.Node.HasLease).
//   - Sessions are not persisted. A new active controller gives every node a full timeout, so a
//     controller election never expires a session.
//   - Only time in which the controller was listening counts, so its own pause expires no session
//     either (see listen).
//
// The type does no I/O and reads no clock: callers pass in the time.
type sessions struct {
	timeout time.Duration
	nodes   map[int32]*session
	// listenedAt is the time of the last call of listen.
	listenedAt time.Time
	// resumedAt is when the controller began to listen, or continued after most of a session.
	resumedAt time.Time
}

type session struct {
	epoch    int64
	deadline time.Time
	// conn is the connection on which the last heartbeat arrived. It is nil for the local node, and
	// before the first heartbeat.
	conn *serverConn
	// version is the metadata version that the node last reported, or -1.
	version int64
	// full means that the disk with the node's metadata log is full.
	full   bool
	health health.Report
	tails  decide.Tails // of health.Handover
	// contested means that another process with the same directory ID has tried to register since the
	// last heartbeat.
	contested bool
	// heardAt is the time of the last heartbeat. caughtUpAt is when the node last had the latest
	// metadata. Each is zero if the event has not occurred.
	heardAt, caughtUpAt time.Time
	// fencedEarlyAt is when this process was last fenced before its session had expired.
	fencedEarlyAt time.Time
	// poll is the result of the last poll of the voters since the last heartbeat, which finished at polledAt.
	poll     pollResult
	polledAt time.Time
	polling  bool
}

func newSessions(timeout time.Duration, image *metadata.Image, now time.Time) *sessions {
	s := &sessions{timeout: timeout, nodes: map[int32]*session{}, listenedAt: now, resumedAt: now}
	for id, broker := range image.Brokers {
		s.nodes[id] = &session{epoch: broker.Epoch, deadline: now.Add(timeout), version: -1}
	}
	return s
}

// listenBy returns when listen must be called next.
func (s *sessions) listenBy() time.Time { return s.listenedAt.Add(s.timeout / 4) }

// listen records that the controller is processing heartbeats. If the call is late, the controller was
// paused or blocked, and every session is extended by the delay. Restarting the timeouts instead would
// keep a controller that is often late from ever fencing a node.
func (s *sessions) listen(now time.Time) {
	if late := now.Sub(s.listenBy()); late > 0 {
		for _, known := range s.nodes {
			known.deadline = earliest(known.deadline.Add(late), now.Add(s.timeout))
		}
		if late > s.timeout/2 {
			s.resumedAt = now
			for _, known := range s.nodes {
				s.report(known, known.health, now)
			}
		}
	}
	s.listenedAt = now
}

// report stores a node's report. A node that gets no response for a session acknowledges alone again, so a
// handover is void if it may have been sent before the controller resumed. The node repeats it soon.
func (s *sessions) report(known *session, report health.Report, now time.Time) {
	if now.Sub(s.resumedAt) < health.ReviewInterval {
		report.Handover = nil
	}
	known.health, known.tails = report, decide.TailsOf(report.Handover)
}

// touch records a heartbeat and extends the node's session. version is the node's metadata version,
// and newest is the controller's. touch reports whether this is the first heartbeat to show that
// the node's metadata includes its own registration.
func (s *sessions) touch(id int32, epoch, version, newest int64, conn *serverConn, now time.Time) (caughtUp bool) {
	next := &session{epoch: epoch, deadline: now.Add(s.timeout), conn: conn, version: version, heardAt: now}
	caughtUp = version >= epoch
	if known := s.nodes[id]; known != nil {
		next.caughtUpAt = known.caughtUpAt
		caughtUp = caughtUp && (known.epoch != epoch || known.version < epoch)
		if known.epoch == epoch {
			next.fencedEarlyAt = known.fencedEarlyAt
		}
	}
	if version >= newest {
		next.caughtUpAt = now
	}
	s.nodes[id] = next
	return caughtUp
}

// responded restarts a session's timeout when the heartbeat response is sent. A slow commit may
// delay the response, and the node can't send another heartbeat until it has received it.
func (s *sessions) responded(id int32, epoch int64, now time.Time) {
	if known := s.nodes[id]; known != nil && known.epoch == epoch {
		known.deadline = now.Add(s.timeout)
	}
}

// renew restarts the timeout of every unfenced node.
func (s *sessions) renew(image *metadata.Image, now time.Time) {
	for id, known := range s.nodes {
		if image.Alive(id) {
			known.deadline, known.poll = now.Add(s.timeout), pollResult{}
		}
	}
}

// silence returns the time since a session was last extended.
func (s *sessions) silence(known *session, now time.Time) time.Duration {
	return s.timeout - known.deadline.Sub(now)
}

// snapshot returns a deep copy of the sessions, which another goroutine may read.
func (s *sessions) snapshot() map[int32]*session {
	nodes := make(map[int32]*session, len(s.nodes))
	for id, known := range s.nodes {
		nodes[id] = new(*known)
	}
	return nodes
}

// live returns the session of an unfenced node, and creates one if there is none for its epoch.
func (s *sessions) live(broker *metadata.Broker, now time.Time) *session {
	known := s.nodes[broker.ID]
	if known == nil || known.epoch != broker.Epoch {
		known = &session{epoch: broker.Epoch, deadline: now.Add(s.timeout), version: -1}
		s.nodes[broker.ID] = known
	}
	return known
}

// contest records that another process has tried to register with a node's directory ID.
func (s *sessions) contest(broker *metadata.Broker) {
	if known := s.nodes[broker.ID]; known != nil && known.epoch == broker.Epoch {
		known.contested = true
	}
}

// mayHaveRestarted reports whether a node's session is contested and has no heartbeat connection.
func (s *sessions) mayHaveRestarted(broker *metadata.Broker) bool {
	known := s.nodes[broker.ID]
	return known != nil && known.epoch == broker.Epoch && known.contested && known.conn == nil
}

// heardSince reports whether a node has sent a heartbeat after the given time.
func (s *sessions) heardSince(broker *metadata.Broker, since time.Time) bool {
	known := s.nodes[broker.ID]
	return known != nil && known.epoch == broker.Epoch && known.heardAt.After(since)
}

// expired returns the unfenced nodes whose session has expired, and the time of the next expiry, or
// zero if there is none.
func (s *sessions) expired(image *metadata.Image, now time.Time) (nodes []int32, next time.Time) {
	for id, broker := range image.Brokers {
		if broker.Fenced {
			continue
		}
		switch known := s.live(broker, now); {
		case !known.deadline.After(now):
			nodes = append(nodes, id)
		case next.IsZero() || known.deadline.Before(next):
			next = known.deadline
		}
	}
	return nodes, next
}

// disconnect removes a closed connection from the sessions whose last heartbeat arrived on it, and
// returns their nodes.
func (s *sessions) disconnect(conn *serverConn) (nodes []int32) {
	for id, known := range s.nodes {
		if known.conn == conn {
			known.conn = nil
			nodes = append(nodes, id)
		}
	}
	return nodes
}
