package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/internal/doctor"
	"odradek/internal/groups"
	"odradek/internal/operate"
	"odradek/internal/problem"
)

// examination gathers the picture of a cluster.
type examination struct {
	client *kgo.Client
	admin  *kadm.Client
	// encrypted says that the client's connections are, so that nodes have certificates.
	encrypted bool
	picture   *doctor.Cluster
}

// growthAfter is the time between two looks at the ends of partitions, by which a growing lag is told from an old one.
const growthAfter = time.Second

// examineCluster returns what is wrong with the cluster of a command.
func examineCluster(command *cobra.Command, seeds []string) ([]doctor.Finding, error) {
	r, err := remoteOf(command, seeds)
	if err != nil {
		return nil, err
	}
	client, err := r.connect(command)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return examine(command.Context(), client, r.config.TLS != nil)
}

// examine asks a cluster for everything that the checks look at, and returns what is wrong with it. What can't be asked for is a finding, but for the nodes
// themselves.
func examine(ctx context.Context, client *kgo.Client, isEncrypted bool) ([]doctor.Finding, error) {
	e := &examination{client: client, admin: kadm.NewClient(client), encrypted: isEncrypted, picture: &doctor.Cluster{At: time.Now()}}
	if err := e.nodes(ctx); err != nil {
		return nil, err
	}
	for _, part := range []struct {
		what   string
		gather func(context.Context) error
	}{
		{"partitions", e.topics}, {"the settings of topics", e.topicSettings}, {"reassignments", e.moves}, {"the metadata quorum", e.quorum},
		{"consumer groups", e.groups}, {"open transactions", e.transactions}, {"the upgrade", e.upgrade},
	} {
		if err := part.gather(ctx); err != nil {
			e.unknown(part.what, err)
		}
	}
	return doctor.ExamineCluster(e.picture), ctx.Err()
}

func (e *examination) unknown(what string, err error) {
	e.picture.Unknown = append(e.picture.Unknown, fmt.Sprintf("%s (%v)", what, err))
}

func (e *examination) nodes(ctx context.Context) error {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	cluster, err := req.RequestWith(ctx, e.client)
	if err == nil {
		err = kerr.ErrorForCode(cluster.ErrorCode)
	}
	if err != nil {
		return err
	}
	slices.SortFunc(cluster.Brokers, func(a, b kmsg.DescribeClusterResponseBroker) int { return int(a.NodeID) - int(b.NodeID) })
	for _, broker := range cluster.Brokers {
		node := doctor.Node{ID: broker.NodeID, Down: broker.IsFenced}
		if !node.Down {
			e.node(ctx, &node, net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port))))
		}
		e.picture.Nodes = append(e.picture.Nodes, node)
	}
	return nil
}

// node asks a running node about itself.
func (e *examination) node(ctx context.Context, node *doctor.Node, address string) {
	ctx, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	if err := e.dirs(ctx, node); err != nil {
		e.unknown(fmt.Sprintf("the data directories of node %d", node.ID), err)
	}
	if err := e.settings(ctx, node); err != nil {
		e.unknown(fmt.Sprintf("the settings of node %d", node.ID), err)
	}
	if !e.encrypted {
		return
	}
	// Whose certificate it is doesn't matter here: nothing is sent, and connections with data check it.
	dialer := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		e.unknown(fmt.Sprintf("the certificate of node %d", node.ID), err)
		return
	}
	node.CertificateEnds = conn.(*tls.Conn).ConnectionState().PeerCertificates[0].NotAfter
	_ = conn.Close() // it has done its work
}

func (e *examination) dirs(ctx context.Context, node *doctor.Node) error {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Topics = []kmsg.DescribeLogDirsRequestTopic{} // of the directories only
	resp, err := req.RequestWith(ctx, e.client.Broker(int(node.ID)))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return err
	}
	for _, d := range resp.Dirs {
		problems, err := problem.Attached(&d)
		if err != nil {
			return fmt.Errorf("decode the problems of %s: %w", d.Dir, err)
		}
		node.Dirs = append(node.Dirs, doctor.Dir{
			Path: d.Dir, Total: d.TotalBytes, Usable: d.UsableBytes, Failed: d.ErrorCode != 0, Cordoned: d.IsCordoned, Problems: problems,
		})
	}
	return nil
}

// describe asks for the configuration of resources of a type, of some keys or of all.
func (e *examination) describe(ctx context.Context, kind kmsg.ConfigResourceType, names, keys []string) ([]kmsg.DescribeConfigsResponseResource, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms = true
	for _, name := range names {
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName, resource.ConfigNames = kind, name, keys
		req.Resources = append(req.Resources, resource)
	}
	resp, err := req.RequestWith(ctx, e.client)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, withMessage(err, text(r.ErrorMessage))
		}
	}
	return resp.Resources, nil
}

func (e *examination) settings(ctx context.Context, node *doctor.Node) error {
	resources, err := e.describe(ctx, kmsg.ConfigResourceTypeBroker, []string{strconv.Itoa(int(node.ID))}, nil)
	if err != nil {
		return err
	}
	node.Settings, node.Ignored = map[string]string{}, map[string]string{}
	for _, r := range resources {
		for _, c := range r.Configs {
			if c.Value == nil {
				continue
			}
			node.Settings[c.Name] = *c.Value
			for _, s := range c.ConfigSynonyms {
				if config.IsOneValue(c.Name) && s.Source == kmsg.ConfigSourceStaticBrokerConfig && text(s.Value) != *c.Value {
					node.Ignored[c.Name] = text(s.Value)
				}
			}
		}
	}
	return nil
}

func (e *examination) topics(ctx context.Context) error {
	all, err := e.admin.Metadata(ctx)
	if err != nil {
		return err
	}
	for _, t := range all.Topics.Sorted() {
		topic := doctor.Topic{Name: t.Topic}
		for _, p := range t.Partitions.Sorted() {
			topic.Partitions = append(topic.Partitions, doctor.Partition{Index: p.Partition, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR})
		}
		e.picture.Topics = append(e.picture.Topics, topic)
	}
	return nil
}

func (e *examination) topicSettings(ctx context.Context) error {
	var names []string
	for _, t := range e.picture.Topics {
		names = append(names, t.Name)
	}
	if len(names) == 0 {
		return nil
	}
	resources, err := e.describe(ctx, kmsg.ConfigResourceTypeTopic, names, []string{"min.insync.replicas", "unclean.leader.election.enable"})
	if err != nil {
		return err
	}
	for _, r := range resources {
		topic := &e.picture.Topics[slices.Index(names, r.ResourceName)]
		for _, c := range r.Configs {
			switch c.Name {
			case "min.insync.replicas":
				if topic.MinInsync, err = strconv.Atoi(text(c.Value)); err != nil {
					return err
				}
			case "unclean.leader.election.enable":
				topic.Unclean = text(c.Value) == "true"
			}
		}
	}
	return nil
}

func (e *examination) moves(ctx context.Context) error {
	all, err := e.admin.ListPartitionReassignments(ctx, nil)
	if err != nil {
		return err
	}
	for i := range e.picture.Topics {
		t := &e.picture.Topics[i]
		for j := range t.Partitions {
			t.Partitions[j].Adding = all[t.Name][t.Partitions[j].Index].AddingReplicas
		}
	}
	return nil
}

func (e *examination) quorum(ctx context.Context) error {
	quorum, err := operate.DescribeQuorum(ctx, e.client)
	if err != nil {
		return err
	}
	now := time.Now()
	at := now // by the controller's clock
	for _, v := range slices.Concat(quorum.CurrentVoters, quorum.Observers) {
		if v.ReplicaID == quorum.LeaderID && v.LastFetchTimestamp > 0 {
			at = time.UnixMilli(v.LastFetchTimestamp)
		}
	}
	e.picture.ControllerAhead = at.Sub(now)
	for _, v := range quorum.CurrentVoters {
		voter := doctor.Voter{ID: v.ReplicaID, Silent: -1}
		if v.LastFetchTimestamp > 0 {
			voter.Silent = max(at.Sub(time.UnixMilli(v.LastFetchTimestamp)), 0)
		}
		e.picture.Voters = append(e.picture.Voters, voter)
	}
	return nil
}

// groups looks at those that have offsets and no members. The others have somebody who knows how far they are.
func (e *examination) groups(ctx context.Context) error {
	listed, err := groups.List(ctx, e.client)
	if err != nil {
		return err
	}
	listed = slices.DeleteFunc(listed, func(g groups.Listed) bool { return g.State != "Empty" })
	if len(listed) == 0 {
		return nil
	}
	before, err := groups.ProgressOfAll(ctx, e.client, listed)
	if err != nil {
		return err
	}
	select {
	case <-time.After(growthAfter):
	case <-ctx.Done():
		return ctx.Err()
	}
	after, err := groups.ProgressOfAll(ctx, e.client, listed)
	if err != nil {
		return err
	}
	for _, g := range listed {
		was, is := before[g.Group], after[g.Group]
		group := doctor.Group{Name: g.Group, Lag: groups.TotalLag(is)}
		for i := range min(len(was), len(is)) {
			if was[i].End >= 0 && is[i].Lag > 0 && was[i].Topic == is[i].Topic && was[i].Partition == is[i].Partition {
				group.Grew += is[i].End - was[i].End
			}
		}
		e.picture.Groups = append(e.picture.Groups, group)
	}
	return nil
}

// hangsAfter is the age of a transaction's last record from which on a coordinator must know of it.
const hangsAfter = time.Minute

func (e *examination) transactions(ctx context.Context) error {
	var led []partitionID
	for _, t := range e.picture.Topics {
		for _, p := range t.Partitions {
			if p.Leader >= 0 {
				led = append(led, partitionID{t.Name, p.Index})
			}
		}
	}
	hanging, err := findHanging(ctx, e.client, -1, e.picture.At.Add(-hangsAfter), led)
	for _, p := range hanging {
		e.picture.Transactions = append(e.picture.Transactions, doctor.Transaction{
			Topic: p.Topic, Partition: p.Partition, ProducerID: p.ProducerID, Start: p.CurrentTransactionStartOffset, Last: time.UnixMilli(p.LastTimestamp),
		})
	}
	return err
}

func (e *examination) upgrade(ctx context.Context) error {
	status, err := readUpgrade(ctx, e.client)
	if err != nil {
		return err
	}
	e.picture.Level, e.picture.Newest = status.Level, status.Newest
	for _, node := range status.Nodes {
		e.picture.Newest = min(e.picture.Newest, max(node.Newest, status.Level)) // one that is down may be of the release before
	}
	return nil
}
