package controller

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/google/uuid"

	"odradek/broker/config"
	"odradek/broker/controller/decide"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

// ErrWrongDisk means that a node was started on a directory that belongs to another node or
// cluster, or is incomplete.
var ErrWrongDisk = errors.New("controller: wrong data directory")

const (
	metaPropertiesName = "meta.properties"
	brokerStateName    = "broker.state"
	identityBytesMax   = 1 << 20
	// LockName is the file whose lock keeps a second process out of a data directory.
	LockName = ".lock"
)

// HasQuorumLog reports whether a directory holds a metadata log or snapshot. It also returns true
// if the node has discarded its metadata log in order to fetch it from the quorum again.
func HasQuorumLog(disk env.Disk, dir string) bool {
	for _, store := range []string{logDir, snapshotsDir} {
		if names, err := disk.List(path.Join(dir, quorumDir, store)); err == nil && len(names) > 0 {
			return true
		}
	}
	_, err := disk.Stat(path.Join(dir, quorumDir, rejoinName))
	return err == nil
}

// identity ties a directory to a node. It is stored in meta.properties, in Kafka's format
// (KIP-866), and created when the directory is first used. A node that loses its disk gets a new
// directory ID, and so is never mistaken for the member that it was before.
type identity struct {
	disk        env.Disk
	name        string
	nodeID      int32
	directoryID metadata.UUID
	fresh       bool // created by this process

	mu        sync.Mutex
	clusterID string // empty until the node has joined a cluster
	unsaved   bool   // the last save failed because the disk was full
	// short means that directory.id is written in Kafka's base64 form instead of the standard UUID
	// form. Release 0.1.0 can read only the standard form. So short is set only once the
	// cluster's metadata.MetadataVersion rules out a downgrade to that release.
	short bool
}

// openIdentity reads the identity, or creates one in a new directory. It returns ErrWrongDisk or a
// disk error.
func openIdentity(disk env.Disk, dir string, nodeID int32, clusterID string) (*identity, error) {
	id := &identity{disk: disk, name: path.Join(dir, metaPropertiesName), nodeID: nodeID}
	content, err := env.ReadFile(disk, id.name, identityBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		id.directoryID, id.fresh = uuid.New(), true
		for strings.HasPrefix(metadata.FormatID(id.directoryID), "-") {
			id.directoryID = uuid.New() // Kafka's tools would parse the ID as a flag
		}
		if err := id.restore(dir); err != nil {
			return nil, err
		}
		return id, id.save()
	}
	if err != nil {
		return nil, err
	}
	if err := id.parseOwn(content, nodeID); err != nil {
		return nil, err
	}
	if clusterID != "" && id.clusterID != "" && clusterID != id.clusterID {
		return nil, fmt.Errorf("%w: %s belongs to cluster %s, not %s", ErrWrongDisk, id.name, id.clusterID, clusterID)
	}
	return id, nil
}

// restore recovers the directory ID from broker.state if meta.properties is missing but the
// metadata log exists. The quorum identifies this node by its directory ID, and would not recognize
// it under a new ID. restore returns ErrWrongDisk if broker.state lacks the ID.
func (id *identity) restore(dir string) error {
	quorum := path.Join(dir, quorumDir)
	entries, err := id.disk.List(path.Join(quorum, logDir))
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil
	}
	if err != nil {
		return err
	}
	s := brokerState{}
	content, err := env.ReadFile(id.disk, path.Join(dir, brokerStateName), identityBytesMax)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err == nil && json.Unmarshal(content, &s) == nil && s.Directory == (metadata.UUID{}) && len(s.Directories) == 1 {
		s.Directory = s.Directories[0] // release 0.1.0 stored only the replica directories
	}
	if s.Directory == (metadata.UUID{}) {
		return fmt.Errorf("%w: %s is missing, without which the metadata quorum (log in %s) can't identify this node. Restore the file from a backup. "+
			"If other controllers have the cluster's metadata, delete %s as well: the node then joins them as a new member",
			ErrWrongDisk, id.name, quorum, quorum)
	}
	id.directoryID, id.fresh = s.Directory, false
	return nil
}

// DataDir is one of the node's data directories. It may also be the metadata directory.
type DataDir struct {
	Path string
	ID   metadata.UUID // generated on first use
	// Err is set if the directory is unusable, for example because its disk failed.
	Err      error
	identity *identity
}

// directoryIDs returns the IDs of dirs.
func directoryIDs(dirs []DataDir) []metadata.UUID {
	all := make([]metadata.UUID, len(dirs))
	for i, d := range dirs {
		all[i] = d.ID
	}
	return all
}

// checkCopies returns an error if two data directories have the same ID, which means that one is a
// copy of the other.
func checkCopies(dirs []DataDir) error {
	paths := map[metadata.UUID]string{}
	for _, d := range dirs {
		if d.Err != nil {
			continue
		}
		if other, taken := paths[d.ID]; taken && other != d.Path {
			return fmt.Errorf("%w: %s and %s have the same directory.id in their %s: one is a copy of the other. Leave one of them out of log.dirs",
				ErrWrongDisk, other, d.Path, metaPropertiesName)
		}
		paths[d.ID] = d.Path
	}
	return nil
}

// OpenDataDir reads or creates the meta.properties of a data directory. A failure is reported in
// DataDir.Err: ErrWrongDisk if the directory belongs to another node, or a disk error.
func OpenDataDir(disk env.Disk, nodeID int32, path string) DataDir {
	d := DataDir{Path: path}
	if d.Err = makeDirDurably(disk, path); d.Err == nil {
		d.identity, d.Err = openIdentity(disk, path, nodeID, "")
	}
	if d.Err == nil {
		d.ID = d.identity.directoryID
	}
	return d
}

// CheckOwner returns ErrWrongDisk if the meta.properties in one of dirs is invalid or belongs to
// another node. It writes nothing, and leaves disk errors to OpenDataDir and Open.
func CheckOwner(disk env.Disk, nodeID int32, dirs []string) error {
	for _, dir := range dirs {
		id := &identity{name: path.Join(dir, metaPropertiesName)}
		content, err := env.ReadFile(disk, id.name, identityBytesMax)
		if err != nil {
			continue
		}
		if err := id.parseOwn(content, nodeID); err != nil {
			return err
		}
	}
	return nil
}

// parseOwn parses a meta.properties that must belong to the given node.
func (id *identity) parseOwn(content []byte, nodeID int32) error {
	if err := id.parse(string(content)); err != nil {
		return err
	}
	if id.nodeID != nodeID {
		return fmt.Errorf("%w: %s belongs to node %d, but this is node %d", ErrWrongDisk, id.name, id.nodeID, nodeID)
	}
	return nil
}

func (id *identity) parse(content string) error {
	list, err := config.ParseProperties(content)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", ErrWrongDisk, id.name, err)
	}
	properties := map[string]string{}
	for _, p := range list {
		properties[p.Key] = strings.TrimSpace(p.Value)
	}
	if len(properties) == 0 {
		return fmt.Errorf("%w: %s is empty. Restore it from a backup, or delete it", ErrWrongDisk, id.name)
	}
	if properties["version"] != "1" {
		return fmt.Errorf("%w: %s has unsupported version %q, expected 1", ErrWrongDisk, id.name, properties["version"])
	}
	node, err := strconv.ParseInt(properties["node.id"], 10, 32)
	if err != nil {
		return fmt.Errorf("%w: %s: invalid node.id %q", ErrWrongDisk, id.name, properties["node.id"])
	}
	text := properties["directory.id"]
	directory, err := metadata.ParseID(text)
	if err != nil {
		return fmt.Errorf("%w: %s: invalid directory.id %q", ErrWrongDisk, id.name, text)
	}
	id.short = text == metadata.FormatID(directory)
	id.nodeID, id.clusterID, id.directoryID = int32(node), properties["cluster.id"], directory
	return nil
}

func (id *identity) save() error {
	directory := id.directoryID.String()
	if id.short {
		directory = metadata.FormatID(id.directoryID)
	}
	text := fmt.Sprintf("version=1\nnode.id=%d\ndirectory.id=%s\n", id.nodeID, directory)
	if id.clusterID != "" {
		text += "cluster.id=" + id.clusterID + "\n"
	}
	return env.WriteFileAtomic(id.disk, id.name, []byte(text))
}

// join stores the ID of the cluster that this directory belongs to in meta.properties. If short is
// set, it also rewrites directory.id in Kafka's base64 form. If the disk is full, join returns nil,
// and a later call completes the write. It returns ErrWrongDisk if the directory belongs to another
// cluster.
func (id *identity) join(clusterID string, short bool) error {
	id.mu.Lock()
	defer id.mu.Unlock()
	short = short || id.short
	if id.clusterID == clusterID && id.short == short && !id.unsaved {
		return nil
	}
	if id.clusterID != "" && id.clusterID != clusterID {
		return fmt.Errorf("%w: %s belongs to cluster %s, but the metadata quorum belongs to %s", ErrWrongDisk, id.name, id.clusterID, clusterID)
	}
	id.clusterID, id.short = clusterID, short
	err := id.save()
	if id.unsaved = env.Passes(err); id.unsaved {
		return nil
	}
	return err
}

// cluster returns the directory's cluster ID, or "" if it is not known yet.
func (id *identity) cluster() string {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.clusterID
}

// makeDirDurably creates a directory and its missing parents, and syncs them so that they survive a
// power failure.
func makeDirDurably(disk env.Disk, dir string) error {
	var parents []string
	for at := dir; ; at = path.Dir(at) {
		if _, err := disk.Stat(at); err == nil || at == path.Dir(at) {
			break
		}
		parents = append(parents, path.Dir(at))
	}
	if err := disk.MkdirAll(dir); err != nil {
		return err
	}
	for _, parent := range parents {
		if err := disk.SyncDir(parent); err != nil {
			return err
		}
	}
	// The directory may have been created by a process that crashed before syncing its parent.
	return env.SyncParent(disk, dir)
}

// brokerState is the content of broker.state, a JSON file. When a node starts, it uses the file to
// determine whether its partition logs may have lost data since the previous process. It reports
// the result to the controller when it registers.
type brokerState struct {
	disk env.Disk
	name string

	Version int `json:"version"` // always 1
	// BrokerEpoch is the last broker epoch that a process on this disk received, or -1.
	BrokerEpoch int64 `json:"broker_epoch"`
	// Incarnations lists the processes that have run on this disk since BrokerEpoch was received,
	// oldest first. The controller may have registered any of them, even if the process never
	// received the response.
	Incarnations []metadata.UUID `json:"incarnations"`
	// BootID is the machine's boot ID at the time of writing.
	BootID string `json:"boot_id"`
	// Clean means that the last process closed its logs.
	Clean bool `json:"clean"`
	// StoppedBy is the content of the files that the last clean stop wrote (see cleanStopName).
	// Earlier releases didn't write it.
	StoppedBy string `json:"stopped_by,omitempty"`
	// Unverified means that a process did not stop cleanly, and that a partition may still depend on
	// the logs that it left (see metadata.UnverifiedLogs). It outlasts clean restarts, which would
	// otherwise make a restored backup look complete.
	Unverified bool `json:"unverified,omitempty"`
	// GapsRecorded is the opposite of Controller.UnrecordedGaps. Earlier releases drop it.
	GapsRecorded bool `json:"gaps_recorded,omitempty"`
	// Directories lists the directories that held the node's replicas.
	Directories []metadata.UUID `json:"directories"`
	// Directory is the ID of the directory that holds this file. Release 0.1.0 didn't write it.
	Directory metadata.UUID `json:"directory,omitzero"`
	// Seen lists all data directories that the node has used. Release 0.1.0 didn't write it.
	Seen []seenDirectory `json:"seen_directories,omitempty"`

	// Restored is set from the declaration of a restore until the node has caught up with the
	// metadata (see restored.go). Release 0.4.0 also sets it for a directory that it takes for a copy.
	Restored bool `json:"unconfirmed_copy,omitempty"`
	// Listed means that the node was at one of its bootstrap addresses when it joined. It then asks
	// for voter status, also if it restarts before its promotion. Earlier releases drop it.
	Listed bool `json:"listed,omitempty"`

	// LastEpoch is the last broker epoch that a process on this disk received, or 0. Recent lists
	// the latest processes on this disk, including the current one. BrokerEpoch and Incarnations
	// are reset when the logs may have lost data, but these two fields never are. So they imply
	// nothing about the logs.
	LastEpoch int64           `json:"last_epoch,omitempty"`
	Recent    []metadata.UUID `json:"recent_incarnations,omitempty"`

	// intact means that the partition logs in the available directories have lost no data. This
	// process, or a later one, reports that to the controller when it registers.
	intact bool
	// dirMissing means that a previously used data directory is missing. This process then does not
	// claim intact logs when it registers. If it stops before it has registered, and the directory
	// is back at the next start, the next process may still claim that the logs are intact.
	dirMissing  bool
	wasClean    bool            // the previous process closed its logs
	incarnation metadata.UUID   // this process's incarnation
	available   []metadata.UUID // the directories that are usable now
	unsaved     bool            // the last save failed because the disk was full
}

// seenDirectory is a data directory that the node has used.
type seenDirectory struct {
	ID   metadata.UUID `json:"id"`
	Path string        `json:"path"` // last known path; may be empty
	// Mount is the last known MountID of its file system. Release 0.1.0 didn't write it (see
	// stillMounted).
	Mount string `json:"mount,omitempty"`
	// Away is set when the node starts without this directory. It is cleared when the node next
	// registers with the directory present.
	Away bool `json:"away,omitempty"`
	// HighWatermarks is its highWatermarksSum at the last clean stop. Earlier releases drop it.
	HighWatermarks string `json:"high_watermarks,omitempty"`
}

// recentMax limits the length of brokerState.Recent. The list is used to recognize delayed
// registration requests from earlier processes, and no request is delayed across this many
// restarts.
const recentMax = 16

// seenMax limits brokerState.Seen. It is many times the number of directories that a node has.
const seenMax = 64

// seen returns the entry of a directory in s.Seen, or nil.
func (s *brokerState) seen(id metadata.UUID) *seenDirectory {
	for i := range s.Seen {
		if s.Seen[i].ID == id {
			return &s.Seen[i]
		}
	}
	return nil
}

// updateSeen records which directories are present and which are missing.
func (s *brokerState) updateSeen(dirs []DataDir) {
	for _, id := range s.Directories {
		if s.seen(id) == nil {
			s.Seen = append(s.Seen, seenDirectory{ID: id})
		}
	}
	before := len(s.Seen) > 0
	for _, d := range dirs {
		if s.seen(d.ID) == nil {
			// A directory that is not new but is not listed must have been missing before: release
			// 0.1.0 dropped missing directories from this file.
			back := before && d.identity != nil && !d.identity.fresh
			s.Seen = append(s.Seen, seenDirectory{ID: d.ID, Away: back})
		}
		s.seen(d.ID).Path, s.seen(d.ID).Mount = d.Path, env.MountID(s.disk, d.Path)
		if d.identity != nil && d.identity.fresh && s.holdsLogs(d.Path) {
			// Only its meta.properties was deleted: this is the same directory under a new ID.
			s.Seen = slices.DeleteFunc(s.Seen, func(old seenDirectory) bool { return old.Path == d.Path && old.ID != d.ID })
		}
	}
	for i := range s.Seen {
		if !slices.Contains(s.available, s.Seen[i].ID) {
			s.Seen[i].Away = true
		}
	}
	if extra := len(s.Seen) - seenMax; extra > 0 {
		s.Seen = s.Seen[extra:]
	}
}

// replacementID stands in brokerState.Seen for a directory that took the place of this one.
var replacementID metadata.UUID

// noteReplacement records that the node has run on another directory instead of dir. That one is
// now missing, and may have the only logs of some partitions.
func (s *brokerState) noteReplacement(dir string) error {
	if slices.ContainsFunc(s.Seen, func(seen seenDirectory) bool { return seen.ID == replacementID }) {
		return nil
	}
	s.Seen = append(s.Seen, seenDirectory{ID: replacementID, Path: dir, Away: true})
	return s.save()
}

// stillMounted reports whether the file systems of all previously used directories in dirs have
// stayed mounted since the last process ran. If they have, even unsynced writes have survived.
//
// Release 0.1.0 recorded no mounts, and assumed that they had stayed. stillMounted assumes the
// same for a file written by that release, because a node that was killed just before its upgrade
// may have the only copy of a partition.
func (s *brokerState) stillMounted(disk env.Disk, dirs []DataDir) bool {
	for _, d := range dirs {
		if !slices.Contains(s.Directories, d.ID) || len(s.Seen) == 0 {
			continue
		}
		mount := env.MountID(disk, d.Path)
		if mount == "" || !slices.ContainsFunc(s.Seen, func(was seenDirectory) bool { return was.ID == d.ID && was.Mount == mount }) {
			return false
		}
	}
	return true
}

// holdsLogs reports whether a data directory contains partition logs.
func (s *brokerState) holdsLogs(dir string) bool {
	for range s.logsIn(dir) {
		return true
	}
	return false
}

// logsIn yields the names of the logs in a data directory, and none if it can't be listed.
func (s *brokerState) logsIn(dir string) iter.Seq[string] {
	return func(yield func(string) bool) {
		names, _ := s.disk.List(dir)
		for _, name := range names {
			if _, err := s.disk.Stat(path.Join(dir, name, "partition.metadata")); err == nil && !yield(name) {
				return
			}
		}
	}
}

// openBrokerState reads broker.state as the previous process left it. It then rewrites the file
// with the state that must apply if this process crashes. If the partition logs may have lost data
// since the previous process, it resets BrokerEpoch and Incarnations.
func openBrokerState(id *identity, incarnation metadata.UUID, dirs []DataDir) (*brokerState, error) {
	s := &brokerState{}
	disk, name := id.disk, path.Join(path.Dir(id.name), brokerStateName)
	content, err := env.ReadFile(disk, name, identityBytesMax)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	bootID := disk.BootID()
	readable := err == nil && json.Unmarshal(content, s) == nil && s.Version == 1
	unverified := err == nil && (!s.Clean || s.Unverified || s.Restored || s.hasOlderDir(disk, dirs))
	gapsRecorded := s.GapsRecorded || s.Clean || err != nil
	lastEpoch := max(s.LastEpoch, s.BrokerEpoch)
	if len(s.Recent) == 0 { // an earlier release wrote the file
		s.Recent = slices.Clone(s.Incarnations)
	}
	recent := append(s.Recent, incarnation)
	if !readable || !s.Clean && (bootID == "" || bootID != s.BootID || !s.stillMounted(disk, dirs)) {
		*s = brokerState{BrokerEpoch: -1, Directories: s.Directories, Seen: s.Seen, Restored: s.Restored, Listed: s.Listed}
	}
	s.LastEpoch, s.Recent = lastEpoch, recent[max(len(recent)-recentMax, 0):]
	s.intact = s.BrokerEpoch >= 0 || len(s.Incarnations) > 0
	if s.Restored {
		// The files are whole, but may be old. They must not confirm those of another restored node.
		s.BrokerEpoch, s.Incarnations = -1, nil
	}
	directories := directoryIDs(dirs)
	s.disk, s.name, s.incarnation, s.available = disk, name, incarnation, directories
	s.updateSeen(dirs)
	s.dirMissing = slices.ContainsFunc(s.Directories, func(id metadata.UUID) bool { return !slices.Contains(directories, id) })
	for _, id := range directories {
		if !slices.Contains(s.Directories, id) {
			s.Directories = append(s.Directories, id)
		}
	}
	s.wasClean, s.Unverified, s.GapsRecorded = s.Clean, unverified, gapsRecorded
	s.Version, s.Clean, s.BootID, s.Directory = 1, false, bootID, id.directoryID
	s.Incarnations = append(s.Incarnations, incarnation)
	if extra := len(s.Incarnations) - decide.MaxPreviousIncarnations; extra > 0 {
		s.Incarnations = s.Incarnations[extra:]
	}
	return s, s.save()
}

// save writes the state. If the disk is full, save returns nil and retrySave writes it later. The
// stale file is safe in the meantime, because it refers to an older registration. It can make the
// controller assume that intact logs have lost data, but never the reverse.
func (s *brokerState) save() error {
	content, err := json.Marshal(s)
	if err != nil {
		return err
	}
	err = env.WriteFileAtomic(s.disk, s.name, content)
	if s.unsaved = env.Passes(err); s.unsaved {
		return nil
	}
	return err
}

// retrySave repeats a save that failed because the disk was full.
func (s *brokerState) retrySave() error {
	if !s.unsaved {
		return nil
	}
	return s.save()
}

// claims returns the evidence with which this process shows the controller that its logs are
// intact: a broker epoch (-1 for none) and a list of incarnations. They identify earlier
// registrations, and the logs have lost no data since any of those.
func (s *brokerState) claims() (epoch int64, incarnations []metadata.UUID) {
	if s.dirMissing {
		return -1, []metadata.UUID{s.incarnation}
	}
	return s.BrokerEpoch, s.Incarnations
}

// registered stores the epoch that this process received, and the directories that it registered
// with.
func (s *brokerState) registered(epoch int64) error {
	s.BrokerEpoch, s.LastEpoch, s.Incarnations = epoch, epoch, []metadata.UUID{s.incarnation}
	s.Directories, s.dirMissing = s.available, false
	for i := range s.Seen {
		s.Seen[i].Away = !slices.Contains(s.available, s.Seen[i].ID)
	}
	return s.save()
}

// stoppedCleanly records a clean shutdown. If a directory is missing, the shutdown counts as clean
// only if the previous one was.
func (s *brokerState) stoppedCleanly() error {
	s.Clean = !s.dirMissing || s.wasClean
	return s.save()
}
