package brokertest

import (
	"strings"
	"time"

	"odradek/broker/env/memenv"
)

// SlowDisk delays each of the node's reads, writes and syncs by delay. A delay of 0 restores normal
// speed. In a synctest bubble, send one request at a time: logs hold a sync.Mutex during disk
// operations, and waiting for one stops the bubble's clock.
func (n *Node) SlowDisk(delay time.Duration) {
	n.setHook(func(op memenv.Op) error {
		switch op.Kind {
		case memenv.OpRead, memenv.OpWrite, memenv.OpSync:
			time.Sleep(delay)
		}
		return nil
	}, delay > 0)
}

// quorumDir holds the metadata quorum's files, below dataDir.
const quorumDir = dataDir + "/__cluster_metadata/"

// FailDisk makes all reads, writes and syncs of the node's partitions fail with err, until it is
// called with nil. The broker reacts as in production: it exits, so that other nodes take over. Err
// returns the reason, and Start restarts it. The files of the metadata quorum keep working, as if
// they were on another disk.
func (n *Node) FailDisk(err error) {
	n.mu.Lock()
	n.diskFailed = n.diskFailed || err != nil
	n.mu.Unlock()
	n.setHook(func(op memenv.Op) error {
		switch op.Kind {
		case memenv.OpRead, memenv.OpWrite, memenv.OpSync, memenv.OpTruncate:
			if !strings.HasPrefix(op.Name, quorumDir) {
				return err
			}
		}
		return nil
	}, err != nil)
}

func (n *Node) setHook(hook memenv.Hook, set bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hook = nil
	if set {
		n.hook = hook
	}
	n.disk.SetHook(n.hook)
}

// FillDisk fills the node's disk, as another program could, or frees it again if full is false. It
// also applies to processes that are started later.
func (n *Node) FillDisk(full bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.disk.SetCapacity(0)
	if full {
		n.disk.SetCapacity(max(n.disk.Used(), 1))
	}
}
