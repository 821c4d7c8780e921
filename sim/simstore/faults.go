package simstore

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"odradek/broker/tier/store"
	"odradek/chaos"
)

// instruction is a line of the input of [Server.FollowFaults]. It replaces the active faults, unless
// it has a destruction.
type instruction struct {
	Active      chaos.InForce
	Destruction *Destruction
}

func (i instruction) line() (string, error) {
	line, err := json.Marshal(i)
	return string(line) + "\n", err
}

// FaultsLine returns the input for [Server.FollowFaults] that replaces the active faults.
func FaultsLine(active chaos.InForce) (string, error) { return instruction{Active: active}.line() }

// Destruction is a fault that loses or damages stored objects.
type Destruction struct {
	Kind chaos.Kind
	// It affects the fraction Share of the objects below Prefixes, or all of them if Share is 0.
	Share    float64
	Prefixes []string
}

// DestructionLine returns the input for [Server.FollowFaults] that carries out d.
func DestructionLine(d Destruction) (string, error) { return instruction{Destruction: &d}.line() }

// FollowFaults applies each line of [FaultsLine] or [DestructionLine] from input, until input ends.
func (s *Server) FollowFaults(input io.Reader) error {
	in := bufio.NewReader(input)
	for {
		var next instruction
		if err := readHeader(in, &next); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if next.Destruction == nil {
			s.setFaults(next.Active)
		} else if err := s.destroy(*next.Destruction); err != nil {
			return err
		}
	}
}

func (s *Server) destroy(d Destruction) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx := context.Background()
	for _, object := range s.list("") {
		affected := d.Kind == chaos.StoreReplace && strings.Contains(object.Key, "/backups/") ||
			slices.ContainsFunc(d.Prefixes, func(prefix string) bool { return strings.HasPrefix(object.Key, prefix) })
		loses := d.Kind != chaos.StoreDamage
		if !affected || !loses && object.Size == 0 || d.Share > 0 && s.random.Float64() >= d.Share {
			continue
		}
		content, err := s.read(object.Key, 0, -1)
		if loses {
			err = errors.Join(err, s.objects.Delete(ctx, object.Key))
		} else {
			err = errors.Join(err, store.PutBytes(ctx, &s.objects, object.Key, s.damage(content)))
		}
		if err := errors.Join(err, writeChange(s.journal, Change{Key: object.Key, Deleted: loses, Destroyed: true})); err != nil {
			return err
		}
	}
	return nil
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
		case f.Kind == chaos.StoreRetain && op == opDelete && time.Since(s.storedAt[req.Key]) < p.Delay.Mean.D():
			e.status = statusForbidden
		case f.Kind == chaos.StoreThrottle && time.Since(s.acceptedAt[req.Node]) < p.Delay.Mean.D():
			e.status = statusSlowDown
		}
	}
	if e.status == 0 {
		s.acceptedAt[req.Node] = time.Now()
	}
	return e
}

// patience returns the deadline for the content of a node's request, or the zero time.
func (s *Server) patience(node int) (deadline time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for f := range s.faults.On(node) {
		if f.Kind == chaos.StoreImpatient {
			deadline = time.Now().Add(f.Params.Delay.Mean.D())
		}
	}
	return deadline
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
