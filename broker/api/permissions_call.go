package api

import (
	"odradek/broker/acl"
	"odradek/broker/metadata"
	"odradek/broker/protocol/permission"
)

// deniedNeeds returns the indexes of the operations that the client may not perform.
func (h *Handler) deniedNeeds(c call, img *metadata.Image, needs []permission.Need) (denied []int) {
	onCluster := func(operation Operation) bool {
		return h.authorize(c, operation, ResourceCluster, clusterName, acl.Told)
	}
	onAllTopics := map[Operation]bool{} // so that a repeated need does not scan the topics again
	for i, n := range needs {
		var allowed, known bool
		switch {
		case n.Operation < OpRead || n.Operation > OpIdempotentWrite:
		case n.Resource == ResourceCluster:
			allowed = onCluster(n.Operation)
		case n.Resource == ResourceGroup:
			allowed = h.authorize(c, n.Operation, ResourceGroup, n.Name, acl.Told)
		case n.Resource != ResourceTopic:
		case (n.Operation == OpCreate || n.Operation == OpDelete) && onCluster(n.Operation):
			allowed = true
		case n.Name != permission.AllTopics:
			allowed = h.authorize(c, n.Operation, ResourceTopic, n.Name, acl.Told)
		default:
			// DescribeLogDirs shows all topics to a user who may describe the cluster. Others must not
			// learn that there are topics which they can't see.
			if allowed, known = onAllTopics[n.Operation]; !known {
				allowed = !onCluster(OpDescribe) || h.allowsOnAllTopics(c, img, n.Operation)
				onAllTopics[n.Operation] = allowed
			}
		}
		if !allowed {
			denied = append(denied, i)
		}
	}
	return denied
}

func (h *Handler) allowsOnAllTopics(c call, img *metadata.Image, operation Operation) bool {
	for topic := range img.AllTopics() {
		if !h.authorize(c, operation, ResourceTopic, topic.Name, acl.Told) {
			return false
		}
	}
	return true
}
