package controller

import (
	"errors"

	"odradek/broker/controller/raftstore"
)

// The keys of hashicorp/raft's StableStore (api.go and raft.go, v1.7.3). They are part of the
// on-disk format, so they are stable.
var (
	currentTermKey  = []byte("CurrentTerm")
	lastVoteTermKey = []byte("LastVoteTerm")
)

// bootstrapTerm is the term that raft.BootstrapCluster stores. No election takes place in it: the
// first candidate uses term 2.
const bootstrapTerm = 1

// errVoteMissing means that the node has a metadata log or snapshot but no stored Raft term. Raft
// always stores the term first, so the term was lost, and the node's last vote with it. If the node
// voted again in a term in which it has already voted, two leaders could be elected.
var errVoteMissing = errors.New("its file \"stable\", which holds the term and the vote, is missing or damaged")

// checkStores reports whether the quorum's stores hold metadata, and rolls back an interrupted
// bootstrap.
//
// raft.BootstrapCluster stores the bootstrap term and then the first log entry. A crash between the
// two leaves a term without a log. Raft then assumes that the node belongs to an existing cluster
// and refuses to bootstrap, but no leader will ever send it a log.
//
// Resetting the bootstrap term is safe, because no vote is requested and no entry is acknowledged
// in that term. A later term or a vote is kept, because other nodes rely on it.
func checkStores(log *raftstore.Log, stable *raftstore.Stable, snapshots *raftstore.Snapshots) (bool, error) {
	last, err := log.LastIndex()
	if err != nil {
		return false, err
	}
	complete, err := snapshots.List()
	if err != nil {
		return false, err
	}
	term, err := stable.GetUint64(currentTermKey)
	if err != nil {
		return false, err
	}
	hasMetadata := last > 0 || len(complete) > 0
	switch {
	case hasMetadata && term == 0:
		return false, errVoteMissing
	case hasMetadata || term != bootstrapTerm:
		return hasMetadata, nil
	}
	voted, err := stable.GetUint64(lastVoteTermKey)
	if err != nil || voted != 0 {
		return false, err
	}
	return false, stable.SetUint64(currentTermKey, 0)
}
