package replica

import (
	"math"
	"testing"

	"odradek/broker/metadata"
	"odradek/internal/protocol/kept"
)

// deleteAndKeep deletes a topic with one partition so that it can be restored.
func (c *cluster) deleteAndKeep(id metadata.UUID) {
	c.change(func(img *metadata.Image) {
		img.Configs = copyMap(img.Configs)
		for _, record := range kept.KeepRecords(img.TopicsByID[id], nil, make([]kept.Partition, 1), 0, math.MaxInt64) {
			config := record.(*metadata.ConfigRecord)
			img.Configs[config.Resource] = copyMap(img.Configs[config.Resource])
			img.Configs[config.Resource][config.Key] = config.Value
		}
	})
	c.delete(id)
}

// On a slow disk, the deletion of a new topic can arrive while its logs still wait to be created.
func TestLogIsKeptIfItsTopicIsDeletedBeforeItIsCreated(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		n, busy := c.nodes[1], make(chan struct{})
		jobs := n.manager.dirs[0].jobs
		for range jobs.limit {
			jobs.add(func() { <-busy })
		}
		c.create(topicID, 1)
		c.deleteAndKeep(topicID)
		n.wantEntries("", "data")
		close(busy)
		c.settle()
		n.wantEntries("data/t-0.ID-kept", "data")

		c.create(topicID, 1)
		n.wantEntries("data/t-0", "data")
		c.produce(1, -1, "a", 1).want(t, nil)
	})
}
