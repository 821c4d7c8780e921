package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/admin/operate"
)

// overview summarizes the state of the cluster.
type overview struct {
	ID         string         `json:"id"`
	Nodes      []operate.Node `json:"nodes"`
	Topics     int            `json:"topics"`
	Partitions int            `json:"partitions"`
	Offline    int            `json:"offline"` // partitions without a reachable leader
	Lacking    int            `json:"lacking"` // under-replicated partitions
	Moving     int            `json:"moving"`
	// Controller is the ID of the active controller, or -1. QuorumLost reports that too few voters
	// are reachable to elect one.
	Controller int32    `json:"controller"`
	QuorumLost bool     `json:"quorum_lost"`
	Quorum     []member `json:"quorum"`
}

func describeCluster(c *call) (any, error) {
	// Do not wait for an election to finish: the browser polls, and shows elections in progress.
	cluster, err := operate.Inspect(c.Context(), c.client, 0)
	if err != nil {
		return nil, err
	}
	if errors.Is(cluster.MovesErr, kerr.ClusterAuthorizationFailed) {
		return nil, cluster.MovesErr
	}
	if err := cluster.LoadDisks(c.Context(), c.client); err != nil {
		return nil, err
	}
	view := overview{
		ID: cluster.ID, Nodes: cluster.Nodes, Partitions: len(cluster.Partitions),
		Controller: cluster.Controller, QuorumLost: cluster.QuorumLost(), Quorum: membersOf(cluster.Quorum, cluster.Voters),
	}
	for i, p := range cluster.Partitions { // sorted by topic
		if i == 0 || cluster.Partitions[i-1].Topic != p.Topic {
			view.Topics++
		}
		switch unreachable := cluster.UnreachableOf(p.ISR); {
		case p.Leader < 0 || slices.Contains(unreachable, p.Leader):
			view.Offline++
		case len(p.ISR)-len(unreachable) < len(p.Replicas):
			view.Lacking++
		}
		if p.Moving() {
			view.Moving++
		}
	}
	return view, nil
}

// describeNode returns a broker's configuration. The broker hides sensitive values.
func describeNode(c *call) (any, error) {
	id, err := c.input("id").id("id")
	if err != nil {
		return nil, err
	}
	metadata, err := c.admin.BrokerMetadata(c.Context())
	if err != nil {
		return nil, err
	}
	if !slices.Contains(metadata.Brokers.NodeIDs(), id) {
		return nil, httpError(http.StatusNotFound, fmt.Sprintf("Node %d is not a running broker of this cluster, so its configuration can't be shown.", id))
	}
	return c.settings(kmsg.ConfigResourceTypeBroker, fmt.Sprint(id))
}

// member is a member of the metadata quorum. Unknown numbers are -1.
type member struct {
	ID       int32  `json:"id"`
	Role     string `json:"role"` // leader, voter or observer
	Lag      int64  `json:"lag"`  // in records of the quorum's log
	SilentMs int64  `json:"silent"`
	// Unreachable reports that a voter has not responded to a probe.
	Unreachable bool `json:"unreachable,omitempty"`
}

func describeQuorum(c *call) (any, error) {
	quorum, err := operate.DescribeQuorum(c.Context(), c.client)
	if err != nil {
		return nil, err
	}
	return membersOf(quorum, nil), nil
}

// membersOf lists the members of the metadata quorum. If there is no active controller, quorum is
// nil, and the list has only the voters in probed.
func membersOf(quorum *operate.QuorumState, probed []operate.Voter) []member {
	members := []member{}
	if quorum == nil {
		for _, v := range probed {
			members = append(members, member{v.ID, "voter", -1, -1, !v.Reachable})
		}
		return members
	}
	add := func(all []kmsg.DescribeQuorumResponseTopicPartitionReplicaState, role string) {
		for _, m := range all {
			each := member{m.ReplicaID, role, -1, -1, slices.ContainsFunc(probed, func(v operate.Voter) bool { return v.ID == m.ReplicaID && !v.Reachable })}
			if m.ReplicaID == quorum.LeaderID {
				each.Role = "leader"
			}
			if m.LogEndOffset >= 0 {
				each.Lag = max(quorum.HighWatermark-m.LogEndOffset, 0)
			}
			if m.LastFetchTimestamp > 0 {
				each.SilentMs = max(time.Now().UnixMilli()-m.LastFetchTimestamp, 0)
			}
			members = append(members, each)
		}
	}
	add(quorum.CurrentVoters, "voter")
	add(quorum.Observers, "observer")
	return members
}

// listFindings returns the findings of `odradek doctor`.
func listFindings(c *call) (any, error) {
	if c.console.Examine == nil {
		return nil, httpError(http.StatusNotFound, "Cluster diagnosis is not available on this node.")
	}
	return c.console.Examine(c.Context(), c.client, c.isEncrypted)
}

// moveRow is a partition that is being moved.
type moveRow struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	To        []int32 `json:"to"` // the replicas after the move
	Adding    []int32 `json:"adding"`
	Removing  []int32 `json:"removing"`
	Copied    int64   `json:"copied"` // bytes that the new replicas have so far, or -1 if unknown
	Bytes     int64   `json:"bytes"`  // bytes that they will have in total
}

func listMoves(c *call) (any, error) {
	moving, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(c.Context(), c.client) // kadm can't list all
	if err == nil {
		err = kerr.ErrorForCode(moving.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	rows, topics := []moveRow{}, kadm.TopicsSet{}
	for _, t := range moving.Topics {
		for _, m := range t.Partitions {
			rows = append(rows, moveRow{
				Topic: t.Topic, Partition: m.Partition, Adding: append([]int32{}, m.AddingReplicas...), Removing: append([]int32{}, m.RemovingReplicas...), Copied: -1, Bytes: -1,
				To: slices.DeleteFunc(m.Replicas, func(id int32) bool { return slices.Contains(m.RemovingReplicas, id) }),
			})
			topics.Add(t.Topic, m.Partition)
		}
	}
	slices.SortFunc(rows, func(a, b moveRow) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	page := paginate(c, rows, nil)
	if len(topics) == 0 {
		return page, nil
	}
	ctx, cancel := context.WithTimeout(c.Context(), detailTimeout)
	defer cancel()
	disks, err := c.admin.DescribeAllLogDirs(ctx, topics) // It returns the responses of the other nodes too.
	page.Missing = missing("The progress of some moves is unknown.", err)
	for i := range page.Rows {
		page.Rows[i].setProgress(disks)
	}
	return page, nil
}

// setProgress sets Copied and Bytes from the sizes of the replicas, if all new replicas' nodes and
// one of the old replicas have reported them.
func (m *moveRow) setProgress(disks kadm.DescribedAllLogDirs) {
	largest, copied := int64(-1), int64(0)
	disks.Each(func(d kadm.DescribedLogDir) {
		if replica, ok := d.Topics.Lookup(m.Topic, m.Partition); ok && slices.Contains(m.Adding, replica.Broker) {
			copied += replica.Size
		} else if ok {
			largest = max(largest, replica.Size)
		}
	})
	if largest >= 0 && !slices.ContainsFunc(m.Adding, func(id int32) bool { return len(disks[id]) == 0 }) {
		m.Copied, m.Bytes = copied, largest*int64(len(m.Adding))
	}
}

func nodesText(ids []int32) string {
	if len(ids) == 0 {
		return "no node"
	}
	return "nodes " + strings.Trim(strings.ReplaceAll(fmt.Sprint(ids), " ", ", "), "[]")
}

// movePartition reassigns a partition. With Cancel, it stops the reassignment in progress.
func movePartition(c *call) (*change, error) {
	params, err := decodeParams[struct {
		Topic     string
		Partition input
		Replicas  input // the first is the preferred leader
		Cancel    bool
	}](c)
	if err != nil {
		return nil, err
	}
	t, err := c.topic(params.Topic)
	if err != nil {
		return nil, err
	}
	index, err := params.Partition.partition("partition", t)
	if err != nil {
		return nil, err
	}
	var replicas []int32
	if !params.Cancel {
		if replicas, err = c.targetNodes(params.Replicas); err != nil {
			return nil, err
		}
	}
	p := t.Partitions[index]
	name := fmt.Sprintf("%s, partition %d", params.Topic, index)
	planned := &change{Title: "Move " + name, Confirm: "Move", Effects: []effect{{"Replicas", nodesText(p.Replicas), nodesText(replicas)}}}
	if params.Cancel {
		planned.Title, planned.Confirm, planned.Effects[0].After = "Cancel the move of "+name, "Cancel the move", "the replicas before the move"
	} else if len(replicas) < len(p.Replicas) {
		planned.Warnings = c.fewerReplicasWarnings(params.Topic, len(replicas))
	}
	planned.apply = func(c *call) error {
		var req kadm.AlterPartitionAssignmentsReq
		if params.Cancel {
			req.CancelAssign(params.Topic, index)
		} else {
			req.Assign(params.Topic, index, replicas)
		}
		responses, err := c.admin.AlterPartitionAssignments(c.Context(), req)
		responses.Each(func(a kadm.AlterPartitionAssignmentsResponse) { err = cmp.Or(err, brokerError(a.Err, a.ErrMessage)) })
		return err
	}
	return planned, nil
}

// targetNodes parses the replicas of a move.
func (c *call) targetNodes(in input) ([]int32, error) {
	if in.isEmpty() {
		return nil, fieldError("replicas", "Enter the IDs of the target nodes.")
	}
	ids, err := in.ids("replicas")
	if err != nil {
		return nil, err
	}
	running, err := c.admin.BrokerMetadata(c.Context())
	if err != nil {
		return nil, err
	}
	for i, id := range ids {
		if !slices.Contains(running.Brokers.NodeIDs(), id) || slices.Contains(ids[:i], id) {
			return nil, fieldError("replicas", "Node %d is not running, or is listed twice.", id)
		}
	}
	return ids, nil
}

func (c *call) fewerReplicasWarnings(topic string, replicas int) []string {
	warnings := []string{"The partition keeps only " + english.Plural(replicas, "replica", "") + ", and so survives fewer failures."}
	settings, err := c.settings(kmsg.ConfigResourceTypeTopic, topic)
	if err != nil { // They need a further permission.
		return append(warnings, "That may be fewer than its min.insync.replicas, which can't be read.")
	}
	for _, s := range settings {
		if required, _ := strconv.Atoi(s.Value); s.Key == "min.insync.replicas" && required > replicas {
			warnings = append(warnings, "That is fewer than its min.insync.replicas of "+s.Value+".")
		}
	}
	return warnings
}

// electLeaders runs a preferred leader election for the partitions whose preferred leader is in
// sync.
func electLeaders(c *call) (*change, error) {
	found, err := c.admin.Metadata(c.Context())
	if err != nil {
		return nil, err
	}
	planned, partitions := &change{Title: "Elect preferred leaders", Confirm: "Elect"}, kadm.TopicsSet{}
	for _, t := range found.Topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			if len(p.Replicas) > 0 && p.Leader != p.Replicas[0] && slices.Contains(p.ISR, p.Replicas[0]) {
				partitions.Add(t.Topic, p.Partition)
				planned.Effects = append(planned.Effects, effect{fmt.Sprintf("%s, partition %d", t.Topic, p.Partition), fmt.Sprintf("node %d leads", p.Leader), fmt.Sprintf("node %d leads", p.Replicas[0])})
			}
		}
	}
	if len(partitions) == 0 {
		return nil, httpError(http.StatusConflict, "Every partition is led by its preferred leader, or that one is not in sync.")
	}
	planned.apply = func(c *call) error {
		results, err := c.admin.ElectLeaders(c.Context(), kadm.ElectPreferredReplica, partitions)
		for topic, each := range results {
			for index, result := range each {
				if err == nil && result.Err != nil && !errors.Is(result.Err, kerr.ElectionNotNeeded) {
					err = httpError(http.StatusConflict, fmt.Sprintf("Not all leaders were elected. %s, partition %d: %s", topic, index, explain(result.Err).Text))
				}
			}
		}
		return err
	}
	return planned, nil
}
