package decide

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
)

// LostDirectory is the directory ID by which a node reports that a replica's directory has failed
// (Kafka's DirectoryId.LOST, KIP-858).
var LostDirectory = metadata.UUID{15: 1}

// FullDirectory is a special directory ID by which a node reports that a replica's disk is too full
// to append records. Kafka doesn't define this ID, but reserves the first hundred directory IDs for
// special meanings.
var FullDirectory = metadata.UUID{15: 2}

// DamagedDirectory is a special directory ID by which a node reports that some of a replica's
// records are damaged and await repair. Like FullDirectory, it is an extension to Kafka's IDs.
var DamagedDirectory = metadata.UUID{15: 3}

// VerifiedDirectory is a special directory ID by which a node reports that it has verified a replica,
// which needs nothing from those that a reassignment removes.
var VerifiedDirectory = metadata.UUID{15: 4}

// AssignReplicasToDirs handles a node's report of its replicas' directories. Only the node itself
// tracks where its replicas are, so the controller distinguishes just five cases:
//
//   - LostDirectory: the replica's disk failed, and acknowledged records may be lost. The replica
//     leaves the ISR and the ELR, and loses its leadership. The node stays unfenced.
//   - FullDirectory: the replica is out of disk space, but has all acknowledged records. It doesn't
//     lead while another ISR member has space. It leaves the ISR if enough members remain, because
//     acknowledgements would otherwise wait until it is found to lag.
//   - DamagedDirectory: the replica stays in the ISR, but leads only if no other member can (see
//     Settings.Full).
//   - VerifiedDirectory: the reassignment may remove the other replicas.
//   - Any other ID: the replica is healthy again, and may be elected if there is no leader.
func (p *Plan) AssignReplicasToDirs(req *kmsg.AssignReplicasToDirsRequest) *kmsg.AssignReplicasToDirsResponse {
	resp := req.ResponseKind().(*kmsg.AssignReplicasToDirsResponse)
	if code := checkEpoch(p.Image().Brokers[req.BrokerID], req.BrokerEpoch); code != nil {
		resp.ErrorCode = kerr.StaleBrokerEpoch.Code
		return resp
	}
	for _, directory := range req.Directories {
		result := kmsg.NewAssignReplicasToDirsResponseDirectory()
		result.ID = directory.ID
		for _, rt := range directory.Topics {
			topic := kmsg.NewAssignReplicasToDirsResponseDirectoryTopic()
			topic.TopicID = rt.TopicID
			for _, rp := range rt.Partitions {
				one := kmsg.NewAssignReplicasToDirsResponseDirectoryTopicPartition()
				one.Partition = rp.Partition
				if code := p.assignOne(req.BrokerID, rt.TopicID, rp.Partition, directory.ID); code != nil {
					one.ErrorCode = code.Code
				}
				topic.Partitions = append(topic.Partitions, one)
			}
			result.Topics = append(result.Topics, topic)
		}
		resp.Directories = append(resp.Directories, result)
	}
	return resp
}

func (p *Plan) assignOne(id int32, topicID metadata.UUID, index int32, directory metadata.UUID) *kerr.Error {
	topic := p.Image().TopicByID(topicID)
	if topic == nil {
		if directory == LostDirectory {
			p.disqualify(kept.Find(p.Image(), topicID), index, id)
		}
		return kerr.UnknownTopicID
	}
	partition := topic.Partition(index)
	switch {
	case partition == nil:
		return kerr.UnknownTopicOrPartition
	case !slices.Contains(partition.Replicas, id):
		return kerr.NotLeaderForPartition
	}
	c := p.change(topic, partition)
	others := without(partition.ISR, []int32{id})
	switch {
	case directory == LostDirectory:
		c.targetISR = others
		c.lostData, c.endsEpoch = []int32{id}, true
		c.acceptable = func(node int32) bool { return node != id && p.Image().Active(node) }
	case directory == FullDirectory:
		if partition.Leader != id && len(others) >= min(c.minISR, len(partition.Replicas)) {
			// Treat the change as if the leader had shrunk the ISR itself, so that it stays the
			// leader.
			c.targetISR, c.byLeader = others, true
		}
	case directory == DamagedDirectory && partition.Leader == id:
		// Nothing to set: p.commit elects a leader, and prefers an undamaged member of the ISR.
	case directory == VerifiedDirectory && partition.Reassigning() && slices.Contains(partition.ISR, id):
		c.verified = []int32{id}
	case partition.Leader != metadata.NoLeader:
		return nil
	}
	p.commit(topic, index, c)
	return nil
}
