package api

import (
	"odradek/broker/metadata"
	"odradek/broker/replica"
)

// ReplicasOf adapts a replica.Manager to the Replicas interface.
func ReplicasOf(m *replica.Manager) Replicas { return managerAdapter{m} }

type managerAdapter struct{ manager *replica.Manager }

func (m managerAdapter) Partition(topicID metadata.UUID, index int32) (Partition, error) {
	p, err := m.manager.Partition(topicID, index)
	if err != nil {
		return nil, err
	}
	return partitionAdapter{p}, nil
}

func (m managerAdapter) Dirs() []replica.DirState { return m.manager.Dirs() }

func (m managerAdapter) Move(topic string, index int32, dir string) error {
	return m.manager.MoveReplica(topic, index, dir)
}

func (m managerAdapter) NoteRejection(batch replica.SequenceRange) { m.manager.NoteRejection(batch) }

// partitionAdapter adapts a *replica.Partition to the Partition interface. It is a single pointer,
// so converting it to an interface does not allocate.
type partitionAdapter struct{ *replica.Partition }

func (p partitionAdapter) DeleteRecords(offset int64, done func(replica.DeleteResult)) Pending {
	return p.Partition.DeleteRecords(offset, done)
}

func (p partitionAdapter) Watch(w *replica.Waiter, isolation replica.Isolation, offset int64) Watch {
	return p.Partition.Watch(w, isolation, offset)
}
