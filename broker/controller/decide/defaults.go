package decide

import (
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

const minISRKey = string(metadata.TwoInSync)

// AddReplicationDefaults makes a new cluster replicate by default. It does nothing if the cluster
// already has an ID. min.insync.replicas is left alone if the controller's file sets it, or sets a
// replication factor at which it would stop writes whenever a broker is down.
func (p *Plan) AddReplicationDefaults() {
	if p.Image().ClusterID != "" {
		return
	}
	p.add(metadata.ThreeReplicas.Record(false))
	_, setsMinISR := p.settings.Static[minISRKey]
	_, setsFactor := p.settings.Static[string(metadata.ThreeReplicas)]
	if !setsMinISR && (!setsFactor || p.settings.ReplicationFactor >= metadata.SafeReplicationFactor) {
		p.add(metadata.TwoInSync.Record(false))
		p.add(metadata.OneOfTwo.Record(false))
	}
}

// RaiseMinISR raises the default min.insync.replicas of a new cluster once it has three brokers. The
// number of brokers is unknown at the bootstrap, because they need not be voters.
//
// It waits for partitions that are still copying their only replica. New replicas count toward the
// minimum, so these partitions would reject writes until the copy is complete.
func (p *Plan) RaiseMinISR() {
	image := p.Image()
	if !image.HasDefault(metadata.TwoInSync) || image.Servers() < metadata.SafeReplicationFactor {
		return
	}
	for topic := range image.AllTopics() {
		_, grows := image.TopicConfig(topic.Name)[config.ReplicationGoal]
		if slices.ContainsFunc(topic.Partitions, func(partition *metadata.Partition) bool {
			return (grows || len(partition.Adding) > 0) && len(partition.ISR) < metadata.SafeMinISR
		}) {
			return
		}
	}
	p.add(metadata.TwoInSync.Record(true))
	if p.layers().Topic(nil).MinInsyncReplicas < metadata.SafeMinISR {
		next := map[string]string{}
		maps.Copy(next, p.Image().Config(allBrokers))
		next[minISRKey] = strconv.Itoa(metadata.SafeMinISR)
		p.setConfigs(allBrokers, next)
	}
}

// needsOwnMinISR reports whether a new topic gets min.insync.replicas=1. With the cluster's default, it
// would reject writes whenever one of its two brokers is down.
func needsOwnMinISR(image *metadata.Image, replicas int, configs map[string]string) bool {
	return replicas == metadata.SafeMinISR && configs[minISRKey]+configs[config.ReplicationGoal] == "" && image.HasDefault(metadata.OneOfTwo)
}

// keepChosenMinISR removes the defaults for min.insync.replicas if accepted changes set the cluster's
// value, even to its current one.
func (p *Plan) keepChosenMinISR(resource metadata.ConfigResource, changes []kmsg.IncrementalAlterConfigsRequestResourceConfig) {
	setsMinISR := func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool { return c.Name == minISRKey }
	for _, d := range []metadata.ReplicationDefault{metadata.TwoInSync, metadata.OneOfTwo} {
		if resource == allBrokers && p.Image().HasDefault(d) && slices.ContainsFunc(changes, setsMinISR) {
			p.add(d.Record(true))
		}
	}
}
