package controller

import (
	"crypto/sha1"
	"fmt"
	"path"
	"slices"
	"strings"

	"odradek/broker/config"
	"odradek/broker/controller/internal/datadir"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

// Copy moves the copied directories of one node to a new cluster. The new metadata is a function of
// the old and of the new cluster ID, so nodes that are converted separately still form one quorum.
// Its members get new IDs, so no Raft connection between the copy and the original is accepted.
type Copy struct {
	// Node describes the copied metadata.
	Node *Recovery
	// TieredTopics become ordinary topics with their local records, and MirrorTopics are paused.
	TieredTopics, MirrorTopics []string
	// Omitted has the original paths of the data directories that were not passed to PlanCopy.
	Omitted []string

	clusterID string
	own       *datadir.Identity   // of the metadata directory
	others    []*datadir.Identity // of the other directories
}

// PlanCopy reads a stopped node's metadata directory and its other data directories, without changing
// them. It returns ErrWrongDisk, ErrReplaced, raftstore.ErrCorrupt, or a disk error.
func PlanCopy(disk env.Disk, dir string, others []string, clusterID string) (*Copy, error) {
	node, err := PlanRecovery(disk, dir)
	if err != nil {
		return nil, err
	}
	if node.Damage != nil {
		return nil, node.Damage
	}
	var ids []*datadir.Identity
	for _, name := range append([]string{dir}, others...) {
		id, err := datadir.ReadIdentity(disk, name)
		if err != nil {
			return nil, err
		}
		if id.NodeID != node.NodeID {
			return nil, fmt.Errorf("%w: %s belongs to node %d, and %s to node %d: convert each node separately", ErrWrongDisk, dir, node.NodeID, name, id.NodeID)
		}
		ids = append(ids, id)
	}
	if !slices.ContainsFunc(ids, func(id *datadir.Identity) bool { return id.Cluster() != clusterID }) {
		return nil, fmt.Errorf("%w: %s already belongs to cluster %s", ErrWrongDisk, dir, clusterID)
	}
	c := &Copy{Node: node, clusterID: clusterID, own: ids[0], others: ids[1:]}
	state, err := datadir.ReadState(disk, dir)
	if err != nil {
		return nil, err
	}
	for _, seen := range state.Seen {
		if !seen.Away && seen.ID != state.Directory && !slices.ContainsFunc(ids, func(id *datadir.Identity) bool { return id.DirectoryID == seen.ID }) {
			c.Omitted = append(c.Omitted, seen.Path)
		}
	}
	for topic := range node.Image.AllTopics() {
		settings := node.Image.TopicConfig(topic.Name)
		if strings.EqualFold(strings.TrimSpace(settings[config.RemoteStorage]), "true") {
			c.TieredTopics = append(c.TieredTopics, topic.Name)
		}
		if settings[config.MirrorSource] != "" {
			c.MirrorTopics = append(c.MirrorTopics, topic.Name)
		}
	}
	return c, nil
}

// Execute converts the directories, and declares the node restored, because the nodes may have been
// copied at different times. If it is interrupted, the copy can be planned and executed again.
func (c *Copy) Execute() error {
	for _, id := range c.others {
		if err := id.Reassign(c.clusterID, id.DirectoryID); err != nil {
			return err
		}
	}
	if c.own.Cluster() == c.clusterID {
		return nil // an earlier call has converted the metadata
	}
	err := datadir.EditState(c.Node.disk, path.Dir(c.own.File), func(s *datadir.State) {
		s.Restored = true
		s.Rename(c.own.DirectoryID, c.derive(c.own.DirectoryID))
		for _, broker := range c.Node.Image.Brokers {
			if store := broker.Store(); store != "" && !slices.Contains(s.OriginalStores, store) {
				s.OriginalStores = append(s.OriginalStores, store)
			}
		}
	})
	if err == nil {
		err = c.convertLog()
	}
	if err != nil {
		return err
	}
	return c.own.Reassign(c.clusterID, c.derive(c.own.DirectoryID))
}

// derive returns the copy's counterpart of a directory ID or incarnation.
func (c *Copy) derive(id metadata.UUID) metadata.UUID {
	// This is a name-based UUID of version 5 (RFC 9562), with id as its namespace.
	sum := sha1.Sum(append(id[:], c.clusterID...))
	id = metadata.UUID(sum[:])
	id[6], id[8] = id[6]&0x0f|0x50, id[8]&0x3f|0x80
	id[0] &= 0x7f // Kafka's tools would parse an ID that starts with a dash as a flag
	return id
}

func (c *Copy) convertLog() error {
	old := c.Node.Image
	if old.ClusterID == c.clusterID {
		return c.Node.removeLog() // an earlier call was interrupted after it had written the snapshot
	}
	image, _, err := old.Apply(metadata.Batch{BaseVersion: old.Version, Records: c.detachments()})
	if err != nil {
		return err
	}
	// The version stays, so that the nodes' positions in the history remain comparable.
	image.Version, image.ClusterID, image.Brokers = old.Version, c.clusterID, map[int32]*metadata.Broker{}
	for id, original := range old.Brokers {
		broker := *original
		broker.DirectoryID, broker.IncarnationID = c.derive(broker.DirectoryID), c.derive(broker.IncarnationID)
		image.Brokers[id] = &broker
	}
	members := c.Node.members.Clone()
	for i, member := range members.Servers {
		members.Servers[i].ID = raftnode.ServerID(c.derive(directoryOf(string(member.ID))))
	}
	// The next index makes this the newest snapshot, also if the log ends with one.
	return c.Node.replaceLog(image, members, c.Node.Term, c.Node.Index+1)
}

// detachments returns the records that end the use of the object store and pause the mirrors.
func (c *Copy) detachments() (records []metadata.Record) {
	topic := func(name string) metadata.ConfigResource {
		return metadata.ConfigResource{Type: metadata.ResourceTopic, Name: name}
	}
	for _, key := range []string{config.TierNewTopics, config.BackupAllTopics, config.BackupSeries} {
		records = append(records, &metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.ResourceBroker}, Key: key, Remove: true})
	}
	for _, name := range c.TieredTopics {
		records = append(records, &metadata.ConfigRecord{Resource: topic(name), Key: config.RemoteStorage, Remove: true})
	}
	for id, tier := range c.Node.Image.AllTiers() {
		records = append(records, &metadata.TierRecord{TopicID: id.TopicID, Index: id.Index, Tier: metadata.Tier{Version: tier.Version + 1}})
	}
	for deleted := range c.Node.Image.DeletedTopics() {
		records = append(records, &metadata.ForgetTopicRecord{ID: deleted.ID})
	}
	for _, name := range c.MirrorTopics {
		records = append(records, &metadata.ConfigRecord{Resource: topic(name), Key: config.MirrorPaused, Value: "true"})
	}
	return records
}

// checkNotOriginalStore returns an error if this node is a copy that has its original's object store.
func (c *Controller) checkNotOriginalStore() error {
	self := metadata.Broker{Features: []metadata.FeatureRange{{Name: metadata.StoreMark(c.cfg.StoreURL)}}}
	if !slices.Contains(c.state.OriginalStores, self.Store()) {
		return nil
	}
	return fmt.Errorf("%w: %s is a copy, and remote.log.storage.url names the object store of its original. Remove the key, or use another bucket or prefix",
		ErrWrongDisk, c.cfg.Dir)
}
