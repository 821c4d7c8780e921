package decide

import (
	"slices"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// A node in maintenance keeps its replicas in sync, but leads a partition only if no other replica can.
// The operator lists such nodes in config.MaintenanceNodes, so the state outlasts restarts and controllers.

func inMaintenance(image *metadata.Image) nodeSet {
	return config.ParseNodes(image.Config(allBrokers)[config.MaintenanceNodes])
}

// inService returns a predicate for the active nodes that are not in maintenance. It selects all active
// nodes if none of the others accepts new replicas.
func inService(image *metadata.Image) func(node int32) bool {
	resting := inMaintenance(image)
	if len(resting) == 0 || !slices.ContainsFunc(placeable(image).minus(resting), image.Active) {
		return image.Active
	}
	return func(node int32) bool { return image.Active(node) && !resting.has(node) }
}

// Vacate moves the leaderships of the nodes in maintenance to other in-sync replicas. It leaves
// those that wait for a handover.
func (p *Plan) Vacate() {
	resting := inMaintenance(p.Image())
	if len(resting) == 0 {
		return
	}
	for topic := range p.Image().AllTopics() {
		for i, partition := range topic.Partitions {
			if !resting.has(partition.Leader) {
				continue
			}
			index, c := int32(i), p.change(topic, partition)
			successors := nodeSet(c.withDiskSpace(partition.ISR)).minus(resting).where(p.Image().Active)
			heirs := successors.where(func(node int32) bool { return !p.settings.awaitsHandover(p.Image(), topic, index, nodeSet{node}) })
			if len(heirs) > 0 {
				c.acceptable = heirs.has
				p.commitOrSkip(topic, index, c)
			} else if len(successors) > 0 {
				p.awaited = append(p.awaited, partition.Leader)
			}
		}
	}
}
