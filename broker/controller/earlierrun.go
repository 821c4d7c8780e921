package controller

import (
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"odradek/broker/metadata"
)

// Detecting that a voter's directory is from an earlier run of its node.
//
// Nothing on the machine reveals a snapshot that was rolled back before a reboot, or an old directory
// that is used again after a move. But another voter's log may have the registration of a process
// that this directory has never seen. Voters exchange these registrations in surveys, and a candidate
// surveys each voter before it asks for its vote. An outdated voter then waits like a copy (logend.go).

// voterRun identifies a voter, and its last registered process. epoch is 0 if there is none.
type voterRun struct {
	directory, incarnation metadata.UUID
	epoch                  int64
}

// loggedRuns finds the registrations in the log entries that have not been applied. After a start,
// Raft applies none until it has a leader.
type loggedRuns struct {
	log raft.LogStore

	mu     sync.Mutex
	next   uint64 // the first entry that has not been read
	latest map[metadata.UUID]voterRun
}

// update reads the entries after applied, and takes the earlier registrations from image. It skips
// entries that it can't read; Raft reports those. l.mu is held.
func (l *loggedRuns) update(image *metadata.Image, applied uint64) {
	l.next = max(l.next, applied+1)
	for _, broker := range image.Brokers {
		l.note(broker)
	}
	first, _ := l.log.FirstIndex()
	last, _ := l.log.LastIndex()
	for l.next = max(l.next, first); l.next <= last; l.next++ {
		var entry raft.Log
		if l.log.GetLog(l.next, &entry) != nil || entry.Type != raft.LogCommand {
			continue
		}
		batch, _ := metadata.DecodeBatch(entry.Data)
		for _, record := range batch.Records {
			if r, ok := record.(*metadata.BrokerRecord); ok {
				l.note(&r.Broker)
			}
		}
	}
}

func (l *loggedRuns) note(b *metadata.Broker) {
	if b.Epoch > l.latest[b.DirectoryID].epoch {
		l.latest[b.DirectoryID] = voterRun{b.DirectoryID, b.IncarnationID, b.Epoch}
	}
}

// voterRuns returns the voters in the local Raft configuration.
func (c *Controller) voterRuns() (voters []voterRun) {
	applied := c.applied.Load()
	l := &c.loggedRuns
	l.mu.Lock()
	defer l.mu.Unlock()
	l.update(c.Current(), applied)
	for _, server := range c.raft.GetConfiguration().Configuration().Servers {
		if server.Suffrage == raft.Voter {
			directory := directoryOf(string(server.ID))
			run := l.latest[directory]
			run.directory = directory
			voters = append(voters, run)
		}
	}
	return voters
}

// checkRun makes this voter wait for the others if a peer knows a later process of its directory.
func (c *Controller) checkRun(peer peerState) {
	outdated := slices.ContainsFunc(peer.voters, func(run voterRun) bool {
		return run.directory == c.identity.directoryID && run.epoch > c.lastEpoch && !slices.Contains(c.state.Recent, run.incarnation)
	})
	if outdated && c.BrokerEpoch() < 0 && len(c.otherVoters()) > 0 && c.state.logEnd.distrust() {
		c.cfg.Logger.Warn("the metadata directory is from an earlier run of this node, as after a restore from a backup", "knownTo", peer.address)
	}
}

// surveyVoter is called before this node asks a voter for its vote.
func (c *Controller) surveyVoter(address raft.ServerAddress) {
	c.survey(context.Background(), []string{dialable(address)})
}
