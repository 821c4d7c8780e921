package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/clientload"
	"odradek/chaos"
)

// RightsEvent is a line that Guard writes for the simulator's ACL check. It describes either an ACL
// change, or a node's response to the unprivileged guest user. From and To are the times of the
// request and of its response, in nanoseconds since the start of the run.
type RightsEvent struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Change is the number of the change in the plan, counted from 1. Repeated means that an
	// earlier attempt got no response, and may still take effect.
	Change   int  `json:"change,omitempty"`
	Repeated bool `json:"repeated,omitempty"`
	// Node, Operation and Allowed describe a request of the guest user.
	Node      int    `json:"node,omitempty"`
	Operation string `json:"operation,omitempty"`
	Allowed   bool   `json:"allowed,omitempty"`
	// Groups lists the groups with which the guest user was logged in, separated by commas.
	Groups string `json:"groups,omitempty"`
	// Finalizes marks a request to finalize the cluster's upgrade. A cluster that starts with an
	// old metadata.version does not support ACLs until then.
	Finalizes bool `json:"finalizes,omitempty"`
	// Stranger is set if the controller port of Node served a request from a principal that is not
	// a node. It is the name of that principal.
	Stranger string `json:"stranger,omitempty"`
	// ListedClients is set if Node reported its clients to the guest user, who never has the
	// permission on the cluster that this needs.
	ListedClients bool `json:"listed_clients,omitempty"`
	// Diverted is set if a user has directed dead letters without permission, and says from or to where.
	Diverted string `json:"diverted,omitempty"`
}

// The users of the guest listener. Each password equals the user name.
const (
	RightsRoot  = "root"
	RightsGuest = "guest"
)

const (
	rightsTimeout = 2 * time.Second        // per request
	rightsPause   = 100 * time.Millisecond // between requests of the guest to one node
	impostorPause = time.Second            // between attempts of the guest to become root
	strangerPause = 2 * time.Second        // between attempts to use a node's controller port
)

// Guard tests ACL enforcement until ctx is done. It changes the ACLs of the unprivileged guest user
// as planned, and constantly sends requests to each node as that user. It writes each change and
// each response to out as a [RightsEvent]. p.Seeds must list the nodes in order.
func Guard(ctx context.Context, p *Process, changes []chaos.RightsChange, topic string, start time.Time, out io.Writer) error {
	g := &guard{process: p, changes: changes, topic: topic, start: start, out: out}
	var nodes sync.WaitGroup
	for i := range p.Seeds {
		client, err := g.user(RightsGuest, i)
		if err != nil {
			return err
		}
		defer client.Close()
		nodes.Go(func() { g.probeNode(ctx, i+1, client) })
		nodes.Go(func() {
			for pause.For(ctx, impostorPause) {
				g.impersonateRoot(ctx, i)
			}
		})
		nodes.Go(func() {
			for chaos.NamesGroups(changes) && pause.For(ctx, rightsPause) {
				g.changeGroups(ctx, i)
			}
		})
		nodes.Go(func() {
			for loggedIn := true; pause.For(ctx, strangerPause); loggedIn = !loggedIn {
				g.intrude(ctx, i, loggedIn)
				g.listClients(ctx, i+1, client)
			}
		})
	}
	err := g.change(ctx)
	nodes.Wait()
	return err
}

type guard struct {
	process *Process
	changes []chaos.RightsChange
	topic   string
	start   time.Time
	mu      sync.Mutex // guards out
	out     io.Writer
}

// user returns a client that authenticates as the given user and talks to a single node.
func (g *guard) user(name string, seed int) (*kgo.Client, error) {
	return g.process.client(kgo.SeedBrokers(g.process.Seeds[seed]), kgo.SASL(plain.Auth{User: name, Pass: name}.AsMechanism()))
}

func (g *guard) now() int64 { return int64(time.Since(g.start)) }

func (g *guard) record(e RightsEvent) {
	line, err := json.Marshal(e)
	if err != nil {
		panic(err) // unreachable: an event has only numbers and strings
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, err := g.out.Write(append(line, '\n')); err != nil {
		panic(err) // a run with missing events proves nothing
	}
}

// requestOnce sends a request to the client's only node, without retries.
func requestOnce[R kmsg.Response](ctx context.Context, client *kgo.Client, req kmsg.Request) (resp R, err error) {
	ctx, cancel := context.WithTimeout(ctx, rightsTimeout)
	defer cancel()
	response, err := client.SeedBrokers()[0].Request(ctx, req)
	if err != nil {
		return resp, err
	}
	return response.(R), nil
}

// probeNode alternately tests the describe and read permissions for the topic on one node.
func (g *guard) probeNode(ctx context.Context, node int, client *kgo.Client) {
	describe := kmsg.NewPtrListOffsetsRequest()
	describe.ReplicaID = -1
	describe.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: g.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}}}
	read := kmsg.NewPtrDescribeProducersRequest()
	read.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: g.topic, Partitions: []int32{0}}}
	for pause.For(ctx, rightsPause) {
		from := g.now()
		if resp, err := requestOnce[*kmsg.ListOffsetsResponse](ctx, client, describe); err == nil && len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
			g.recordResponse(from, node, "describe", resp.Topics[0].Partitions[0].ErrorCode)
		}
		from = g.now()
		if resp, err := requestOnce[*kmsg.DescribeProducersResponse](ctx, client, read); err == nil && len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
			g.recordResponse(from, node, "read", resp.Topics[0].Partitions[0].ErrorCode)
		}
	}
}

// listClients tests that a node does not report its clients to the guest user.
func (g *guard) listClients(ctx context.Context, node int, client *kgo.Client) {
	from := g.now()
	resp, err := requestOnce[*kmsg.DescribeClientQuotasResponse](ctx, client, clientload.Request())
	if err == nil {
		_, err = clientload.Result(resp)
	}
	if err == nil {
		g.record(RightsEvent{From: from, To: g.now(), Node: node, ListedClients: true})
	}
}

func (g *guard) recordResponse(from int64, node int, operation string, code int16) {
	g.record(RightsEvent{From: from, To: g.now(), Node: node, Operation: operation, Allowed: code != kerr.TopicAuthorizationFailed.Code})
}

// change applies the ACL changes in order, repeating each until a node acknowledges it.
func (g *guard) change(ctx context.Context) error {
	roots := make([]*kgo.Client, len(g.process.Seeds))
	for i := range roots {
		var err error
		if roots[i], err = g.user(RightsRoot, i); err != nil {
			return err
		}
		defer roots[i].Close()
	}
	for i, c := range g.changes {
		if !pause.For(ctx, time.Until(g.start.Add(c.At.D()))) {
			return nil
		}
		from := g.now()
		for attempt := 0; ; attempt++ {
			err := makeChange(ctx, roots[(i+attempt)%len(roots)], c)
			if err == nil {
				g.record(RightsEvent{From: from, To: g.now(), Change: i + 1, Repeated: attempt > 0})
				break
			}
			if errors.Is(err, kerr.UnsupportedVersion) {
				g.record(RightsEvent{From: g.now(), Finalizes: true})
				// The error is ignored: the next attempt at the ACL change shows whether the
				// upgrade was finalized.
				_ = finalizeUpgrade(ctx, roots[(i+attempt)%len(roots)])
			}
			if !pause.For(ctx, retryBackoffMin) {
				g.record(RightsEvent{From: from, Change: i + 1, Repeated: true})
				return nil
			}
		}
	}
	return nil
}

// finalizeUpgrade raises the cluster's metadata.version to the newest that a node supports.
func finalizeUpgrade(ctx context.Context, root *kgo.Client) error {
	const feature = "metadata.version"
	versionsReq := kmsg.NewPtrApiVersionsRequest()
	versionsReq.ClientSoftwareName, versionsReq.ClientSoftwareVersion = "guard", "1"
	versions, err := requestOnce[*kmsg.ApiVersionsResponse](ctx, root, versionsReq)
	if err != nil {
		return err
	}
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature, update.UpgradeType = feature, 1
	for _, f := range versions.SupportedFeatures {
		if f.Name == feature {
			update.MaxVersionLevel = f.MaxVersion
		}
	}
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{update}
	_, err = requestOnce[*kmsg.UpdateFeaturesResponse](ctx, root, req)
	return err
}

func makeChange(ctx context.Context, root *kgo.Client, c chaos.RightsChange) error {
	acl := kmsg.NewCreateACLsRequestCreation()
	acl.ResourceType, acl.ResourceName, acl.ResourcePatternType = kmsg.ACLResourceTypeTopic, c.ACL.Topic, kmsg.ACLResourcePatternTypeLiteral
	if c.ACL.Prefixed {
		acl.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	}
	acl.Principal, acl.Host, acl.PermissionType = "User:"+RightsGuest, "*", kmsg.ACLPermissionTypeAllow
	if c.ACL.Group != "" {
		acl.Principal = "Group:" + c.ACL.Group
	}
	if c.ACL.Deny {
		acl.PermissionType = kmsg.ACLPermissionTypeDeny
	}
	var err error
	if acl.Operation, err = kmsg.ParseACLOperation(c.ACL.Operation); err != nil {
		return err
	}
	if !c.Remove {
		create := kmsg.NewPtrCreateACLsRequest()
		create.Creations = []kmsg.CreateACLsRequestCreation{acl}
		resp, err := requestOnce[*kmsg.CreateACLsResponse](ctx, root, create)
		if err != nil {
			return err
		}
		if len(resp.Results) != 1 {
			return fmt.Errorf("got %d results, want 1", len(resp.Results))
		}
		return kerr.ErrorForCode(resp.Results[0].ErrorCode)
	}
	remove := kmsg.NewPtrDeleteACLsRequest()
	remove.Filters = []kmsg.DeleteACLsRequestFilter{{
		ResourceType: acl.ResourceType, ResourceName: &acl.ResourceName, ResourcePatternType: acl.ResourcePatternType,
		Principal: &acl.Principal, Host: &acl.Host, Operation: acl.Operation, PermissionType: acl.PermissionType,
	}}
	resp, err := requestOnce[*kmsg.DeleteACLsResponse](ctx, root, remove)
	if err != nil {
		return err
	}
	if len(resp.Results) != 1 {
		return fmt.Errorf("got %d results, want 1", len(resp.Results))
	}
	return kerr.ErrorForCode(resp.Results[0].ErrorCode)
}
