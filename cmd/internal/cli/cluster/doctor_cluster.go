package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/certchain"
	"odradek/broker/base/passing"
	"odradek/broker/config"
	"odradek/broker/protocol/clientload"
	"odradek/broker/protocol/health"
	"odradek/broker/protocol/paging"
	"odradek/broker/protocol/problem"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/doctor"
	"odradek/internal/admin/operate"
	"odradek/internal/mirror"
)

// examination queries a cluster to build the snapshot that package doctor checks.
type examination struct {
	client *kgo.Client
	admin  *kadm.Client
	// encrypted reports whether the client uses TLS, in which case certificates are checked too.
	encrypted bool
	cluster   *operate.Cluster
	snapshot  *doctor.Cluster
	// mirrorSources holds the mirror.source of topics.
	mirrorSources map[string]string
	// limits holds the retention settings by topic.
	limits map[string]config.Topic
}

// examineCluster connects to the command's cluster and returns the findings.
func examineCluster(command *cobra.Command, seeds []string) ([]doctor.Finding, error) {
	r, err := remote.FromFlags(command, seeds)
	if err != nil {
		return nil, err
	}
	split := make(chan []doctor.Finding, 1)
	go func(servers []string, options []kgo.Opt) {
		split <- compareServers(command.Context(), servers, options)
	}(slices.Clone(r.Servers), r.Options())
	client, err := r.ConnectForDiagnosis(command)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	findings, err := examineWithin(command.Context(), client, r.Config.TLS != nil, remote.RetrierOf(command).Timeout)
	return slices.Insert(findings, 0, <-split...), err
}

// Examine runs the checks of `odradek doctor` on a cluster and returns the findings. The console
// calls it repeatedly, so it waits only briefly for elections to finish.
func Examine(ctx context.Context, client *kgo.Client, isEncrypted bool) ([]doctor.Finding, error) {
	return examineWithin(ctx, client, isEncrypted, remote.QuietPeriod)
}

// partTimeout limits the time spent querying one part of the snapshot, such as consumer groups or
// throttles. A hung node then leaves only that part unknown.
const partTimeout = 15 * time.Second

// examineWithin builds a snapshot of a cluster, runs the checks on it, and returns the findings. It
// waits at most timeout for elections. A failed query is reported as a finding too, unless another
// finding already names its cause.
func examineWithin(ctx context.Context, client *kgo.Client, isEncrypted bool, timeout time.Duration) ([]doctor.Finding, error) {
	deadline := time.Now().Add(timeout)
	cluster, err := operate.Inspect(ctx, client, timeout)
	if err != nil {
		return nil, err
	}
	e := &examination{client: client, admin: kadm.NewClient(client), encrypted: isEncrypted, cluster: cluster, snapshot: &doctor.Cluster{At: time.Now()}}
	e.quorum()
	e.topics()
	e.nodes(ctx)
	e.probeFenced(ctx)
	unreachable := slices.ContainsFunc(cluster.Nodes, func(n operate.Node) bool { return n.Unreachable || e.isStalled(n.ID) })
	for _, part := range []struct {
		what string
		// skip is set if the query would wait for a node or a controller that is known to be down.
		skip   bool
		gather func(context.Context) error
	}{
		{"some topics or settings", false, e.permissions},
		{"the settings of topics", false, e.topicSettings},
		{"replication throttles", cluster.Controller < 0, e.throttles},
		{"unfinished restores and maintenance", false, e.notes},
		{"the topics on full disks", false, e.diskUsage},
		{"deleted topics", false, e.deletedTopics},
		{"ACLs", false, e.acls},
		{"consumer groups", unreachable, e.groups},
		{"mirrors", unreachable && e.hasMirrors(), e.mirrors},
		{"open transactions", unreachable, e.transactions},
		{"the upgrade", unreachable, e.upgrade},
	} {
		if part.skip {
			e.snapshot.Skipped = append(e.snapshot.Skipped, part.what)
			continue
		}
		err := passing.Retry(ctx, time.Until(deadline), func() error {
			ctx, cancel := context.WithTimeout(ctx, partTimeout)
			defer cancel()
			return part.gather(ctx)
		})
		if err != nil {
			e.recordFailure(part.what, err)
		}
	}
	return doctor.ExamineCluster(e.snapshot), ctx.Err()
}

func (e *examination) recordFailure(what string, err error) {
	const shown = 5
	reasons := strings.Split(err.Error(), "\n") // one for each item that failed
	if len(reasons) > shown {
		reasons = append(reasons[:shown], fmt.Sprintf("and %d more", len(reasons)-shown))
	}
	e.snapshot.Unknown = append(e.snapshot.Unknown, fmt.Sprintf("%s (%s)", what, strings.Join(reasons, "; ")))
}

func (e *examination) nodes(ctx context.Context) {
	for _, n := range e.cluster.Nodes {
		node := doctor.Node{ID: n.ID, Address: n.Address, Down: !n.Up, Unreachable: n.Unreachable, NoBroker: n.NoBroker, InQuorum: n.Quorum != ""}
		if n.Up && !e.isStalled(n.ID) {
			e.node(ctx, &node, n.Address)
		}
		e.snapshot.Nodes = append(e.snapshot.Nodes, node)
	}
}

// isStalled reports whether queries to a node would wait for its disk.
func (e *examination) isStalled(id int32) bool {
	return e.snapshot.Verdicts.Of(id).Reason == health.DiskStalled
}

// node queries a running node for its log directories, settings and certificate.
func (e *examination) node(ctx context.Context, node *doctor.Node, address string) {
	ctx, cancel := context.WithTimeout(ctx, remote.QueryTimeout)
	defer cancel()
	if err := e.dirs(ctx, node); err != nil {
		e.recordFailure(fmt.Sprintf("the data directories of node %d", node.ID), err)
	}
	if err := e.settings(ctx, node); err != nil {
		e.recordFailure(fmt.Sprintf("the settings of node %d", node.ID), err)
	} else if err := e.budgets(ctx, node); err != nil { // It needs the same permission.
		e.recordFailure(fmt.Sprintf("the budgets of node %d", node.ID), err)
	}
	if !e.encrypted {
		return
	}
	// Verification is unnecessary: this connection only reads the expiry date and sends no data.
	// Connections that carry data do verify the certificate.
	dialer := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		e.recordFailure(fmt.Sprintf("the certificate of node %d", node.ID), err)
		return
	}
	chain := conn.(*tls.Conn).ConnectionState().PeerCertificates
	first := certchain.FirstToExpire(chain)
	if node.CertificateEnds = first.NotAfter; first != chain[0] {
		node.ExpiringCA = first.Subject.String()
	}
	_ = conn.Close() // Nothing was written, so the error is irrelevant.
}

func (e *examination) dirs(ctx context.Context, node *doctor.Node) error {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Topics = []kmsg.DescribeLogDirsRequestTopic{} // only the directories, no partitions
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

func (e *examination) budgets(ctx context.Context, node *doctor.Node) error {
	resp, err := clientload.BudgetsRequest().RequestWith(ctx, e.client.Broker(int(node.ID)))
	if err == nil {
		node.Budgets, err = clientload.Budgets(resp)
	}
	if err == nil {
		node.Rejections, err = clientload.AttachedRejections(resp)
	}
	return err
}

// describe returns the given keys of resources of one type, or all keys if keys is nil. If some
// resources fail, it returns the others with an error.
func (e *examination) describe(ctx context.Context, node kmsg.Requestor, kind kmsg.ConfigResourceType, names, keys []string) ([]kmsg.DescribeConfigsResponseResource, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms = true
	for _, name := range names {
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName, resource.ConfigNames = kind, name, keys
		req.Resources = append(req.Resources, resource)
	}
	resp, err := paging.DescribeConfigs(ctx, node, req)
	if err != nil {
		return nil, err
	}
	var failures []error
	resp.Resources = slices.DeleteFunc(resp.Resources, func(r kmsg.DescribeConfigsResponseResource) bool {
		err := kerr.ErrorForCode(r.ErrorCode)
		if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) { // An unknown topic was deleted in the meantime.
			failures = append(failures, fmt.Errorf("%s: %w", r.ResourceName, remote.WithMessage(err, cmdutil.Deref(r.ErrorMessage))))
		}
		return err != nil
	})
	return resp.Resources, errors.Join(failures...)
}

func (e *examination) settings(ctx context.Context, node *doctor.Node) error {
	resources, err := e.describe(ctx, e.client, kmsg.ConfigResourceTypeBroker, []string{strconv.Itoa(int(node.ID))}, nil)
	if err != nil {
		return err
	}
	node.Settings, node.Ignored = map[string]string{}, map[string]string{}
	for _, r := range resources {
		for _, c := range r.Configs {
			if c.IsSensitive {
				node.Hidden = append(node.Hidden, c.Name)
			}
			if c.Value == nil {
				continue
			}
			node.Settings[c.Name] = *c.Value
			for _, s := range c.ConfigSynonyms {
				if config.IsOneValue(c.Name) && s.Source == kmsg.ConfigSourceStaticBrokerConfig && cmdutil.Deref(s.Value) != *c.Value {
					node.Ignored[c.Name] = cmdutil.Deref(s.Value)
				}
			}
		}
	}
	return nil
}

func (e *examination) topics() {
	if e.cluster.MovesErr != nil {
		e.recordFailure("reassignments", e.cluster.MovesErr)
	}
	for _, p := range e.cluster.Partitions { // sorted by topic
		if n := len(e.snapshot.Topics); n == 0 || e.snapshot.Topics[n-1].Name != p.Topic {
			e.snapshot.Topics = append(e.snapshot.Topics, doctor.Topic{Name: p.Topic})
		}
		topic := &e.snapshot.Topics[len(e.snapshot.Topics)-1]
		topic.Partitions = append(topic.Partitions, doctor.Partition{
			Index: p.Index, Leader: p.Leader, Replicas: slices.Concat(p.Replicas, p.Removing), ISR: p.ISR, Adding: p.Adding,
		})
	}
}

func (e *examination) topicSettings(ctx context.Context) error {
	var names []string
	for _, t := range e.snapshot.Topics {
		names = append(names, t.Name)
	}
	if len(names) == 0 {
		return nil
	}
	resources, err := e.describe(ctx, e.cluster.Source(), kmsg.ConfigResourceTypeTopic, names, []string{"min.insync.replicas", "unclean.leader.election.enable", config.MirrorSource, "cleanup.policy", "retention.ms", "retention.bytes"})
	e.limits = map[string]config.Topic{}
	e.mirrorSources = map[string]string{}
	for _, r := range resources {
		topic := &e.snapshot.Topics[slices.Index(names, r.ResourceName)]
		values := map[string]string{}
		for _, c := range r.Configs {
			switch value := strings.TrimSpace(cmdutil.Deref(c.Value)); c.Name {
			case "min.insync.replicas":
				var invalid error
				if topic.MinInsync, invalid = strconv.Atoi(value); invalid != nil {
					err = errors.Join(err, fmt.Errorf("%s: %s: %w", topic.Name, c.Name, invalid))
				}
			case config.MirrorSource:
				e.mirrorSources[topic.Name] = value
			case "unclean.leader.election.enable":
				topic.Unclean = strings.EqualFold(value, "true")
			default:
				values[c.Name] = value
			}
		}
		if len(values) > 0 {
			e.limits[topic.Name] = config.Layers{}.Topic(values)
		}
	}
	return err
}

func (e *examination) notes(ctx context.Context) error {
	keys := []string{config.RestoreSource, config.RestoreRunning, config.MaintenanceNodes}
	resources, err := e.describe(ctx, e.cluster.Source(), kmsg.ConfigResourceTypeBroker, []string{""}, keys)
	for _, r := range resources {
		for _, c := range r.Configs {
			switch value := cmdutil.Deref(c.Value); c.Name {
			case config.RestoreSource:
				e.snapshot.Restore.Source = value
			case config.RestoreRunning:
				e.snapshot.Restore.BlocksTopics = value == "true"
			case config.MaintenanceNodes:
				e.snapshot.Maintenance = config.ParseNodes(value)
			}
		}
	}
	return err
}

func (e *examination) throttles(ctx context.Context) error {
	all, err := e.cluster.Throttles(ctx, e.client)
	for _, t := range all {
		if t.InUse {
			continue
		}
		selector := "--entity-type " + t.EntityType + " --entity-name " + t.EntityName
		if t.EntityName == "" {
			selector = "--entity-type " + t.EntityType + " --entity-default"
		}
		e.snapshot.Throttles = append(e.snapshot.Throttles, doctor.Throttle{Entity: t.Entity(), Selector: selector, Key: t.Key, Value: t.Value, ByCommand: t.ByCommand})
	}
	return err
}

func (e *examination) quorum() {
	e.snapshot.NoController = e.cluster.Controller < 0
	if e.cluster.QuorumErr != nil {
		e.recordFailure("the metadata quorum", e.cluster.QuorumErr)
	}
	if e.cluster.Quorum != nil {
		e.heartbeats(e.cluster.Quorum)
		e.snapshot.Verdicts = health.Attached[health.Verdicts](&e.cluster.Quorum.UnknownTags)
	}
	for _, probed := range e.cluster.Voters {
		at := slices.IndexFunc(e.snapshot.Voters, func(v doctor.Voter) bool { return v.ID == probed.ID && !v.Probed })
		if at < 0 {
			at, e.snapshot.Voters = len(e.snapshot.Voters), append(e.snapshot.Voters, doctor.Voter{ID: probed.ID, Silent: -1})
		}
		voter := &e.snapshot.Voters[at]
		voter.Address, voter.Probed, voter.Reachable = probed.Address, true, probed.Reachable
	}
	e.snapshot.Prober, e.snapshot.ProbeTime = e.cluster.Prober, e.cluster.QuorumAt.Sub(e.cluster.ProbedAt)
}

// heartbeats adds the quorum's voters to the snapshot, each with the time since the active
// controller last heard from it.
func (e *examination) heartbeats(quorum *quorumState) {
	now := e.cluster.QuorumAt
	at := now // by the controller's clock
	for _, v := range slices.Concat(quorum.CurrentVoters, quorum.Observers) {
		if v.ReplicaID == quorum.LeaderID && v.LastFetchTimestamp > 0 {
			at = time.UnixMilli(v.LastFetchTimestamp)
		}
	}
	e.snapshot.ControllerAhead = at.Sub(now)
	for _, v := range quorum.CurrentVoters {
		voter := doctor.Voter{ID: v.ReplicaID, Silent: -1}
		if v.LastFetchTimestamp > 0 {
			voter.Silent = max(at.Sub(time.UnixMilli(v.LastFetchTimestamp)), 0)
		}
		e.snapshot.Voters = append(e.snapshot.Voters, voter)
	}
}

// hasMirrors reports whether a mirror has ever reported to this cluster.
func (e *examination) hasMirrors() bool {
	return slices.ContainsFunc(e.snapshot.Topics, func(t doctor.Topic) bool { return t.Name == mirror.HealthTopic })
}

// mirrors adds the reports of the mirrors that copy to this cluster. It needs topicSettings.
func (e *examination) mirrors(ctx context.Context) error {
	if !e.hasMirrors() {
		return nil
	}
	reports, err := mirror.ReadReports(ctx, e.client, e.mirrorSources)
	for _, r := range reports {
		m := doctor.Mirror{Topic: r.Topic, Lag: r.Lag(), Problem: r.Problem, Running: r.IsRunning(time.Now()), Once: r.Once, Skipped: r.Skipped}
		if !m.Running {
			m.Lag = time.Since(r.Complete)
		}
		e.snapshot.Mirrors = append(e.snapshot.Mirrors, m)
	}
	return err
}

// hangingAge is how long an open transaction must have been idle before doctor asks its coordinator
// whether the transaction is hanging.
const hangingAge = time.Minute

func (e *examination) transactions(ctx context.Context) error {
	var led []remote.Partition
	for _, t := range e.snapshot.Topics {
		for _, p := range t.Partitions {
			if p.Leader >= 0 {
				led = append(led, remote.Partition{Topic: t.Name, Index: p.Index})
			}
		}
	}
	e.snapshot.Transactions = nil // Discard the results of an earlier attempt.
	hanging, err := e.findHanging(ctx, led)
	for _, p := range hanging {
		e.snapshot.Transactions = append(e.snapshot.Transactions, doctor.Transaction{
			Topic: p.Topic, Partition: p.Partition, ProducerID: p.ProducerID, Start: p.CurrentTransactionStartOffset, Last: time.UnixMilli(p.LastTimestamp),
		})
	}
	return err
}

// findHanging returns the hanging transactions in partitions, which are sorted by topic. If the query
// is rejected, it queries each topic separately, so that one topic does not hide the others.
func (e *examination) findHanging(ctx context.Context, partitions []remote.Partition) ([]remote.ActiveProducer, error) {
	before := e.snapshot.At.Add(-hangingAge)
	hanging, err := remote.FindHanging(ctx, e.client, -1, before, partitions)
	if !passing.IsRejection(err) {
		return hanging, err
	}
	var failures []error
	for len(partitions) > 0 {
		topic, n := partitions[0].Topic, 1
		for n < len(partitions) && partitions[n].Topic == topic {
			n++
		}
		found, err := remote.FindHanging(ctx, e.client, -1, before, partitions[:n])
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", topic, err))
		}
		hanging, partitions = append(hanging, found...), partitions[n:]
	}
	return hanging, errors.Join(failures...)
}

func (e *examination) upgrade(ctx context.Context) error {
	status, err := fetchUpgradeStatus(ctx, e.client)
	if err != nil {
		return err
	}
	e.snapshot.Level, e.snapshot.Newest = status.Level, status.Newest
	for _, node := range status.Nodes {
		// A node that is down may still run the previous release, so count it as supporting only
		// the finalized level.
		e.snapshot.Newest = min(e.snapshot.Newest, max(node.Newest, status.Level))
	}
	return nil
}
