package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/aging"
	"odradek/broker/metadata"
)

// The epochs that open and close a share session.
const (
	shareEpochFirst int32 = 0
	shareEpochLast  int32 = -1
)

// sharePart identifies a partition of a share session.
type sharePart struct {
	topic metadata.UUID
	index int32
}

// shareMember identifies the owner of a share session.
type shareMember struct{ group, member string }

// shareSession holds the partitions that a share group member fetches from this node, so that
// requests need to list only changes. A client has one request in flight per session, and that
// request owns the session's state.
type shareSession struct {
	epoch int32 // the epoch expected in the next request
	parts []sharePart
	// partSet holds the elements of parts.
	partSet map[sharePart]bool
	used    time.Time
	// stop detaches the session from its connection. It is nil until the session is attached.
	stop func() bool
}

func (s *shareSession) detach() {
	if s.stop != nil {
		s.stop()
	}
}

// shareSessions holds this node's share sessions.
type shareSessions struct {
	max int

	mu  sync.Mutex
	all map[shareMember]*shareSession
}

// enter finds or creates the request's session, applies the request's changes, and returns the
// partitions to read. A request with shareEpochLast reads nothing and closes the session. A request
// with shareEpochFirst closes the member's previous session, if any.
//
// If a session was closed, ended lists its partitions, and the caller must release the member's
// acquisition locks on them. left is set if no member of the group has a session on this node any
// more.
func (s *shareSessions) enter(id shareMember, epoch int32, add, forget []sharePart, now time.Time) (parts, ended []sharePart, left bool, err *kerr.Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	session := s.all[id]
	switch {
	case epoch == shareEpochFirst:
		if session != nil {
			ended = session.parts
			session.detach()
			delete(s.all, id)
		}
		s.evict(now)
		if len(s.all) >= s.max {
			return nil, ended, false, kerr.ShareSessionLimitReached
		}
		if s.all == nil {
			s.all = map[shareMember]*shareSession{}
		}
		session = &shareSession{partSet: map[sharePart]bool{}}
		s.all[id] = session
	case session == nil:
		return nil, nil, false, kerr.ShareSessionNotFound
	case epoch == shareEpochLast:
		session.detach()
		delete(s.all, id)
		return nil, session.parts, !s.has(id.group), nil
	case epoch != session.epoch:
		return nil, nil, false, kerr.InvalidShareSessionEpoch
	}
	session.used = now
	session.epoch = max(epoch+1, 1) // wraps around to 1
	for _, part := range add {
		if !session.partSet[part] {
			session.partSet[part] = true
			session.parts = append(session.parts, part)
		}
	}
	for _, part := range forget {
		delete(session.partSet, part)
	}
	if len(session.partSet) < len(session.parts) {
		session.parts = slices.DeleteFunc(session.parts, func(part sharePart) bool { return !session.partSet[part] })
	}
	return slices.Clone(session.parts), ended, false, nil
}

// has reports whether any member of a group has a session. The caller must hold s.mu.
func (s *shareSessions) has(group string) bool {
	for other := range s.all {
		if other.group == group {
			return true
		}
	}
	return false
}

// ifNoSessions calls f if no member of a group has a session on this node. No session can be
// created while f runs.
func (s *shareSessions) ifNoSessions(group string, f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.has(group) {
		f()
	}
}

// attach ties a newly created session to its connection, whose context is ctx. When ctx is done,
// the session is closed and ended is called to release its records. The member is then either gone
// or will open a new session.
func (s *shareSessions) attach(ctx context.Context, id shareMember, ended func(parts []sharePart, left bool)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	session := s.all[id]
	if session == nil {
		return
	}
	session.stop = context.AfterFunc(ctx, func() {
		s.mu.Lock()
		current := s.all[id] == session
		if current {
			delete(s.all, id)
		}
		left := !s.has(id.group)
		s.mu.Unlock()
		if current {
			ended(session.parts, left)
		}
	})
}

// evict removes idle sessions.
func (s *shareSessions) evict(now time.Time) {
	for id, session := range s.all {
		if aging.ShareSessionIdleMax.ExceededBy(now.Sub(session.used)) {
			session.detach()
			delete(s.all, id)
		}
	}
}
