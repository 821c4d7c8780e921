package controller

import (
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"strings"
	"sync"

	"github.com/hashicorp/raft"

	"odradek/broker/env"
	"odradek/broker/metadata"
)

// Detecting that this node's metadata log was restored from a backup.
//
// Raft assumes that a voter keeps the entries that it has acknowledged. One that has lost them can form
// a majority with another that missed them. That majority has outdated ISRs, and elects leaders that
// lack committed records. The data directory need not reveal this: a snapshot looks like a crash.
//
// So a node records the end of its log in the machine's env.RuntimeStore, which no restore changes. If
// the log is shorter at the next start, the node's replicas are not eligible leader replicas, and a
// voter helps to elect only a candidate that reaches the recorded end. Once all voters are running,
// the most up-to-date of their logs is enough.
//
// The record is lost in a reboot and in a new container, and is outdated if the node has run on another
// machine. So a voter whose directory is known to be a copy may have had any entries. It takes no part in
// the quorum until all voters are running, or the others have a leader without it. In any other directory
// without a record, a voter that did not stop cleanly is not eligible, as in Kafka, so that it does not
// confirm the log of one that crashed earlier. It still votes, because a quorum must survive a power loss.

// logEnd identifies the last entry of a metadata log. A greater value is more up to date in Raft's
// sense. It is empty if the end is unknown.
type logEnd string

func logEndAt(term, index uint64) logEnd { return logEnd(fmt.Sprintf("%016x %016x", term, index)) }

// storedLogEnd returns the end of a metadata log, which may be that of its latest snapshot. A store
// that can't be read counts as empty; Raft reports the error.
func storedLogEnd(log raft.LogStore, snapshots raft.SnapshotStore) logEnd {
	var last raft.Log
	if index, err := log.LastIndex(); err != nil || log.GetLog(index, &last) != nil {
		last = raft.Log{}
	}
	end := logEndAt(last.Term, last.Index)
	if list, err := snapshots.List(); err == nil && len(list) > 0 {
		end = max(end, logEndAt(list[0].Term, list[0].Index))
	}
	return end
}

// errOlderLog rejects a vote or a leader while this voter lacks entries that it had.
var errOlderLog = errors.New("a voter's metadata log was restored from a backup, and no leader may have an older log than it had")

// logEndRecord is the record of the log's end in the machine's env.RuntimeStore. Its key is the ID of
// the metadata directory, which every backup has. Its value is recorded, voters and lost, separated by
// commas.
type logEndRecord struct {
	disk env.Disk
	key  string

	mu sync.Mutex
	// end is that of the log. recorded differs from it only until the log has been checked, and while
	// it is shorter than before a restore.
	end, recorded logEnd
	// voters identifies the voters at the recorded end. A restored log may have others.
	voters string
	// suspect means that the log may have had entries after the recorded end. cleared is set once the
	// other voters have shown which entries exist.
	suspect, cleared bool
	// lost means that no voter has the entries that were recorded, so that the metadata has gone back.
	// It outlasts restarts, until forgetLoss.
	lost bool
	// currentVoters is Controller.votersSum, once Raft has started.
	currentVoters func() string
}

// openLogEndRecord reads the record. If there is none and none is expected, any log will do.
func openLogEndRecord(disk env.Disk, directory metadata.UUID, expected bool) *logEndRecord {
	r := &logEndRecord{disk: disk, key: metadata.FormatID(directory), currentVoters: func() string { return "" }}
	end, rest, _ := strings.Cut(env.RuntimeValue(disk, r.key), ",")
	voters, lost, _ := strings.Cut(rest, ",")
	r.recorded, r.voters, r.lost = logEnd(end), voters, strings.TrimSpace(lost) == "true"
	if end == "" && !expected {
		r.reset()
	}
	return r
}

// reset makes the record accept any log.
func (r *logEndRecord) reset() { _ = r.update(func() { r.recorded, r.lost = logEndAt(0, 0), false }) }

// update changes the record, and writes it. After an error, the next start finds no record.
func (r *logEndRecord) update(change func()) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	// The value never gets shorter, so a process that is killed while it writes leaves no old bytes.
	return env.SetRuntimeValue(r.disk, r.key, fmt.Sprintf("%s,%s,%5t", r.recorded, r.voters, r.lost))
}

// distrust makes the log suspect, unless the other voters have cleared it. It reports whether that is new.
func (r *logEndRecord) distrust() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.suspect
	r.suspect = !r.cleared
	return r.suspect && !was
}

// hasLoss reports whether the metadata has gone back, and no controller is known to have handled that.
func (r *logEndRecord) hasLoss() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lost
}

// forgetLoss is called when this node has committed its response to the loss, or has registered.
func (r *logEndRecord) forgetLoss() { _ = r.update(func() { r.lost = false }) }

// stored must be called before the node acknowledges the entries up to end.
func (r *logEndRecord) stored(end logEnd) {
	_ = r.update(func() {
		if r.recorded <= max(r.end, end) {
			r.recorded, r.voters = end, r.currentVoters()
		}
		r.end = end
	})
}

// currentEnd returns the end of the log.
func (r *logEndRecord) currentEnd() logEnd {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.end
}

// lacksEntries reports whether the log is, or may be, still shorter than before a restore.
func (r *logEndRecord) lacksEntries() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.suspect || r.recorded > r.end
}

// waitReason explains why the node helps to elect no leader while it lacks entries.
func (r *logEndRecord) waitReason() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.recorded > r.end {
		return restoredVoterWaits
	}
	return copiedVoterWaits
}

// checkCandidate returns an error if this node must not help to elect a candidate, or itself.
func (r *logEndRecord) checkCandidate(term, index uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.suspect || r.recorded > max(r.end, logEndAt(term, index)) {
		return errOlderLog
	}
	return nil
}

// checkCall returns an error if a Raft call comes from a candidate or leader that may lack the entries
// that this node has lost.
func (r *logEndRecord) checkCall(call *raft.RPC) error {
	switch req := call.Command.(type) {
	case *raft.RequestPreVoteRequest:
		return r.checkCandidate(req.LastLogTerm, req.LastLogIndex)
	case *raft.RequestVoteRequest:
		return r.checkCandidate(req.LastLogTerm, req.LastLogIndex)
	case *raft.AppendEntriesRequest:
		return r.checkCandidate(req.Term+1, 0) // the leader of that term or a later one has them
	case *raft.InstallSnapshotRequest:
		return r.checkCandidate(req.Term+1, 0)
	}
	return nil
}

// sharesQuorum reports whether this node is one of several voters.
func (c *Controller) sharesQuorum() bool { return c.voterRank("") >= 0 && len(c.otherVoters()) > 0 }

func (c *Controller) isOnlyVoter() bool { return c.voterRank("") >= 0 && len(c.otherVoters()) == 0 }

// votersSum returns a checksum of the voters in the local Raft configuration.
func (c *Controller) votersSum() string {
	var sum uint32
	for _, server := range c.raft.GetConfiguration().Configuration().Servers {
		if server.Suffrage == raft.Voter {
			sum += crc32.ChecksumIEEE([]byte(server.ID))
		}
	}
	return fmt.Sprintf("%08x", sum)
}

// checkLogEnd compares the end of the log with the record. It must be called before the node receives
// Raft's calls.
func (c *Controller) checkLogEnd(end logEnd) error {
	r := c.state.logEnd
	r.mu.Lock()
	recorded, votersChanged := r.recorded, r.voters != c.votersSum()
	r.mu.Unlock()
	restored := end < recorded && !c.startedEmpty
	mayVote := c.hasControllerRole() && len(c.otherVoters()) > 0
	suspect := mayVote && c.state.UnconfirmedCopy
	var err error
	switch {
	case restored && votersChanged && c.isOnlyVoter():
		return c.errNoLongerOnlyVoter()
	case restored:
		c.cfg.Logger.Warn("the metadata log is shorter than when the node last ran, as after a restore from a backup: its replicas are not eligible leader replicas")
		c.state.UnconfirmedCopy = true // in case the record is lost
		err = c.state.withdrawClaims()
	case c.state.copiedWhileRunning:
		c.cfg.Logger.Warn("the node did not stop cleanly, and its metadata directory was copied or moved since: its replicas are not eligible leader replicas")
	case recorded == "" && mayVote && c.state.claimsEarlierProcess():
		c.cfg.Logger.Warn("this controller did not stop cleanly, and the machine has no record of its metadata log's end: its replicas are not eligible leader replicas")
		err = c.state.withdrawClaims()
	}
	if err != nil {
		return err
	}
	restricts := restored && (c.sharesQuorum() || votersChanged && c.hasControllerRole())
	err = r.update(func() {
		if r.end, r.currentVoters = end, c.votersSum; !restricts {
			r.recorded, r.voters = end, c.votersSum()
		}
		r.suspect, r.lost = suspect, r.lost || restored && c.isOnlyVoter()
	})
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		c.cfg.Logger.Warn("recording the end of the metadata log failed: the next start can't tell a restore from a crash", "error", err)
	}
	return nil
}

// errNoLongerOnlyVoter stops a node that would elect itself, and so replace the quorum's metadata.
func (c *Controller) errNoLongerOnlyVoter() error {
	return fmt.Errorf("%w: the metadata log is from when this node was the only voter, but the quorum has had other voters since. If they have the "+
		"cluster's metadata, move %s and %s out of the data directory: the node then joins them as a new member. To return to the older metadata "+
		"instead, stop all nodes and run `odradek quorum recover --data %s`", ErrWrongDisk, path.Join(c.cfg.Dir, quorumDir), c.identity.name, c.cfg.Dir)
}

// isOutdatedOnlyVoter reports whether a peer leads although this node's log has no other voter. That
// reveals a restore without the record.
func (c *Controller) isOutdatedOnlyVoter(peer peerState) bool {
	return peer.leader == peer.address && peer.logEnd > c.state.logEnd.currentEnd() && c.BrokerEpoch() < 0 && c.isOnlyVoter()
}

// releaseLogEnd deletes the record after a clean stop of a cluster's only node. Any other node keeps it,
// because it may be restored before its next start.
func (c *Controller) releaseLogEnd() {
	if c.state.Clean && !c.state.logEnd.lacksEntries() && len(c.raft.GetConfiguration().Configuration().Servers) <= 1 {
		_ = env.SetRuntimeValue(c.cfg.Disk, c.state.logEnd.key, "") // a record that remains is still right
	}
}
