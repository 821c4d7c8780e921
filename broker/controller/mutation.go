package controller

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"time"
)

// mutationKey is the request that charges a client's controller mutation quota (KIP-599) on the
// active controller.
//
//	request                               response
//	  force     uint8                       granted  uint32
//	  user      uint32 length, and bytes    wait     uint64 nanoseconds
//	  client id uint32 length, and bytes
//	  sizes     int32 each
const mutationKey int16 = -5

// Mutation describes the topic changes of one request, for the controller mutation quota.
type Mutation struct {
	User, ClientID string
	// Force means that the changes are charged but never rejected.
	Force bool
	// Sizes holds the number of partitions created or deleted per topic. A negative number refunds
	// the quota that was charged for a change which then did not happen.
	Sizes []int
}

func (m *Mutation) append(b []byte) []byte {
	force := byte(0)
	if m.Force {
		force = 1
	}
	b = append(b, force)
	for _, text := range []string{m.User, m.ClientID} {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(text))), text...)
	}
	for _, n := range m.Sizes {
		n = min(max(n, math.MinInt32), math.MaxInt32) // a refund is a sum of sizes
		b = binary.BigEndian.AppendUint32(b, uint32(int32(n)))
	}
	return b
}

func parseMutation(b []byte) (m Mutation, err error) {
	if len(b) == 0 {
		return m, fmt.Errorf("%w: empty mutation quota request", errFrame)
	}
	m.Force, b = b[0] != 0, b[1:]
	for _, text := range []*string{&m.User, &m.ClientID} {
		if len(b) < 4 || uint64(binary.BigEndian.Uint32(b)) > uint64(len(b)-4) {
			return m, fmt.Errorf("%w: truncated mutation quota request", errFrame)
		}
		n := binary.BigEndian.Uint32(b)
		*text, b = string(b[4:4+n]), b[4+n:]
	}
	if len(b)%4 != 0 {
		return m, fmt.Errorf("%w: the sizes in a mutation quota request take %d bytes, not a multiple of 4", errFrame, len(b))
	}
	for ; len(b) > 0; b = b[4:] {
		m.Sizes = append(m.Sizes, int(int32(binary.BigEndian.Uint32(b))))
	}
	return m, nil
}

// Mutate charges topic changes to a client's controller mutation quota, which the active controller
// tracks. It returns how many of the topics may be changed, and the client's throttle time. It
// fails if no active controller is reachable, or if the active controller runs a release without
// mutation quotas.
func (c *Controller) Mutate(ctx context.Context, m Mutation) (granted int, wait time.Duration, err error) {
	if c.active.Load() != nil {
		granted, wait = c.cfg.Mutate(m)
		return granted, wait, nil
	}
	address := c.raft.LeaderAddress()
	if address == "" {
		return 0, 0, errNotActive
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	p, err := c.peers.get(ctx, address)
	if err != nil {
		return 0, 0, err
	}
	f, err := p.call(ctx, mutationKey, 0, m.append(nil))
	switch {
	case err != nil:
		return 0, 0, err
	case f.status != statusOK:
		return 0, 0, errNotActive
	case len(f.body) != 4+8:
		return 0, 0, fmt.Errorf("%w: mutation quota response of %d bytes", errFrame, len(f.body))
	}
	granted = min(int(binary.BigEndian.Uint32(f.body)), len(m.Sizes))
	return granted, max(time.Duration(binary.BigEndian.Uint64(f.body[4:])), 0), nil
}

// handleMutation serves another node's mutationKey request.
func (c *Controller) handleMutation(s *serverConn, f requestFrame) error {
	m, err := parseMutation(f.body)
	if err != nil {
		return err
	}
	resp := &responseFrame{correlation: f.correlation}
	if c.active.Load() == nil {
		resp.status, resp.leader = statusNotController, c.raft.LeaderAddress()
	} else {
		granted, wait := c.cfg.Mutate(m)
		resp.body = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, uint32(granted)), uint64(wait))
	}
	s.send(resp)
	return nil
}
