package controller

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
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

// ErrWrongDisk says that a node was started on a disk that is another node's, another cluster's, or not whole.
var ErrWrongDisk = errors.New("controller: wrong data directory")

const (
	metaPropertiesName = "meta.properties"
	brokerStateName    = "broker.state"
	identityBytesMax   = 1 << 20
	// LockName is the file whose lock keeps a second process out of a data directory.
	LockName = ".lock"
)

// HasQuorumLog reports whether a directory has a log or a snapshot of the metadata quorum, or is that of a node that fetches them again.
func HasQuorumLog(disk env.Disk, dir string) bool {
	for _, store := range []string{logDir, snapshotsDir} {
		if names, err := disk.List(path.Join(dir, quorumDir, store)); err == nil && len(names) > 0 {
			return true
		}
	}
	_, err := disk.Stat(path.Join(dir, quorumDir, rejoinName))
	return err == nil
}

// identity is what makes a disk this node's: meta.properties, in Kafka's format (KIP-866). It is made when the disk is first
// used; a node whose disk is lost gets another directory id, and is then no longer taken for its old self.
type identity struct {
	disk        env.Disk
	name        string
	nodeID      int32
	directoryID metadata.UUID
	fresh       bool // it was made by this process

	mu        sync.Mutex
	clusterID string // empty until the node has heard of its cluster
	unsaved   bool   // for want of room
	// short says that directory.id is written as Kafka does. The first release can read only the standard form of a UUID, so this begins when no node
	// can go back to it (metadata.MetadataVersion).
	short bool
}

// openIdentity reads the identity, or makes one on an empty disk. Errors: ErrWrongDisk and the disk's.
func openIdentity(disk env.Disk, dir string, nodeID int32, clusterID string) (*identity, error) {
	id := &identity{disk: disk, name: path.Join(dir, metaPropertiesName), nodeID: nodeID}
	content, err := env.ReadFile(disk, id.name, identityBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		id.directoryID, id.fresh = uuid.New(), true
		for strings.HasPrefix(metadata.FormatID(id.directoryID), "-") {
			id.directoryID = uuid.New() // Kafka's tools would take it for an option
		}
		if err := id.restore(dir); err != nil {
			return nil, err
		}
		return id, id.save()
	}
	if err != nil {
		return nil, err
	}
	if err := id.parse(string(content)); err != nil {
		return nil, err
	}
	if id.nodeID != nodeID {
		return nil, fmt.Errorf("%w: %s belongs to node %d, and this is node %d", ErrWrongDisk, id.name, id.nodeID, nodeID)
	}
	if clusterID != "" && id.clusterID != "" && clusterID != id.clusterID {
		return nil, fmt.Errorf("%w: %s belongs to cluster %s, not %s", ErrWrongDisk, id.name, id.clusterID, clusterID)
	}
	return id, nil
}

// restore finds out which directory this was when meta.properties is missing and the quorum's log is there: the quorum knows this node by
// its directory id, and would never hear a new one. broker.state, beside it, has the id. Errors: ErrWrongDisk when it doesn't, and the disk's.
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
		s.Directory = s.Directories[0] // the first release named only those of replicas
	}
	if s.Directory == (metadata.UUID{}) {
		return fmt.Errorf("%w: %s is missing, without which the metadata quorum (log in %s) can't identify this node. Restore the file from a backup. "+
			"If other controllers have the cluster's metadata, delete %s as well: the node then joins them as a new one",
			ErrWrongDisk, id.name, quorum, quorum)
	}
	id.directoryID, id.fresh = s.Directory, false
	return nil
}

// DataDir is a data directory of the node, beside that of the quorum or the same.
type DataDir struct {
	Path string
	ID   metadata.UUID // drawn when it was first used
	// Err says why the directory can't be used: its disk failed.
	Err      error
	identity *identity
}

// ids are those of the directories.
func ids(dirs []DataDir) []metadata.UUID {
	all := make([]metadata.UUID, len(dirs))
	for i, d := range dirs {
		all[i] = d.ID
	}
	return all
}

// checkCopies finds two data directories with the same id: one is a copy of the other.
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

// OpenDataDir reads or makes the identity of a data directory (meta.properties). What goes wrong is told in it: ErrWrongDisk, for a
// directory that is another node's, and the disk's errors.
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

func (id *identity) parse(content string) error {
	list, err := config.ParseProperties(content)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", ErrWrongDisk, id.name, err)
	}
	properties := map[string]string{}
	for _, p := range list {
		properties[p.Key] = strings.TrimSpace(p.Value)
	}
	if properties["version"] != "1" {
		return fmt.Errorf("%w: %s has version %q, known is 1", ErrWrongDisk, id.name, properties["version"])
	}
	node, err := strconv.ParseInt(properties["node.id"], 10, 32)
	if err != nil {
		return fmt.Errorf("%w: %s: node.id %q", ErrWrongDisk, id.name, properties["node.id"])
	}
	text := properties["directory.id"]
	directory, err := metadata.ParseID(text)
	if err != nil {
		return fmt.Errorf("%w: %s: directory.id %q", ErrWrongDisk, id.name, text)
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

// join notes the cluster this disk belongs to from now on, and whether the first release need not read that any more. On a full disk that is done by
// a later call. Errors: ErrWrongDisk when it belongs to another, and the disk's.
func (id *identity) join(clusterID string, short bool) error {
	id.mu.Lock()
	defer id.mu.Unlock()
	short = short || id.short
	if id.clusterID == clusterID && id.short == short && !id.unsaved {
		return nil
	}
	if id.clusterID != "" && id.clusterID != clusterID {
		return fmt.Errorf("%w: %s belongs to cluster %s, and the metadata quorum to %s", ErrWrongDisk, id.name, id.clusterID, clusterID)
	}
	id.clusterID, id.short = clusterID, short
	err := id.save()
	if id.unsaved = env.Passes(err); id.unsaved {
		return nil
	}
	return err
}

// cluster is the id of the cluster that the disk belongs to, empty when that is not known yet.
func (id *identity) cluster() string {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.clusterID
}

// makeDirDurably makes a directory and those above it that are missing, so that a power failure does not take them back.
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
	// The directory itself may be from a process that died before it made the name durable.
	parents = append(parents, path.Dir(dir))
	for _, parent := range parents {
		if err := disk.SyncDir(parent); err != nil {
			return err
		}
	}
	return nil
}

// brokerState is what a process leaves to the next one on the same disk, so that the controller can be told whether the logs
// still hold all they held: broker.state, as JSON.
type brokerState struct {
	disk env.Disk
	name string

	Version int `json:"version"` // 1
	// BrokerEpoch is the last one that this disk's processes know they got; -1 for none.
	BrokerEpoch int64 `json:"broker_epoch"`
	// Incarnations are the processes since then, oldest first: any of them may have been registered without learning of it.
	Incarnations []metadata.UUID `json:"incarnations"`
	// BootID is the machine's, when this was written.
	BootID string `json:"boot_id"`
	// Clean says that the last process closed its logs.
	Clean bool `json:"clean"`
	// Directories are those that the node's replicas were in.
	Directories []metadata.UUID `json:"directories"`
	// Directory is the one that this file is in. The first release didn't write it.
	Directory metadata.UUID `json:"directory,omitzero"`
	// Seen are the data directories that the node ever had. The first release didn't write them.
	Seen []seenDirectory `json:"seen_directories,omitempty"`

	// Lock is the FileID of the lock file next to this one. Earlier releases didn't write it.
	Lock string `json:"lock,omitempty"`

	// LastEpoch is the last broker epoch that this disk got, or 0, and Recent are its last processes, this one included. Unlike BrokerEpoch
	// and Incarnations they claim nothing about the logs, and are never reset.
	LastEpoch int64           `json:"last_epoch,omitempty"`
	Recent    []metadata.UUID `json:"recent_incarnations,omitempty"`

	// copied is set if this directory is a copy of the one that wrote the file, or its files were modified by another program.
	copied bool
	// intact says that the logs in the directories at hold should hold all they held, as the controller is told by this process or by
	// one to come.
	intact bool
	// lacking says that a directory of before is missing. What this process registers is all the controller knows of it then; until it
	// has, the next one that has the directory again may claim what the last one could.
	lacking   bool
	wasClean  bool            // that the one before closed its logs
	own       metadata.UUID   // this process
	available []metadata.UUID // the directories at hand
	unsaved   bool            // for want of room
}

// seenDirectory is a data directory that the node had.
type seenDirectory struct {
	ID   metadata.UUID `json:"id"`
	Path string        `json:"path"` // when it was last there; empty when that is not known
	// Mount is the MountID of its file system then. The first release didn't write it: see stillMounted.
	Mount string `json:"mount,omitempty"`
	// Lock is the FileID of its lock file then, if that is known.
	Lock string `json:"lock,omitempty"`
	// Away says that the node was started without it since it was last registered with it.
	Away bool `json:"away,omitempty"`
}

// recentMax bounds brokerState.Recent: no registration is delayed for so many restarts.
const recentMax = 16

// seenMax bounds how many directories are remembered: many times what a node has.
const seenMax = 64

// see takes note of the directories that are at hand, and of those that are not.
func (s *brokerState) see(dirs []DataDir) {
	seen := func(id metadata.UUID) *seenDirectory {
		for i := range s.Seen {
			if s.Seen[i].ID == id {
				return &s.Seen[i]
			}
		}
		return nil
	}
	for _, id := range s.Directories {
		if seen(id) == nil {
			s.Seen = append(s.Seen, seenDirectory{ID: id})
		}
	}
	before := len(s.Seen) > 0
	for _, d := range dirs {
		if seen(d.ID) == nil {
			back := before && d.identity != nil && !d.identity.fresh // the first release forgot it
			s.Seen = append(s.Seen, seenDirectory{ID: d.ID, Away: back})
		}
		seen(d.ID).Path, seen(d.ID).Mount, seen(d.ID).Lock = d.Path, env.MountID(s.disk, d.Path), lockID(s.disk, d.Path)
		if d.identity != nil && d.identity.fresh && s.holdsLogs(d.Path) {
			// Its meta.properties was removed: it is the directory that was there before.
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

// stillMounted says that the file systems of all directories that the node had and has again are mounted since then, so that what was written to
// them is there, synced or not. Of the first release, which noted no mounts, that is believed, as it was by that release: a node that was killed right
// before its upgrade may have the only copy of a partition.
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

// anyCopied reports whether a data directory is a copy of the one that the last process used. Its files may then be from any moment of that
// process's life, although the machine has kept running.
func (s *brokerState) anyCopied(disk env.Disk, dirs []DataDir) bool {
	return slices.ContainsFunc(dirs, func(d DataDir) bool {
		return slices.ContainsFunc(s.Seen, func(was seenDirectory) bool {
			return was.ID == d.ID && was.Lock != "" && was.Lock != lockID(disk, d.Path)
		})
	})
}

// lockID identifies the lock file of a directory, which is created once and never written.
func lockID(disk env.Disk, dir string) string { return env.FileID(disk, path.Join(dir, LockName)) }

// holdsLogs says that a data directory has logs of partitions.
func (s *brokerState) holdsLogs(dir string) bool {
	names, err := s.disk.List(dir)
	return err == nil && slices.ContainsFunc(names, func(name string) bool {
		_, err := s.disk.Stat(path.Join(dir, name, "partition.metadata"))
		return err == nil
	})
}

// openBrokerState reads what the last process left and writes what this one would leave if it died now. When the logs may have
// lost something since, the epoch and the incarnations are forgotten.
func openBrokerState(id *identity, incarnation metadata.UUID, dirs []DataDir) (*brokerState, error) {
	s := &brokerState{}
	disk, name := id.disk, path.Join(path.Dir(id.name), brokerStateName)
	content, err := env.ReadFile(disk, name, identityBytesMax)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	bootID := disk.BootID()
	readable := err == nil && json.Unmarshal(content, s) == nil && s.Version == 1
	lock := lockID(disk, path.Dir(name))
	copied, lastEpoch := s.Lock != "" && s.Lock != lock, max(s.LastEpoch, s.BrokerEpoch)
	if len(s.Recent) == 0 { // an earlier release wrote the file
		s.Recent = slices.Clone(s.Incarnations)
	}
	recent := append(s.Recent, incarnation)
	if !readable || !s.Clean && (bootID == "" || bootID != s.BootID || !s.stillMounted(disk, dirs) || copied || s.anyCopied(disk, dirs)) {
		*s = brokerState{BrokerEpoch: -1, Directories: s.Directories, Seen: s.Seen}
	}
	s.Lock, s.copied, s.LastEpoch, s.Recent = lock, copied, lastEpoch, recent[max(len(recent)-recentMax, 0):]
	s.intact = s.BrokerEpoch >= 0 || len(s.Incarnations) > 0
	directories := ids(dirs)
	s.disk, s.name, s.own, s.available = disk, name, incarnation, directories
	s.see(dirs)
	s.lacking = slices.ContainsFunc(s.Directories, func(id metadata.UUID) bool { return !slices.Contains(directories, id) })
	for _, id := range directories {
		if !slices.Contains(s.Directories, id) {
			s.Directories = append(s.Directories, id)
		}
	}
	s.wasClean = s.Clean
	s.Version, s.Clean, s.BootID, s.Directory = 1, false, bootID, id.directoryID
	s.Incarnations = append(s.Incarnations, incarnation)
	if extra := len(s.Incarnations) - decide.MaxPreviousIncarnations; extra > 0 {
		s.Incarnations = s.Incarnations[extra:]
	}
	return s, s.save()
}

// save writes the state, or, on a full disk, leaves it to saveLate. What the file says until then claims no registration that is newer
// than the one that wrote it: the controller takes the logs for less than they are, and never for more.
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

// saveLate writes what a full disk did not take.
func (s *brokerState) saveLate() error {
	if !s.unsaved {
		return nil
	}
	return s.save()
}

// claims are the registrations since which the logs have lost nothing: of the epoch, -1 for none, and of the incarnations.
func (s *brokerState) claims() (epoch int64, incarnations []metadata.UUID) {
	if s.lacking {
		return -1, []metadata.UUID{s.own}
	}
	return s.BrokerEpoch, s.Incarnations
}

// registered notes the epoch this process got. The controller knows now which directories there are.
func (s *brokerState) registered(epoch int64) error {
	s.BrokerEpoch, s.LastEpoch, s.Incarnations = epoch, epoch, []metadata.UUID{s.own}
	s.Directories, s.lacking = s.available, false
	for i := range s.Seen {
		s.Seen[i].Away = !slices.Contains(s.available, s.Seen[i].ID)
	}
	return s.save()
}

// stoppedCleanly notes that the logs were closed. Those of a directory that is missing are as they were.
func (s *brokerState) stoppedCleanly() error {
	s.Clean = !s.lacking || s.wasClean
	return s.save()
}
