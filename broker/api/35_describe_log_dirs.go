package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
	"odradek/broker/protocol/tiersize"
	"odradek/broker/replica"
)

// DescribeLogDirs, key 35, versions 1 to 5, returns this node's data directories with all their
// replicas, or only the requested ones. A directory on a failed disk has KAFKA_STORAGE_ERROR and no
// replicas.
//
//	v3  a top-level error code
//	v4  total and usable disk space (KIP-827), or -1 if unknown
//	v5  whether the directory is cordoned (KIP-1066)
//
// From version 2, a directory with problems lists them in a tagged field: see package problem.
// The replicas of tiered partitions have one too: see package tiersize.
func (h *Handler) describeLogDirs(_ context.Context, c call, req *kmsg.DescribeLogDirsRequest) *kmsg.DescribeLogDirsResponse {
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	if !h.authorizeCluster(c, OpDescribe) {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return resp
	}
	states := h.Replicas.Dirs()
	if h.TierProblems != nil && len(states) > 0 {
		states[0].Problems = append(states[0].Problems, h.TierProblems()...)
	}
	resp.Dirs = LogDirs(states, req)
	h.attachTierSizes(resp.Dirs)
	return resp
}

func (h *Handler) attachTierSizes(dirs []kmsg.DescribeLogDirsResponseDir) {
	image := h.Controller.Image()
	for _, dir := range dirs {
		for _, listed := range dir.Topics {
			topic := image.Topic(listed.Topic)
			if topic == nil || !isTiered(image, topic) {
				continue
			}
			for i := range listed.Partitions {
				tiersize.Attach(&listed.Partitions[i], image.Tier(topic.ID, listed.Partitions[i].Partition).Bytes)
			}
		}
	}
}

// isTiered reports whether a topic has remote.storage.enable=true. It resolves the configuration
// only if the key is set, because that is slow for thousands of topics.
func isTiered(image *metadata.Image, topic *metadata.Topic) bool {
	set := image.TopicConfig(topic.Name)
	return set[config.RemoteStorage] != "" && config.Layers{}.Topic(set).Tiered
}

// LogDirs describes data directories and those of their replicas that req selects.
func LogDirs(states []replica.DirState, req *kmsg.DescribeLogDirsRequest) (dirs []kmsg.DescribeLogDirsResponseDir) {
	for _, state := range states {
		dir := kmsg.NewDescribeLogDirsResponseDir()
		dir.Dir, dir.TotalBytes, dir.UsableBytes = cmp.Or(state.AbsolutePath, state.Path), state.TotalBytes, state.UsableBytes
		dir.IsCordoned = state.Cordoned
		problem.Attach(&dir, state.Problems)
		if state.Failed {
			dir.ErrorCode = kerr.KafkaStorageError.Code
		}
		for _, r := range state.Replicas {
			if !selectsReplica(req, &r) {
				continue
			}
			if n := len(dir.Topics); n == 0 || dir.Topics[n-1].Topic != r.Topic {
				topic := kmsg.NewDescribeLogDirsResponseDirTopic()
				topic.Topic = r.Topic
				dir.Topics = append(dir.Topics, topic)
			}
			part := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
			part.Partition, part.Size, part.OffsetLag, part.IsFuture = r.Index, r.Bytes, r.OffsetLag, r.Future
			topic := &dir.Topics[len(dir.Topics)-1]
			topic.Partitions = append(topic.Partitions, part)
		}
		dirs = append(dirs, dir)
	}
	return dirs
}

// selectsReplica reports whether a request selects a replica. A null topic list selects all.
func selectsReplica(req *kmsg.DescribeLogDirsRequest, r *replica.ReplicaSize) bool {
	return req.Topics == nil || slices.ContainsFunc(req.Topics, func(t kmsg.DescribeLogDirsRequestTopic) bool {
		return t.Topic == r.Topic && slices.Contains(t.Partitions, r.Index)
	})
}
