package simstore

import (
	"bufio"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/internal/tier/store"
)

// FaultsLine returns the input for [Server.FollowFaults] that replaces the active faults.
func FaultsLine(active chaos.InForce) (string, error) {
	line, err := json.Marshal(active)
	return string(line) + "\n", err
}

// FollowFaults applies each line of [FaultsLine] from input, until input ends.
func (s *Server) FollowFaults(input io.Reader) error {
	in := bufio.NewReader(input)
	for {
		var active chaos.InForce
		if err := readHeader(in, &active); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		s.setFaults(active)
	}
}

func (s *Server) setFaults(active chaos.InForce) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, act := range active {
		if act.Fault.Kind == chaos.StoreStaleList && !s.faults.Has(act.Index) {
			s.listings[act.Index] = s.list("")
		}
	}
	s.faults = active
}

// effects describes what the active faults do to one request.
type effects struct {
	delay     time.Duration // before anything else happens
	hang      bool          // it is neither executed nor answered
	status    int           // it is rejected with this status
	late      time.Duration // it fails, and is executed this much later
	lostReply bool          // it is executed, and then fails
	corrupt   bool          // the returned content is damaged
}

func (s *Server) chooseEffects(req request) (e effects) {
	s.mu.Lock()
	defer s.mu.Unlock()
	op := req.Op
	switch op {
	case opCopy:
		op = opPut
	case opPrefixes:
		op = opList
	}
	writes := op == opPut || op == opDelete
	for f := range s.faults.On(req.Node) {
		p := f.Params
		if p.Op != "" && p.Op != op || p.Share > 0 && s.random.Float64() >= p.Share {
			continue
		}
		switch {
		case f.Kind == chaos.StoreSlow:
			e.delay = max(e.delay, p.Delay.Sample(s.random.Float64(), s.random.Float64()))
		case f.Kind == chaos.StoreHang:
			e.hang = true
		case f.Kind == chaos.StoreError:
			e.status = p.Status
		case f.Kind == chaos.StoreLate && writes:
			e.late = p.Delay.Sample(s.random.Float64(), s.random.Float64())
		case f.Kind == chaos.StoreLostReply && writes:
			e.lostReply = true
		case f.Kind == chaos.StoreCorrupt:
			e.corrupt = true
		}
	}
	return e
}

// damage truncates content, or flips one of its bits in place.
func (s *Server) damage(content []byte) []byte {
	if len(content) == 0 {
		return content
	}
	at := s.random.IntN(len(content))
	if s.random.IntN(2) == 0 {
		return content[:at]
	}
	content[at] ^= 1 << s.random.IntN(8)
	return content
}

// listFor returns the result of a list request, which is stale if a fault applies to its node.
func (s *Server) listFor(req request) []store.Object {
	for _, act := range s.faults {
		if act.Fault.Kind == chaos.StoreStaleList && act.Hits(req.Node) {
			return slices.DeleteFunc(slices.Clone(s.listings[act.Index]), func(o store.Object) bool { return !strings.HasPrefix(o.Key, req.Key) })
		}
	}
	return s.list(req.Key)
}
