// Package groups describes classic, consumer, share and streams groups over Kafka's protocol, and
// reads and changes their positions and settings.
package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/protocol/paging"
)

// Share is the type of share groups, whose offsets are managed with separate APIs.
const Share = "Share"

// Group is a group of any type.
type Group struct {
	Group, State, Type string
	Coordinator        string // HOST:PORT (ID)
	Assignor           string
	Epoch              int32 // -1 if unknown, as for classic groups
	AssignmentEpoch    int32
	Members            []Member
}

// Member is a member of a group of any type, with its assignment.
type Member struct {
	ID, Host, ClientID string
	Partitions         kadm.TopicsSet
	InstanceID         string         `json:",omitempty"`
	Epoch              int32          // -1 if unknown, as in classic groups
	Target             kadm.TopicsSet `json:",omitempty"` // its target assignment
}

func coordinatorText(b kadm.BrokerDetail) string {
	return fmt.Sprintf("%s:%d (%d)", b.Host, b.Port, b.NodeID)
}

// Describe describes a group of any type. The error wraps kerr.GroupIDNotFound if the group does
// not exist.
func Describe(ctx context.Context, client *kgo.Client, id string) (Group, error) {
	for i, describe := range []func(context.Context, *kgo.Client, string) (Group, error){describeConsumers, describeClassic, describeShare, describeStreams} {
		g, err := describe(ctx, client, id)
		unsupported := i > 1 && !passing.Is(err) // older brokers know neither share nor streams groups
		if err == nil || !errors.Is(err, kerr.GroupIDNotFound) && !unsupported {
			g.Group = id
			if err != nil {
				err = fmt.Errorf("group %s: %w", id, err)
			}
			return g, err
		}
	}
	return Group{Group: id}, fmt.Errorf("group %s: %w", id, kerr.GroupIDNotFound)
}

func describeConsumers(ctx context.Context, client *kgo.Client, id string) (Group, error) {
	found, err := kadm.NewClient(client).DescribeConsumerGroups(ctx, id)
	d := found[id]
	err = cmp.Or(err, d.Err)
	if passing.IsUnsupported(err) {
		return Group{}, kerr.GroupIDNotFound // Such a broker has only classic groups.
	}
	if err != nil {
		return Group{}, err
	}
	g := Group{Type: "Consumer", State: d.State, Coordinator: coordinatorText(d.Coordinator), Assignor: d.AssignorName, Epoch: d.Epoch, AssignmentEpoch: d.AssignmentEpoch}
	for _, m := range d.Members {
		g.Members = append(g.Members, Member{m.MemberID, m.ClientHost, m.ClientID, m.Assignment, stringOrEmpty(m.InstanceID), m.MemberEpoch, m.TargetAssignment})
	}
	return g, nil
}

func describeClassic(ctx context.Context, client *kgo.Client, id string) (Group, error) {
	found, err := kadm.NewClient(client).DescribeGroups(ctx, id)
	d := found[id]
	if err = cmp.Or(err, d.Err); err != nil {
		return Group{}, err
	}
	if d.State == "Dead" { // Brokers before Kafka 4.0 report an unknown group this way.
		return Group{}, kerr.GroupIDNotFound
	}
	g := Group{Type: "Classic", State: d.State, Coordinator: coordinatorText(d.Coordinator), Assignor: d.Protocol, Epoch: -1, AssignmentEpoch: -1}
	assigned, err := classicAssignments(ctx, client, d.Members)
	if err != nil {
		return Group{}, err
	}
	for i, m := range d.Members {
		g.Members = append(g.Members, Member{m.MemberID, m.ClientHost, m.ClientID, assigned[i], stringOrEmpty(m.InstanceID), -1, nil})
	}
	return g, nil
}

func describeShare(ctx context.Context, client *kgo.Client, id string) (Group, error) {
	found, err := kadm.NewClient(client).DescribeShareGroups(ctx, id)
	d := found[id]
	if err = cmp.Or(err, d.Err); err != nil {
		return Group{}, err
	}
	g := Group{Type: Share, State: d.GroupState, Coordinator: coordinatorText(d.Coordinator), Assignor: d.Assignor, Epoch: d.GroupEpoch, AssignmentEpoch: d.AssignmentEpoch}
	for _, m := range d.Members {
		g.Members = append(g.Members, Member{m.MemberID, m.ClientHost, m.ClientID, m.Assignment, "", m.MemberEpoch, nil})
	}
	return g, nil
}

func describeStreams(ctx context.Context, client *kgo.Client, id string) (Group, error) {
	coordinator := kadm.NewClient(client).FindGroupCoordinators(ctx, id)[id]
	if coordinator.Err != nil {
		return Group{}, coordinator.Err
	}
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups = []string{id}
	resp, err := req.RequestWith(ctx, client.Broker(int(coordinator.NodeID)))
	if err != nil {
		return Group{}, err
	}
	d := resp.Groups[0]
	if err := kerr.ErrorForCode(d.ErrorCode); err != nil {
		return Group{}, err
	}
	g := Group{
		Type: "Streams", State: d.State, Assignor: stringOrEmpty(d.AssignorName), Epoch: d.Epoch, AssignmentEpoch: d.AssignmentEpoch,
		Coordinator: coordinatorText(kadm.BrokerDetail{NodeID: coordinator.NodeID, Host: coordinator.Host, Port: coordinator.Port}),
	}
	for _, m := range d.Members {
		g.Members = append(g.Members, Member{m.MemberID, m.ClientHost, m.ClientID, partitionsOf(m.Assignment.ActiveTasks, d.Topology), stringOrEmpty(m.InstanceID), m.MemberEpoch, partitionsOf(m.TargetAssignment.ActiveTasks, d.Topology)})
	}
	return g, nil
}

// partitionsOf returns the partitions that the tasks of a streams application read.
func partitionsOf(tasks []kmsg.TaskIDs, topology *kmsg.StreamsGroupDescribeResponseGroupTopology) kadm.TopicsSet {
	partitions := kadm.TopicsSet{}
	if topology == nil {
		return partitions
	}
	for _, task := range tasks {
		for _, part := range topology.Subtopologies {
			if part.SubtopologyID != task.SubtopologyID {
				continue
			}
			for _, topic := range part.SourceTopics {
				partitions.Add(topic, task.Partitions...)
			}
			for _, topic := range part.RepartitionSourceTopics {
				partitions.Add(topic.Topic, task.Partitions...)
			}
		}
	}
	return partitions
}

// Listed is an entry in the result of List.
type Listed struct {
	kadm.ListedGroup
	Type string // Classic, Consumer, Share or Streams
}

// HasMembers reports whether the group is known to have members.
func (l Listed) HasMembers() bool { return l.State != "" && l.State != "Empty" && l.State != "Dead" }

// typeName capitalizes a group type as Kafka's tools do, for example "Classic".
func typeName(name string) string {
	if name == "" {
		return ""
	}
	return strings.ToUpper(name[:1]) + strings.ToLower(name[1:])
}

// List returns the groups of all coordinators, sorted by ID.
func List(ctx context.Context, client *kgo.Client) ([]Listed, error) {
	listed := []Listed{}
	newRequest := func(tags kmsg.Tags) kmsg.Request { return &kmsg.ListGroupsRequest{UnknownTags: tags} }
	err := paging.List(ctx, client, newRequest, func(node int32, page *kmsg.ListGroupsResponse) (kmsg.Tags, int16) {
		for _, g := range page.Groups {
			listed = append(listed, Listed{kadm.ListedGroup{Coordinator: node, Group: g.Group, ProtocolType: g.ProtocolType, State: g.GroupState}, typeName(g.GroupType)})
		}
		return page.UnknownTags, page.ErrorCode
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(listed, func(a, b Listed) int { return strings.Compare(a.Group, b.Group) })
	return listed, nil
}

// ListByID is like List, but returns a map.
func ListByID(ctx context.Context, client *kgo.Client) (map[string]Listed, error) {
	listed, err := List(ctx, client)
	byID := make(map[string]Listed, len(listed))
	for _, g := range listed {
		byID[g.Group] = g
	}
	return byID, err
}

// FetchOffsets returns the committed offsets of any number of groups. A group whose offsets don't
// fit in a response gets an error that wraps kerr.MessageTooLarge, and does not affect the others.
func FetchOffsets(ctx context.Context, client *kgo.Client, ids []string) kadm.FetchOffsetsResponses {
	all := kadm.FetchOffsetsResponses{}
	_ = paging.InParts(ids, func(part []string) error { // Each group has its own error.
		fetched := kadm.NewClient(client).FetchManyOffsets(ctx, part...)
		for id, each := range fetched {
			if !paging.IsTooLarge(each.Err) {
				continue
			}
			if len(part) > 1 {
				return each.Err
			}
			fetched[id] = kadm.FetchOffsetsResponse{Group: id, Err: fmt.Errorf("its offsets don't fit in a response: %w", kerr.MessageTooLarge)}
		}
		maps.Copy(all, fetched)
		return nil
	})
	return all
}

func stringOrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
