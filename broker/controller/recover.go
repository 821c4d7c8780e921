package controller

import (
	"cmp"
	crand "crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/controller/decide"
	"odradek/broker/controller/internal/datadir"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/controller/raftstore"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

const (
	// recoveryIndexGap is how many Raft log indexes a quorum recovery skips. The index of the
	// recovered snapshot then exceeds the end of every other member's log, so Raft replaces those
	// logs completely.
	recoveryIndexGap = 1 << 24
	// recoveryProducerIDGap is the minimum number of producer IDs that a quorum recovery skips. The
	// surviving node's log may lack the most recent allocations of producer ID blocks.
	recoveryProducerIDGap = 1000 * decide.ProducerIDBlock
)

// Recovery rebuilds a metadata quorum that has lost its majority from the log of one node, which
// may be a non-voting broker. That node becomes the only voter. The configured voters become voters
// again when they register, like any voter that lost its disk.
type Recovery struct {
	NodeID int32
	// Image is the metadata that the node has, including entries that may not have been committed.
	Image *metadata.Image
	// Index and Term identify the last entry of the node's metadata log. If several nodes have
	// survived, compare Term first and then Index to find the node with the newest metadata.
	Index, Term uint64
	// Appended is when the leader appended the last entry, or zero if there is only a snapshot.
	Appended time.Time
	// Damage is set if the log can't be read to its end. The fields above then describe the log up
	// to the damaged entry.
	Damage error
	// LostVoters lists the other voters, which the recovery removes. NodeID is -1 for one that
	// never registered.
	LostVoters []QuorumMember

	disk      env.Disk
	dir       string
	directory metadata.UUID
	members   raft.Configuration
}

// PlanRecovery reads the metadata log in a node's metadata directory, without changing it. The node
// must remain stopped until Execute has returned. It returns ErrWrongDisk, raftstore.ErrCorrupt, or
// a disk error.
func PlanRecovery(disk env.Disk, dir string) (*Recovery, error) {
	id, err := datadir.ReadIdentity(disk, dir)
	if err == nil {
		_, err = checkNotReplaced(disk, dir)
	}
	if err != nil {
		return nil, err
	}
	log, damage := readLog(disk, path.Join(dir, quorumDir))
	if damage != nil && (!errors.Is(damage, raftstore.ErrCorrupt) || log.image.ClusterID == "") {
		return nil, damage
	}
	r := &Recovery{
		NodeID: id.NodeID, Image: log.image, Index: log.index, Term: log.term, Appended: log.appended, Damage: damage,
		disk: disk, dir: path.Join(dir, quorumDir), directory: id.DirectoryID, members: log.members,
	}
	if r.Image.ClusterID == "" {
		return nil, fmt.Errorf("%w: %s has no metadata. Use the node's metadata.log.dir, or the directory of its log.dirs that has %s, "+
			"on a node that kept its disk", ErrWrongDisk, dir, quorumDir)
	}
	for _, s := range r.members.Servers {
		if s.Suffrage == raft.Voter && s.ID != raftnode.ServerID(r.directory) {
			r.LostVoters = append(r.LostVoters, QuorumMember{
				NodeID: nodeOf(r.Image, s.ID), DirectoryID: string(s.ID), Address: raftnode.Dialable(s.Address), Voter: true, MetadataVersion: -1,
			})
		}
	}
	slices.SortFunc(r.LostVoters, func(a, b QuorumMember) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return r, nil
}

// Execute replaces the node's metadata log with a snapshot in which the node is the only voter. If
// Execute is interrupted, the recovery can be planned and executed again.
func (r *Recovery) Execute() error {
	image, err := r.recoveredImage()
	if err != nil {
		return err
	}
	if r.Damage != nil {
		if err := copyStores(r.disk, path.Dir(r.dir)); err != nil {
			return err
		}
	}
	term, err := r.startGeneration()
	if err != nil {
		return err
	}
	// If the node stopped because it had metadata that the quorum lacked, its next start would
	// reset its log. Cancel that reset, and the rejection of an earlier recovery.
	for _, name := range []string{rejoinName, rejectedName} {
		if err := r.disk.Remove(path.Join(r.dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return r.replaceLog(image, r.recoveredMembers(), term, r.Index+recoveryIndexGap)
}

// replaceLog replaces the node's metadata log with a snapshot.
func (r *Recovery) replaceLog(image *metadata.Image, members raft.Configuration, term, index uint64) error {
	snapshots, err := raftstore.OpenSnapshots(r.disk, path.Join(r.dir, snapshotsDir))
	if err != nil {
		return err
	}
	sink, err := snapshots.Create(raft.SnapshotVersionMax, index, term, members, index, nil)
	if err != nil {
		return err
	}
	if err := (&imageSnapshot{image}).Persist(sink); err != nil {
		return err
	}
	return r.removeLog()
}

func (r *Recovery) removeLog() error {
	return errors.Join(env.RemoveAll(r.disk, path.Join(r.dir, logDir)), r.disk.SyncDir(r.dir))
}

// startGeneration stores and returns the Raft term in which the recovered quorum starts. It is the
// first term of a new generation (see generation.go).
func (r *Recovery) startGeneration() (uint64, error) {
	stable, err := raftstore.OpenStable(r.disk, path.Join(r.dir, stableName))
	if err != nil {
		return 0, err
	}
	term, err := stable.GetUint64(currentTermKey)
	if err == nil {
		term = (generation(max(term, r.Term)) + 1) << generationBits
		err = stable.SetUint64(currentTermKey, term)
	}
	return term, errors.Join(err, stable.Close())
}

// recoveredImage returns the metadata with which the quorum continues.
//
// The lost voters are unregistered, so that no partition leader election waits for them. All ISRs
// are cleared, because the surviving node may have missed ISR changes. Leaders are then elected by
// comparing the logs of the remaining replicas.
func (r *Recovery) recoveredImage() (*metadata.Image, error) {
	var seed [32]byte
	crand.Read(seed[:])
	noReports := func(int32, metadata.UUID, int32) *decide.ReplicaLog { return nil }
	plan := decide.NewPlan(r.Image, decide.Settings{Logs: noReports}, rand.New(rand.NewChaCha8(seed)))
	err := plan.Guard(func() {
		plan.StartBranch()
		for _, voter := range r.LostVoters {
			plan.Abandon(voter.NodeID)
		}
		plan.DistrustISRs()
		plan.RaiseTo(decide.Floor{ProducerID: max(r.Image.NextProducerID+recoveryProducerIDGap, producerIDsByClock(time.Now()))})
	})
	if err != nil {
		return nil, err
	}
	image, _, err := r.Image.Apply(plan.Batch())
	return image, err
}

// recoveredMembers returns the new Raft configuration: this node as the only voter, plus the
// existing non-voters.
func (r *Recovery) recoveredMembers() raft.Configuration {
	// If the log has no address for this node, use a placeholder. The node's registration sets the
	// real address.
	id := raftnode.ServerID(r.directory)
	self := raft.Server{Suffrage: raft.Voter, ID: id, Address: raftnode.Alias(id, "")}
	var others []raft.Server
	for _, s := range r.members.Servers {
		if s.ID == id {
			self.Address = s.Address
		} else if s.Suffrage != raft.Voter {
			others = append(others, s)
		}
	}
	return raft.Configuration{Servers: append([]raft.Server{self}, others...)}
}
