package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/chaos/extreme"
)

// TenantUser is the second tenant's user on the guest listener.
const TenantUser = "tenant"

const (
	tenantElements = 30 // length of its long arrays
	tenantIDs      = 5  // how many groups and transactional IDs it uses
	tenantTimeout  = 500 * time.Millisecond
)

// storingAPIs are the APIs that store a client's names. Half of the tenant's requests use them.
var storingAPIs = []kmsg.Key{
	kmsg.InitProducerID, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.JoinGroup,
	kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.StreamsGroupHeartbeat,
}

// Tenant runs a [chaos.Tenant] until ctx is done. It fails if it gets a malformed response, or
// more state than a budget allows.
// p.Seeds must list the guest listeners.
func Tenant(ctx context.Context, p *Process, plan chaos.Tenant, cluster chaos.Cluster, seed uint64) error {
	root, err := p.client(kgo.SASL(plain.Auth{User: RightsRoot, Pass: RightsRoot}.AsMechanism()))
	if err != nil {
		return err
	}
	defer root.Close()
	topic := plan.OwnTopic(&cluster)
	t := &tenant{process: p, leaks: plan.Leaks, Tenant: extreme.Tenant{
		Own:      extreme.Names{Topic: topic.Name},
		Other:    extreme.Names{Topic: cluster.Topics[0].Name, Group: plan.OtherGroup, TransactionalID: plan.OtherTransactionalID},
		Elements: tenantElements,
	}}
	if err := create(ctx, newAdmin(root), topic); err != nil && ctx.Err() == nil {
		return err
	}
	for !t.setUp(ctx, root) {
		if !pause.For(ctx, retryBackoffMax) {
			return nil
		}
	}
	var leakers []*leaker
	if plan.Leaks {
		leakers = t.newLeakers(cluster.StateBytesMax(), topic.ReplicationFactor)
	}
	for random := rand.New(rand.NewPCG(seed, 9)); pause.For(ctx, plan.Pause.D()); {
		id := fmt.Sprint(topic.Name, random.IntN(tenantIDs))
		t.Own.Group, t.Own.TransactionalID = id, id
		c := t.randomCase(random)
		for _, address := range p.Seeds { // one of them is the leader or the coordinator
			if err := t.send(ctx, address, c); err != nil {
				return fmt.Errorf("%s: %w", c, err)
			}
		}
		for _, l := range leakers {
			if err := l.leak(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

type tenant struct {
	extreme.Tenant
	process *Process
	leaks   bool
	apis    []kmsg.ApiVersionsResponseApiKey
	cases   map[[2]int16][]extreme.Case // by key and version
}

// setUp grants the tenant its permissions, and looks up topic IDs and API versions. It reports
// whether all of that succeeded.
func (t *tenant) setUp(ctx context.Context, root *kgo.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	acls := extreme.Grant(TenantUser, t.Own.Topic, kmsg.ACLOperationRead, kmsg.ACLOperationWrite)
	if t.leaks {
		acls.Creations = append(acls.Creations, extreme.Grant(TenantUser, t.leakPrefix(), kmsg.ACLOperationCreate).Creations...)
	}
	granted, err := acls.RequestWith(ctx, root)
	if err != nil || slices.ContainsFunc(granted.Results, func(r kmsg.CreateACLsResponseResult) bool { return r.ErrorCode != 0 }) {
		return false
	}
	topics, err := newAdmin(root).ListTopics(ctx, t.Own.Topic, t.Other.Topic)
	if err != nil || topics.Error() != nil {
		return false
	}
	t.Own.TopicID, t.Other.TopicID = topics[t.Own.Topic].ID, topics[t.Other.Topic].ID
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, root)
	if err != nil {
		return false
	}
	t.apis, t.cases = versions.ApiKeys, map[[2]int16][]extreme.Case{}
	return len(t.apis) > 0
}

// randomCase chooses a request, in the newest version of its API at least half of the time.
func (t *tenant) randomCase(random *rand.Rand) extreme.Case {
	api := t.apis[random.IntN(len(t.apis))]
	for storing := random.IntN(2) == 0; storing && !slices.Contains(storingAPIs, kmsg.Key(api.ApiKey)); {
		api = t.apis[random.IntN(len(t.apis))]
	}
	version := min(api.MaxVersion, api.MinVersion+int16(random.IntN(2*int(api.MaxVersion-api.MinVersion)+1)))
	at := [2]int16{api.ApiKey, version}
	if t.cases[at] == nil {
		t.cases[at] = extreme.Cases(kmsg.Key(api.ApiKey), version)
	}
	return t.cases[at][random.IntN(len(t.cases[at]))]
}

// send sends the requests of a case to one node, on a new connection. The node may be down.
func (t *tenant) send(ctx context.Context, address string, c extreme.Case) error {
	ctx, cancel := context.WithTimeout(ctx, tenantTimeout)
	defer cancel()
	conn, err := t.process.dial(ctx, "tcp", address)
	if err != nil {
		return nil
	}
	return c.Send(ctx, conn, TenantUser, &t.Tenant)
}
