package api

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/netip"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/internal/history"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/private"
	"odradek/broker/protocol/problem"
)

// actions holds the APIs that make administrative changes. If such a request reaches the controller,
// the controller records what it changes. Otherwise its handler calls Handler.record. A test lists
// all other APIs, so that a new one needs a decision.
var actions = [kmsg.MaxKey + 1]changes.Action{
	kmsg.Metadata:                  changes.AutoCreate,
	kmsg.StreamsGroupHeartbeat:     changes.AutoCreate,
	kmsg.CreateTopics:              changes.Create,
	kmsg.DeleteTopics:              changes.Delete,
	kmsg.CreatePartitions:          changes.AddPartitions,
	kmsg.DeleteRecords:             changes.DeleteRecords,
	kmsg.AlterConfigs:              changes.Configure,
	kmsg.IncrementalAlterConfigs:   changes.Configure,
	kmsg.AlterPartitionAssignments: changes.Reassign,
	kmsg.AlterReplicaLogDirs:       changes.MoveReplicas,
	kmsg.ElectLeaders:              changes.ElectLeaders,
	kmsg.WriteTxnMarkers:           changes.EndTransaction,
	kmsg.OffsetCommit:              changes.ResetOffsets,
	kmsg.AlterShareGroupOffsets:    changes.ResetOffsets,
	kmsg.OffsetDelete:              changes.DeleteOffsets,
	kmsg.DeleteShareGroupOffsets:   changes.DeleteOffsets,
	kmsg.DeleteGroups:              changes.Delete,
	kmsg.LeaveGroup:                changes.RemoveMembers,
	kmsg.CreateACLs:                changes.Create,
	kmsg.DeleteACLs:                changes.Delete,
	kmsg.AlterClientQuotas:         changes.Alter,
	kmsg.AlterUserSCRAMCredentials: changes.Alter,
	kmsg.CreateDelegationToken:     changes.Create,
	kmsg.RenewDelegationToken:      changes.Alter,
	kmsg.ExpireDelegationToken:     changes.Alter,
	kmsg.UpdateFeatures:            changes.Alter,
	kmsg.AddRaftVoter:              changes.Alter,
	kmsg.RemoveRaftVoter:           changes.Alter,
	kmsg.UnregisterBroker:          changes.Delete,
}

func (c call) actor() changes.Actor {
	actor := changes.Actor{Principal: c.peer.Principal.Type + ":" + c.peer.Principal.Name, ClientID: c.ClientID}
	if c.peer.Host.IsValid() {
		actor.Address = c.peer.Host.String()
	}
	if c.peer.SoftwareName == changes.ConsoleSoftware { // only the client's claim, like its ID
		raw, _ := hex.DecodeString(c.peer.SoftwareVersion)
		if browser, ok := netip.AddrFromSlice(raw); ok {
			actor.ClientID += " for " + browser.String()
		}
	}
	return actor
}

// ownActor stands for this node, when it creates a topic that it needs.
func (h *Handler) ownActor() changes.Actor {
	return changes.Actor{Principal: fmt.Sprint("Node:", h.NodeID)}
}

// attachOrigin reports to the controller on whose behalf a request makes changes.
func (h *Handler) attachOrigin(c call, req kmsg.Request) {
	if actions[c.Key] == "" {
		return
	}
	origin := changes.Origin{Actor: c.actor(), Action: actions[c.Key]}
	if c.Key == kmsg.DeleteTopics.Int16() {
		origin.DeleteDelayMs = h.layers(h.Controller.Image()).DeleteDelayMs()
	}
	origin.Attach(req)
}

// record records a change that the client's request has made outside the metadata.
func (h *Handler) record(c call, kind changes.Kind, name string, items []changes.Item) {
	change := changes.Change{Actor: c.actor(), Action: actions[c.Key], Kind: kind, Name: name, Items: items}
	if kind == changes.Topic {
		change.TopicID = h.topicID(name)
	}
	if len(items) > 0 || change.Action == changes.Delete {
		h.Record(change)
	}
}

func (h *Handler) topicID(name string) string {
	if topic := h.Controller.Image().Topic(name); topic != nil {
		return metadata.FormatID(topic.ID)
	}
	return ""
}

// Record logs a change that was made outside the metadata, and adds it to the history.
func (h *Handler) Record(change changes.Change) { h.recorder.Record(change) }

// HistoryProblems reports this node's changes that are missing from the history.
func (h *Handler) HistoryProblems() []problem.Problem { return h.recorder.Problems() }

func (h *Handler) newRecorder() *history.Recorder {
	return &history.Recorder{
		Node: h.NodeID, Controller: h.Controller, Logger: h.Logger,
		Image: func() *metadata.Image { return h.Controller.Image() },
		Spawn: func(f func(context.Context)) { h.spawn(func() { f(h.ctx) }) },
	}
}

// recordMarkers records the markers that an operator has written to end a hanging transaction.
func (h *Handler) recordMarkers(c call, req *kmsg.WriteTxnMarkersRequest, resp *kmsg.WriteTxnMarkersResponse) {
	if private.IsNode([]byte(c.ClientID)) {
		return
	}
	for i, marker := range resp.Markers {
		outcome := "aborted"
		if req.Markers[i].Committed {
			outcome = "committed"
		}
		for _, topic := range marker.Topics {
			var items []changes.Item
			for _, p := range topic.Partitions {
				if p.ErrorCode == 0 {
					items = append(items, changes.Item{Key: fmt.Sprintf("producer %d in partition %d", marker.ProducerID, p.Partition), New: &outcome})
				}
			}
			h.record(c, changes.Topic, topic.Topic, items)
		}
	}
}
