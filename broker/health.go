package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/internal/vitals"
	"odradek/broker/metrics"
	"odradek/broker/protocol/health"
	"odradek/broker/replica"
	"odradek/broker/server"
)

var (
	errIsolated = errors.New("isolated: this node reaches neither a controller nor another broker")
	errOutdated = errors.New("outdated: this node was fenced or demoted, and can't update its metadata")
)

func (b *Broker) openVitals() {
	b.vitals = vitals.New(vitals.Config{
		NodeID: b.node.ID, Controller: b.controller, Net: b.nodesNet, Disk: b.options.Env.Disk, Dirs: b.reserves.byDir,
		MetadataDir: b.node.MetadataDir, Session: b.node.Control.SessionTimeout, Logger: b.loggers.Logger("controller"),
		AwaitsDisk:     func(dir string) bool { return b.replicas != nil && b.replicas.AwaitsDisk(dir) },
		RejectsClients: b.rejectsClients,
	})
}

// rejectsClients reports whether a listener is full, has an expired certificate, or lacks token keys.
func (b *Broker) rejectsClients() bool {
	for _, certificate := range b.metrics.certificates {
		if at, ok := certificate.Expires(); ok && time.Now().After(at) {
			return true
		}
	}
	return slices.ContainsFunc(b.servers, (*server.Server).IsFull) || b.missingTokenKeys() != nil
}

// watchVitals acts on the node's health until the node closes.
func (b *Broker) watchVitals() {
	ctx, cancel := context.WithCancel(context.Background())
	go func() { <-b.closing; cancel() }()
	b.vitals.Run(ctx, func(before, now *vitals.State) {
		if b.replicas != nil {
			if !slices.Equal(before.Demoted, now.Demoted) {
				b.replicas.SetDemoted(now.Demoted)
			}
			b.replicas.SetCutOff(now.CutOffFrom(), health.Patience(b.node.Control.SessionTimeout))
		}
		switch was, reason := dismissal(before), dismissal(now); {
		case was == nil && reason != nil:
			b.loggers.Logger("server").Warn("disconnecting clients, so that they use other nodes", "reason", reason)
			for _, s := range b.servers {
				s.Disconnect(reason)
			}
		case was != nil && reason == nil:
			b.loggers.Logger("server").Info("serving clients again")
		}
	})
}

// fetchSilenceMax returns replica.ManagerConfig.SilenceMax. A configured timeout takes precedence.
func (b *Broker) fetchSilenceMax() time.Duration {
	if _, configured := b.options.Static.Values()["replica.socket.timeout.ms"]; configured {
		return 0
	}
	return health.Patience(b.node.Control.SessionTimeout)
}

// unhealthy returns why the node makes no progress, or nil.
func (b *Broker) unhealthy() error {
	switch s := b.vitals.State(); {
	case s.Verdict.Demoted:
		return fmt.Errorf("demoted: %s", s.Verdict.Detail)
	case s.DiskHangs():
		return fmt.Errorf("stalled: the disk of %s does not respond", s.StalledDir)
	case s.Verdict.Reason != "" && !b.mostAreUnhealthy():
		return fmt.Errorf("unhealthy: %s", s.Verdict.Detail)
	default:
		return dismissal(s)
	}
}

// mostAreUnhealthy reports whether the brokers have a common problem. They then stay ready, so that a
// load balancer does not remove them all.
func (b *Broker) mostAreUnhealthy() bool {
	image, verdicts := b.controller.Image(), b.controller.Standing().Verdicts
	var active, unhealthy int
	for id := range image.Brokers {
		if !image.Active(id) {
			continue
		}
		if active++; verdicts.Of(id).Reason != "" {
			unhealthy++
		}
	}
	return health.Most(unhealthy, active)
}

// dismissal returns why clients must use other nodes, or nil.
func dismissal(s *vitals.State) error {
	switch {
	case s.Isolated:
		return errIsolated
	case s.Outdated:
		return errOutdated
	}
	return nil
}

// dismissingHandler sends clients away. It closes most connections, because after an error code, clients
// would request metadata from this node, which still names itself as the leader.
type dismissingHandler struct {
	server.Handler
	vitals   *vitals.Monitor
	replicas *replica.Manager
}

func (h dismissingHandler) Handle(ctx context.Context, c *server.Call) {
	s := h.vitals.State()
	if reason := dismissal(s); reason != nil && !stillServes(s, c) {
		dismiss(c, reason)
		return
	}
	if s.AloneFor > 0 && h.mustReconnect(s.AloneFor, c) {
		c.Disconnect(errIsolated)
		return
	}
	h.Handler.Handle(ctx, c)
}

// The bounds of a connection's age in mustReconnect. The upper one exceeds librdkafka's longest backoff.
const reconnectMin, reconnectMax = time.Second, 15 * time.Second

// mustReconnect reports whether a node that is alone, but not isolated, closes a request's connection.
// Its zone may be the last that runs, so it keeps serving. But it may also be cut off, and only
// clients can find that out: they refresh their metadata when they lose a connection. They may request
// it from this node, so this is repeated at growing intervals.
func (h dismissingHandler) mustReconnect(aloneFor time.Duration, c *server.Call) bool {
	due := c.ConnectionAge() > min(max(aloneFor/4, reconnectMin), reconnectMax)
	switch req := c.Request.(type) {
	case *kmsg.ProduceRequest:
		return due && req.Acks != 0 && !h.canCommit(req) // A request with acks=0 would not be retried.
	case *kmsg.FetchRequest, *kmsg.ShareFetchRequest:
		return due
	}
	return false
}

// canCommit reports whether all partitions of a request can commit. Their in-sync replicas are then all on
// this side of the cut, so no other leader is elected.
func (h dismissingHandler) canCommit(req *kmsg.ProduceRequest) bool {
	for _, topic := range req.Topics {
		for _, part := range topic.Partitions {
			p, err := h.replicas.PartitionByName(topic.Topic, part.Partition)
			if req.Version >= 13 {
				p, err = h.replicas.Partition(topic.TopicID, part.Partition)
			}
			if err != nil || !p.CanCommit() {
				return false
			}
		}
	}
	return true
}

// stillServes reports whether a node that sends its clients away handles a request.
func stillServes(s *vitals.State, c *server.Call) bool {
	// An isolated node may be the last one, through which an operator has to diagnose the cluster. The
	// client ID grants no permission.
	diagnoses := s.Isolated && strings.HasPrefix(c.Header.ClientID, "odradek-")
	needed := s.Verdict.Leads && !s.Isolated
	switch kmsg.Key(c.Header.Key) {
	case kmsg.ApiVersions, kmsg.DescribeQuorum:
		return true
	case kmsg.Metadata, kmsg.FindCoordinator, kmsg.DescribeCluster:
		return diagnoses
	case kmsg.Produce, kmsg.Fetch, kmsg.ShareFetch:
		return needed
	}
	return needed || diagnoses
}

func (b *Broker) measureHealth(m *metrics.Measures) {
	s := b.vitals.State()
	m.Add(metrics.PeersImpaired, float64(len(s.Unreachable)), string(health.Unreachable))
	m.Add(metrics.PeersImpaired, float64(len(s.Slow)), string(health.Slow))
	if _, active := b.controller.Reign(); !active {
		return
	}
	for _, v := range b.controller.Standing().Verdicts {
		if v.Reason != "" {
			m.Add(metrics.NodeUnhealthy, 1, strconv.Itoa(int(v.Node)), string(v.Reason), strconv.FormatBool(v.Demoted))
		}
	}
}
