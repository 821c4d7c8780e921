// Package datadir keeps the identity of a node's data directories (meta.properties) and the record
// of its previous process (broker.state). The function assess decides how far they are trusted.
package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"sync"
	"uuid"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

// ErrWrongDisk means that a node was started on a directory that belongs to another node or
// cluster, or is incomplete.
var ErrWrongDisk = errors.New("controller: wrong data directory")

// The names in a metadata directory.
const (
	QuorumDir          = "__cluster_metadata" // as in Kafka
	LogDir             = "log"                // in QuorumDir
	metaPropertiesName = "meta.properties"
	StateName          = "broker.state"
	// LockName is the file whose lock keeps a second process out of a data directory.
	LockName = ".lock"
)

// FileBytesMax limits the size of the small files in a metadata directory.
const FileBytesMax = 1 << 20

// Identity ties a directory to a node. It is stored in meta.properties, in Kafka's format
// (KIP-866), and created when the directory is first used. A node that loses its disk gets a new
// directory ID, and so is never mistaken for the member that it was before.
type Identity struct {
	disk        env.Disk
	File        string // the path of meta.properties
	NodeID      int32
	DirectoryID metadata.UUID
	fresh       bool // created by this process

	mu        sync.Mutex
	clusterID string // empty until the node has joined a cluster
	unsaved   bool   // the last save failed because the disk was full
	// short means that directory.id is written in Kafka's base64 form instead of the standard UUID
	// form. Release 0.1.0 can read only the standard form. So short is set only once the
	// cluster's metadata.MetadataVersion rules out a downgrade to that release.
	short bool
}

// OpenIdentity reads the identity, or creates one in a new directory. It returns ErrWrongDisk or a
// disk error.
func OpenIdentity(disk env.Disk, dir string, nodeID int32, clusterID string) (*Identity, error) {
	id := &Identity{disk: disk, File: path.Join(dir, metaPropertiesName), NodeID: nodeID}
	content, err := env.ReadFile(disk, id.File, FileBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		id.DirectoryID, id.fresh = uuid.New(), true
		for strings.HasPrefix(metadata.FormatID(id.DirectoryID), "-") {
			id.DirectoryID = uuid.New() // Kafka's tools would parse the ID as a flag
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
		return nil, fmt.Errorf("%w: %s belongs to cluster %s, not %s", ErrWrongDisk, id.File, id.clusterID, clusterID)
	}
	return id, nil
}

// ReadIdentity reads the identity of a directory that a node has used, and writes nothing. It returns
// ErrWrongDisk or a disk error.
func ReadIdentity(disk env.Disk, dir string) (*Identity, error) {
	id := &Identity{disk: disk, File: path.Join(dir, metaPropertiesName)}
	content, err := env.ReadFile(disk, id.File, FileBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s has no %s", ErrWrongDisk, dir, metaPropertiesName)
	}
	if err != nil {
		return nil, err
	}
	return id, id.parse(string(content))
}

// restore recovers the directory ID from broker.state if meta.properties is missing but the
// metadata log exists. The quorum identifies this node by its directory ID, and would not recognize
// it under a new ID. restore returns ErrWrongDisk if broker.state lacks the ID.
func (id *Identity) restore(dir string) error {
	quorum := path.Join(dir, QuorumDir)
	entries, err := id.disk.List(path.Join(quorum, LogDir))
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil
	}
	if err != nil {
		return err
	}
	s := State{}
	content, err := env.ReadFile(id.disk, path.Join(dir, StateName), FileBytesMax)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err == nil && json.Unmarshal(content, &s) == nil && s.Directory == (metadata.UUID{}) && len(s.Directories) == 1 {
		s.Directory = s.Directories[0] // release 0.1.0 stored only the replica directories
	}
	if s.Directory == (metadata.UUID{}) {
		return fmt.Errorf("%w: %s is missing, without which the metadata quorum (log in %s) can't identify this node. Restore the file from a backup. "+
			"If other controllers have the cluster's metadata, delete %s as well: the node then joins them as a new member",
			ErrWrongDisk, id.File, quorum, quorum)
	}
	id.DirectoryID, id.fresh = s.Directory, false
	return nil
}

// parseOwn parses a meta.properties that must belong to the given node.
func (id *Identity) parseOwn(content []byte, nodeID int32) error {
	if err := id.parse(string(content)); err != nil {
		return err
	}
	if id.NodeID != nodeID {
		return fmt.Errorf("%w: %s belongs to node %d, but this is node %d", ErrWrongDisk, id.File, id.NodeID, nodeID)
	}
	return nil
}

func (id *Identity) parse(content string) error {
	list, err := config.ParseProperties(content)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", ErrWrongDisk, id.File, err)
	}
	properties := map[string]string{}
	for _, p := range list {
		properties[p.Key] = strings.TrimSpace(p.Value)
	}
	if len(properties) == 0 {
		return fmt.Errorf("%w: %s is empty. Restore it from a backup, or delete it", ErrWrongDisk, id.File)
	}
	if properties["version"] != "1" {
		return fmt.Errorf("%w: %s has unsupported version %q, expected 1", ErrWrongDisk, id.File, properties["version"])
	}
	node, err := strconv.ParseInt(properties["node.id"], 10, 32)
	if err != nil {
		return fmt.Errorf("%w: %s: invalid node.id %q", ErrWrongDisk, id.File, properties["node.id"])
	}
	text := properties["directory.id"]
	directory, err := metadata.ParseID(text)
	if err != nil {
		return fmt.Errorf("%w: %s: invalid directory.id %q", ErrWrongDisk, id.File, text)
	}
	id.short = text == metadata.FormatID(directory)
	id.NodeID, id.clusterID, id.DirectoryID = int32(node), properties["cluster.id"], directory
	return nil
}

func (id *Identity) save() error {
	directory := id.DirectoryID.String()
	if id.short {
		directory = metadata.FormatID(id.DirectoryID)
	}
	text := fmt.Sprintf("version=1\nnode.id=%d\ndirectory.id=%s\n", id.NodeID, directory)
	if id.clusterID != "" {
		text += "cluster.id=" + id.clusterID + "\n"
	}
	return env.WriteFileAtomic(id.disk, id.File, []byte(text))
}

// Join stores the ID of the cluster that this directory belongs to in meta.properties. If short is
// set, it also rewrites directory.id in Kafka's base64 form. If the disk is full, Join returns nil,
// and a later call completes the write. It returns ErrWrongDisk if the directory belongs to another
// cluster.
func (id *Identity) Join(clusterID string, short bool) error {
	id.mu.Lock()
	defer id.mu.Unlock()
	short = short || id.short
	if id.clusterID == clusterID && id.short == short && !id.unsaved {
		return nil
	}
	if id.clusterID != "" && id.clusterID != clusterID {
		return fmt.Errorf("%w: %s belongs to cluster %s, but the metadata quorum belongs to %s", ErrWrongDisk, id.File, id.clusterID, clusterID)
	}
	id.clusterID, id.short = clusterID, short
	err := id.save()
	if id.unsaved = env.Passes(err); id.unsaved {
		return nil
	}
	return err
}

// Reassign moves a stopped node's directory to another cluster.
func (id *Identity) Reassign(clusterID string, directory metadata.UUID) error {
	id.clusterID, id.DirectoryID = clusterID, directory
	return id.save()
}

// Cluster returns the directory's cluster ID, or "" if it is not known yet.
func (id *Identity) Cluster() string {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.clusterID
}
