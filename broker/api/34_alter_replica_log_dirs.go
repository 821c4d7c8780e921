package api

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/changes"
)

// AlterReplicaLogDirs, key 34, versions 1 and 2, moves replicas between this node's data
// directories. It responds once the moves have started; DescribeLogDirs reports their progress.
//
// A replica that does not exist yet will be created in the requested directory, and gets
// REPLICA_NOT_AVAILABLE or UNKNOWN_TOPIC_OR_PARTITION. The other errors are LOG_DIR_NOT_FOUND,
// KAFKA_STORAGE_ERROR for a directory or replica on a failed disk, INVALID_REPLICA_ASSIGNMENT for a
// cordoned directory, and CLUSTER_AUTHORIZATION_FAILED.
//
// A request without directories may carry a call of package backuprpc or changes instead.
func (h *Handler) alterReplicaLogDirs(ctx context.Context, c call, req *kmsg.AlterReplicaLogDirsRequest) *kmsg.AlterReplicaLogDirsResponse {
	if op, body, ok := backuprpc.Of(req); ok && op >= changes.OpHistory {
		return h.changesCall(ctx, c, op, body)
	} else if ok && h.Backups != nil {
		return h.backupCall(ctx, c, op, body)
	}
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	allowed := h.authorizeCluster(c, OpAlter)
	// Several directories may name the same topic, so remember its index in the response.
	topicIndex := map[string]int{}
	for _, dir := range req.Dirs {
		for _, requested := range dir.Topics {
			at, known := topicIndex[requested.Topic]
			if !known {
				at = len(resp.Topics)
				topicIndex[requested.Topic] = at
				topic := kmsg.NewAlterReplicaLogDirsResponseTopic()
				topic.Topic = requested.Topic
				resp.Topics = append(resp.Topics, topic)
			}
			var moved []changes.Item
			for _, index := range requested.Partitions {
				var err error = kerr.ClusterAuthorizationFailed
				if allowed {
					err = h.Replicas.Move(requested.Topic, index, dir.Dir)
				}
				if err == nil {
					moved = append(moved, changes.Item{Key: fmt.Sprintf("partition %d on node %d", index, h.NodeID), New: &dir.Dir})
				}
				part := kmsg.NewAlterReplicaLogDirsResponseTopicPartition()
				part.Partition, part.ErrorCode = index, codeFor(c, err)
				resp.Topics[at].Partitions = append(resp.Topics[at].Partitions, part)
			}
			h.record(c, changes.Topic, requested.Topic, moved)
		}
	}
	return resp
}
