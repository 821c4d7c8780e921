package decide

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/config"
	"odradek/broker/metadata"
)

// effect holds the metadata before and after a request, in order to check the response. Its check
// methods take a request and its response. They return a description of how these contradict the
// change in the metadata, or "" if they agree.
type effect struct {
	before, after *metadata.Image
	settings      *Settings
}

// checkResponse checks that a response matches the change in the metadata: everything that it
// reports as successful has taken effect, and nothing that it reports as failed.
func (p *Plan) checkResponse(req kmsg.Request, resp kmsg.Response, before *metadata.Image) error {
	e, defect := effect{before, p.Image(), &p.settings}, ""
	switch req := req.(type) {
	case *kmsg.BrokerRegistrationRequest:
		defect = firstDefect(req, resp, e.registration, e.nodeAsRequested)
	case *kmsg.BrokerHeartbeatRequest:
		defect = firstDefect(req, resp, e.heartbeat)
	case *kmsg.UnregisterBrokerRequest:
		defect = firstDefect(req, resp, e.unregistration)
	case *kmsg.AlterPartitionRequest:
		defect = firstDefect(req, resp, e.isrChanges)
	case *kmsg.AssignReplicasToDirsRequest:
		defect = firstDefect(req, resp, e.lostReplicas, e.directoryReports)
	case *kmsg.ElectLeadersRequest:
		defect = firstDefect(req, resp, e.elections)
	case *kmsg.AlterPartitionAssignmentsRequest:
		defect = firstDefect(req, resp, e.reassignments, e.reassignmentResults)
	case *kmsg.ListPartitionReassignmentsRequest:
		defect = firstDefect(req, resp, e.listedReassignments)
	case *kmsg.CreateTopicsRequest:
		defect = firstDefect(req, resp, e.createdTopics, e.topicsAsRequested, e.restoredAsRequested)
	case *kmsg.CreatePartitionsRequest:
		defect = firstDefect(req, resp, e.createdPartitions, e.partitionsAsRequested)
	case *kmsg.DeleteTopicsRequest:
		defect = cmp.Or(e.deletedTopics(resp.(*kmsg.DeleteTopicsResponse)), e.deletionsAsRequested(req))
	case *kmsg.IncrementalAlterConfigsRequest:
		defect = firstDefect(req, resp, e.configChanges, e.configIncrements)
	case *kmsg.AlterConfigsRequest:
		defect = firstDefect(req, resp, e.configReplacements)
	case *kmsg.UpdateFeaturesRequest:
		defect = firstDefect(req, resp, e.featureUpdates)
	case *kmsg.AlterClientQuotasRequest:
		defect = firstDefect(req, resp, e.quotaChanges)
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		defect = firstDefect(req, resp, e.credentialChanges)
	case *kmsg.CreateACLsRequest:
		defect = firstDefect(req, resp, e.createdACLs)
	case *kmsg.DeleteACLsRequest:
		defect = firstDefect(req, resp, e.deletedACLs)
	case *TierRequest:
		defect = firstDefect(req, resp, e.tierChange)
	case *kmsg.AddRaftVoterRequest:
		defect = e.voterChange(true, req.VoterID, req.VoterDirectoryID, &req.UnknownTags, resp.(*kmsg.AddRaftVoterResponse).ErrorCode)
	case *kmsg.RemoveRaftVoterRequest:
		defect = e.voterChange(false, req.VoterID, req.VoterDirectoryID, &req.UnknownTags, resp.(*kmsg.RemoveRaftVoterResponse).ErrorCode)
	}
	if defect != "" {
		return invariant.Violated("controller/response", "%s: %s", kmsg.NameForKey(req.Key()), defect)
	}
	return nil
}

// firstDefect runs checks in order, so that each may rely on what the previous ones have verified.
func firstDefect[Req kmsg.Request, Resp kmsg.Response](req Req, resp kmsg.Response, checks ...func(Req, Resp) string) string {
	for _, check := range checks {
		if defect := check(req, resp.(Resp)); defect != "" {
			return defect
		}
	}
	return ""
}

// isCurrent reports whether a request comes from the process that is registered under a node ID.
func (e effect) isCurrent(node int32, epoch int64) bool {
	broker := e.before.Brokers[node]
	return broker != nil && broker.Epoch == epoch
}

func (e effect) registration(req *kmsg.BrokerRegistrationRequest, resp *kmsg.BrokerRegistrationResponse) string {
	old, next := e.before.Brokers[req.BrokerID], e.after.Brokers[req.BrokerID]
	switch {
	case resp.ErrorCode != 0:
		if (old == nil) != (next == nil) || old != nil && old.Epoch != next.Epoch {
			return fmt.Sprintf("the request was rejected, but node %d was registered", req.BrokerID)
		}
		return ""
	case next == nil || next.Epoch != resp.BrokerEpoch || next.IncarnationID != req.IncarnationID:
		return fmt.Sprintf("the response has epoch %d, but the registration is %+v", resp.BrokerEpoch, next)
	case old == nil || old.Epoch == next.Epoch:
		return ""
	}
	sameDisk, listsPredecessor := old.DirectoryID == next.DirectoryID, false
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		listsPredecessor = listsPredecessor || tag == PreviousIncarnationsTag && bytes.Contains(value, old.IncarnationID[:])
	})
	hasEpoch := sameDisk && req.PreviousBrokerEpoch == old.Epoch
	lostData := !hasEpoch && !(sameDisk && listsPredecessor)
	lostDisk, surviving := !sameDisk && !hasTag(&req.UnknownTags, KeptLogsTag), survivingLogs(req)
	if lostData && e.settings.Running != nil && e.settings.Running(old) {
		return fmt.Sprintf("a second process replaced the running node %d", old.ID)
	}
	for topic := range e.after.AllTopics() {
		earlier := e.before.TopicByID(topic.ID)
		for index, partition := range topic.Partitions {
			wasEligible, isEligible := slices.Contains(earlier.Partitions[index].ELR, old.ID), slices.Contains(partition.ELR, old.ID)
			reinstated := len(partition.Replicas) == 1 && hasTag(&req.UnknownTags, ReinstatedTag)
			switch {
			case lostData && isEligible, lostDisk && !surviving.has(topic, index) && !reinstated && partition.LastKnownLeader == old.ID:
				return fmt.Sprintf("node %d may have lost records, but %s-%d is %+v", old.ID, topic.Name, index, *partition)
			case hasEpoch && wasEligible && !isEligible && partition.Leader == metadata.NoLeader:
				return fmt.Sprintf("node %d has all its records, but left the ELR of %s-%d", old.ID, topic.Name, index)
			}
		}
	}
	return ""
}

func (e effect) heartbeat(req *kmsg.BrokerHeartbeatRequest, resp *kmsg.BrokerHeartbeatResponse) string {
	if current := e.isCurrent(req.BrokerID, req.BrokerEpoch); current != (resp.ErrorCode == 0) {
		return fmt.Sprintf("error code %d for epoch %d of %+v", resp.ErrorCode, req.BrokerEpoch, e.before.Brokers[req.BrokerID])
	} else if !current {
		return ""
	}
	old, next := e.before.Brokers[req.BrokerID], e.after.Brokers[req.BrokerID]
	caughtUp := req.CurrentMetadataOffset >= min(old.Epoch, int64(e.before.Version))
	fenced := req.WantFence || old.Fenced && !caughtUp
	if req.WantShutdown {
		fenced = old.Fenced || old.ShuttingDown
	}
	switch {
	case next.Fenced != fenced || req.WantShutdown && !next.ShuttingDown || next.Cordoned != (len(req.CordonedLogDirs) > 0):
		return fmt.Sprintf("%+v changes %+v to %+v", *req, *old, *next)
	case resp.IsFenced != fenced || resp.IsCaughtUp != caughtUp || resp.ShouldShutdown != (req.WantShutdown && fenced):
		return fmt.Sprintf("%+v gets %+v, and the node is %+v", *req, *resp, *next)
	}
	return ""
}

// isrChanges checks an AlterPartition response against the change in the metadata. It skips a
// partition that the request lists twice, because the partition's state between the two changes is
// unknown.
func (e effect) isrChanges(req *kmsg.AlterPartitionRequest, resp *kmsg.AlterPartitionResponse) string {
	if current := e.isCurrent(req.BrokerID, req.BrokerEpoch); current != (resp.ErrorCode == 0) {
		return fmt.Sprintf("error code %d for epoch %d of %+v", resp.ErrorCode, req.BrokerEpoch, e.before.Brokers[req.BrokerID])
	}
	times := map[*metadata.Partition]int{}
	for _, topic := range req.Topics {
		for _, want := range topic.Partitions {
			times[e.before.TopicByID(topic.TopicID).Partition(want.Partition)]++
		}
	}
	for i, topic := range resp.Topics {
		for j, result := range topic.Partitions {
			id, want := req.Topics[i].TopicID, &req.Topics[i].Partitions[j]
			old, next := e.before.TopicByID(id).Partition(want.Partition), e.after.TopicByID(id).Partition(want.Partition)
			if old != nil && times[old] == 1 && !e.isISRChangeCorrect(req.BrokerID, want, &result, old, next) {
				return fmt.Sprintf("%+v from node %d gets %+v, and changes %+v to %+v", *want, req.BrokerID, result, *old, *next)
			}
		}
	}
	return ""
}

func (e effect) isISRChangeCorrect(
	sender int32, want *kmsg.AlterPartitionRequestTopicPartition, result *kmsg.AlterPartitionResponseTopicPartition, old, next *metadata.Partition,
) bool {
	isr := nodeSet(slices.Clone(want.NewISR))
	valid := sender == old.Leader && want.LeaderEpoch == old.LeaderEpoch && want.PartitionEpoch == old.PartitionEpoch
	for _, member := range want.NewEpochISR {
		isr = append(isr, member.BrokerID)
		valid = valid && (member.BrokerEpoch == -1 || e.isCurrent(member.BrokerID, member.BrokerEpoch))
	}
	valid = valid && isr.has(sender) && isSetWithin(isr, nodeSet(old.Replicas).where(e.before.Active))
	if result.ErrorCode != 0 && result.ErrorCode != kerr.NewLeaderElected.Code {
		return !valid && next.PartitionEpoch == old.PartitionEpoch
	}
	return valid && isr.where(nodeSet(next.Replicas).has).equals(next.ISR) && (result.ErrorCode == 0) == (next.Leader == sender) &&
		result.LeaderID == next.Leader && result.LeaderEpoch == next.LeaderEpoch &&
		result.PartitionEpoch == next.PartitionEpoch && slices.Equal(result.ISR, next.ISR)
}

func (e effect) lostReplicas(req *kmsg.AssignReplicasToDirsRequest, resp *kmsg.AssignReplicasToDirsResponse) string {
	if resp.ErrorCode != 0 {
		return ""
	}
	seen := map[*metadata.Partition]bool{} // only the last report of a replica counts
	for _, directory := range slices.Backward(req.Directories) {
		for _, topic := range directory.Topics {
			for _, each := range topic.Partitions {
				next := e.after.TopicByID(topic.TopicID).Partition(each.Partition)
				if next != nil && !seen[next] && directory.ID == LostDirectory && slices.Contains(slices.Concat(next.ISR, next.ELR), req.BrokerID) {
					return fmt.Sprintf("node %d has lost its replica, but the partition is %+v", req.BrokerID, *next)
				}
				seen[next] = true
			}
		}
	}
	return ""
}

func (e effect) reassignments(req *kmsg.AlterPartitionAssignmentsRequest, resp *kmsg.AlterPartitionAssignmentsResponse) string {
	times := map[*metadata.Partition]int{}
	for _, topic := range req.Topics {
		for _, want := range topic.Partitions {
			times[e.before.Topic(topic.Topic).Partition(want.Partition)]++
		}
	}
	for i, topic := range req.Topics {
		for j, want := range topic.Partitions {
			old, next := e.before.Topic(topic.Topic).Partition(want.Partition), e.after.Topic(topic.Topic).Partition(want.Partition)
			if old == nil || times[old] > 1 {
				continue
			}
			target, code := want.Replicas, resp.Topics[i].Partitions[j].ErrorCode
			if target == nil { // a cancellation
				target = nodeSet(old.Replicas).minus(old.Adding)
			}
			if code != 0 && next.PartitionEpoch != old.PartitionEpoch || code == 0 && !slices.Equal(target, nodeSet(next.Replicas).minus(next.Removing)) {
				return fmt.Sprintf("the target %v of %s-%d gets error code %d, and changes %+v to %+v", want.Replicas, topic.Topic, want.Partition, code, *old, *next)
			}
		}
	}
	return ""
}

func (e effect) createdTopics(req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse) string {
	created := 0
	for _, result := range resp.Topics {
		if result.ErrorCode != 0 || req.ValidateOnly || e.before.TopicByID(result.TopicID) != nil {
			continue // the last case is a repeated restore
		}
		created++
		topic := e.after.Topic(result.Topic)
		if topic == nil || topic.ID != result.TopicID || len(topic.Partitions) != int(result.NumPartitions) {
			return fmt.Sprintf("the response is %+v, but the topic is %+v", result, topic)
		}
		for index, partition := range topic.Partitions {
			if len(partition.Replicas)-len(partition.Adding) != int(result.ReplicationFactor) {
				return fmt.Sprintf("the replication factor is %d, but %s-%d is %+v", result.ReplicationFactor, topic.Name, index, *partition)
			}
		}
	}
	if added := e.after.TopicCount() - e.before.TopicCount(); added != created {
		return fmt.Sprintf("the response reports %d new topics, but there are %d", created, added)
	}
	return ""
}

func (e effect) createdPartitions(req *kmsg.CreatePartitionsRequest, resp *kmsg.CreatePartitionsResponse) string {
	codes := map[string]int16{}
	for _, result := range resp.Topics {
		codes[result.Topic] = result.ErrorCode
	}
	for _, want := range req.Topics {
		old := e.before.Topic(want.Topic)
		if old == nil {
			continue
		}
		count := len(old.Partitions)
		if codes[want.Topic] == 0 && !req.ValidateOnly {
			count = int(want.Count)
		}
		if got := len(e.after.Topic(want.Topic).Partitions); got != count {
			return fmt.Sprintf("topic %s has %d partitions after error code %d, not %d", want.Topic, got, codes[want.Topic], count)
		}
	}
	return ""
}

func (e effect) deletedTopics(resp *kmsg.DeleteTopicsResponse) string {
	deleted := 0
	for _, result := range resp.Topics {
		if result.ErrorCode != 0 {
			continue
		}
		deleted++
		if old := e.before.TopicByID(result.TopicID); old == nil || e.after.Topic(old.Name) != nil || e.after.TopicConfig(old.Name) != nil {
			return fmt.Sprintf("topic %s did not exist, or was not deleted completely", metadata.FormatID(result.TopicID))
		}
	}
	if removed := e.before.TopicCount() - e.after.TopicCount(); removed != deleted {
		return fmt.Sprintf("the response reports %d deleted topics, but there are %d", deleted, removed)
	}
	return ""
}

// configChanges checks an IncrementalAlterConfigs response against the change in the metadata. Its
// result names config keys but never their values, which may be secrets.
func (e effect) configChanges(req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse) string {
	for i, want := range req.Resources {
		resource := metadata.ConfigResource{Type: int8(want.ResourceType), Name: want.ResourceName}
		next := e.after.Config(resource)
		if resp.Resources[i].ErrorCode != 0 || req.ValidateOnly {
			if !maps.Equal(e.before.Config(resource), next) {
				return fmt.Sprintf("the configs of %+v were changed by a rejected request or a dry run", resource)
			}
			continue
		}
		for _, change := range want.Configs {
			switch value, set := next[change.Name]; {
			case change.Name == config.ReplicationGoal: // deleted as soon as it is reached
			case set == (change.Op == kmsg.IncrementalAlterConfigOpDelete), change.Op == kmsg.IncrementalAlterConfigOpSet && value != *change.Value:
				return fmt.Sprintf("%s of %+v was not changed as requested", change.Name, resource)
			}
		}
	}
	return ""
}
