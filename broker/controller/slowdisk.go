package controller

import (
	"context"
	"path"

	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/env"
	"odradek/broker/protocol/health"
)

// diskProbeKey is the key of the internal request that makes the recipient probe the disk of its
// metadata log. Neither the request nor the response has a body.
const diskProbeKey int16 = -9

// diskProbesMax limits the threads that such requests can block on a hung disk.
const diskProbesMax = 8

// ProbeDisk writes one byte to a directory's lock file, whose content has no meaning, calls written,
// and syncs the file. It ignores errors, because they also show that the disk responds.
func ProbeDisk(disk env.Disk, dir string, written func()) {
	f, err := disk.Open(path.Join(dir, LockName), 0)
	if err != nil {
		written()
		return
	}
	_, _ = f.WriteAt([]byte{'\n'}, 0)
	written()
	_ = f.Sync()
	_ = f.Close()
}

// SetDiskSlow records whether the disk of the metadata log fails to sync in time. Call it periodically.
// It does not block.
//
// Such a node leaves the leadership of the quorum to the other voters, but only while enough of them
// prove that their disks are faster. A slow controller is better than an election that can't finish.
// Their own reports would not show that, because an idle node does not notice a slow disk.
func (c *Controller) SetDiskSlow(slow bool) {
	h := c.health
	h.mu.Lock()
	defer h.mu.Unlock()
	h.diskSlow = slow && c.Dispensable() && c.mayDemote()
	switch {
	case !h.diskSlow:
		c.setStalled(false)
	case !h.probing:
		h.probing = true
		go func() {
			replaceable := c.othersCanCommit()
			h.mu.Lock()
			defer h.mu.Unlock()
			h.probing = false
			c.setStalled(h.diskSlow && replaceable && !c.isClosing())
		}()
	}
}

func (c *Controller) setStalled(stalled bool) {
	if c.raft.SetStalled(stalled) {
		c.leaderChanged.Send()
	}
}

// othersCanCommit reports whether the other voters that respond and sync promptly are a majority.
func (c *Controller) othersCanCommit() bool {
	ctx, cancel := context.WithTimeout(context.Background(), health.Patience(c.cfg.SessionTimeout)/2)
	defer cancel()
	others, missing := c.raft.OtherVoters(), len(c.raft.Voters())/2+1
	usable := make(chan bool, len(others))
	for _, voter := range others {
		go func() {
			_, err := c.callOnce(ctx, raftnode.Dialable(voter.Address), diskProbeKey, nil)
			usable <- err == nil
		}()
	}
	for range others {
		if missing > 0 && <-usable {
			missing--
		}
	}
	return missing == 0
}

// handleDiskProbe does not respond while this node's own disk counts as slow, even if a new fsync would be
// fast. Otherwise all voters could leave the leadership to each other when a common slowdown ends.
func (c *Controller) handleDiskProbe(s *serverConn, f requestFrame) {
	inProgress := c.health.diskProbes.Add(1)
	defer c.health.diskProbes.Add(-1)
	c.health.mu.Lock()
	slow := c.health.diskSlow
	c.health.mu.Unlock()
	if slow || inProgress > diskProbesMax {
		s.close()
		return
	}
	ProbeDisk(c.cfg.Disk, c.cfg.Dir, func() {})
	s.send(&responseFrame{correlation: f.correlation})
}
