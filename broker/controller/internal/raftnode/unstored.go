package raftnode

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// errUnstoredChange fails the calls of a leader that waits in nodeLog.StoreLogs, or is stalled.
var errUnstoredChange = errors.New("the leader cannot write its log")

// StoreLogs implements raft.LogStore. It retries a leader's membership change until it is stored or
// the node stops. Raft can't step down meanwhile, so the transport stops calling the followers, and
// they elect another leader.
//
// Raft (v1.7.3, appendConfigurationEntry) adopts the change even if storing it has failed. A node
// could then elect itself as the only voter, while its log and all other nodes list two.
func (l nodeLog) StoreLogs(logs []*raft.Log) error {
	n, err := l.node, l.LogStore.StoreLogs(logs)
	if err == nil || logs[0].Type != raft.LogConfiguration || !n.started.Load() || n.State() != raft.Leader {
		return err
	}
	n.cfg.Logger.Error("storing a membership change failed: this node takes no part in the metadata quorum until it succeeds", "error", err)
	n.transport.muted.Store(true)
	for err != nil {
		select {
		case <-n.cfg.Closing:
			return err
		case <-time.After(storePause):
			err = l.LogStore.StoreLogs(logs)
		}
	}
	n.transport.muted.Store(false)
	return nil
}
