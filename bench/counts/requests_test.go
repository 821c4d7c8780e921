package counts

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/api"
	"odradek/broker/base/invariant"
	"odradek/broker/wire"
	"odradek/chaos/extreme"
)

var (
	exhaustive = flag.Bool("exhaustive", false, "test the cost of requests in every version, and with pairs of extreme fields")
	elements   = flag.Int("elements", 1000, "length of the long arrays in requests")
)

// requestBounds is the rule of the package comment: what a request may cost for each of its bytes, for
// each of its array elements, and for each resource: a partition that it creates or deletes, or a
// configuration that it describes or changes. The fixed part covers the tenant's state in this test.
// The order is that of tenantWorld.totals.
var requestBounds = [...]struct {
	name                                                string
	perByte, perElement, perResource, perPattern, fixed int64
}{
	{"allocated bytes", 128, 8 << 10, 128 << 10, 20 << 20, 1 << 20},
	{"response bytes", 4, 128, 4 << 10, 0, 64 << 10},
	{"stored bytes", 8, 128, 2 << 10, 0, 16 << 10},
	{"log bytes", 1, 0, 1 << 10, 0, 32 << 10},
	{"code blocks", 32, 3000, 50_000, 0, 200_000},
}

// TestGrowthOfCostWithRequestSize sends the requests of package extreme as a tenant. None may cost
// more than requestBounds, get a malformed response, or violate an assertion.
func TestGrowthOfCostWithRequestSize(t *testing.T) {
	invariant.SetHandler(func(v *invariant.Violation) { t.Error(v) })
	defer invariant.SetHandler(nil)
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		oldest, newest, supported := api.Versions().Supports(key.Int16())
		if !supported {
			continue
		}
		t.Run(key.Name(), func(t *testing.T) {
			cases := extreme.Cases(key, newest)
			if *exhaustive {
				cases = append(cases, extreme.Products(key, newest)...)
				for version := oldest; version < newest; version++ {
					cases = append(cases, extreme.Cases(key, version)...)
				}
				if oldest < newest {
					cases = append(cases, extreme.Products(key, oldest)...)
				}
			}
			t.Logf("%d requests", len(cases))
			for len(cases) > 0 {
				synctest.Test(t, func(t *testing.T) {
					w := startTenantWorld(t)
					defer w.stop()
					for reusable := true; reusable && len(cases) > 0; cases = cases[1:] {
						reusable = w.check(cases[0])
					}
				})
			}
		})
	}
}

// tenantWorld is a node with ACLs, and a user who may do everything with the prefix "ann.eve".
type tenantWorld struct {
	*world
	tenant extreme.Tenant
	client *wire.Conn
	logged byteCounter
	cases  int
}

type byteCounter struct{ atomic.Int64 }

func (c *byteCounter) Write(p []byte) (int, error) {
	c.Add(int64(len(p)))
	return len(p), nil
}

func startTenantWorld(t *testing.T) *tenantWorld {
	w := &tenantWorld{world: configureWorld(t, new(count), 1,
		"listeners=PLAINTEXT://node1:9092,CONTROLLER://node1:9093,SASL_PLAINTEXT://node1:9094",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_eve="eve";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"log.dir.reserve.bytes=0", "sasl.enabled.mechanisms=PLAIN", "delegation.token.secret.key=secret",
		"group.initial.rebalance.delay.ms=0", "group.streams.initial.rebalance.delay.ms=0",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
	)}
	w.options[0].Logger = slog.New(slog.NewTextHandler(&w.logged, nil))
	w.start()
	admin := wire.NewConn(w.conn, "admin")
	var created kmsg.CreateTopicsResponse
	w.must(admin.DoInto(t.Context(), &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 10_000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: "ann", NumPartitions: 1, ReplicationFactor: 1}, {Topic: "ann.eve", NumPartitions: 8, ReplicationFactor: 1},
	}}, &created))
	w.tenant = extreme.Tenant{
		Other: extreme.Names{Topic: "ann", TopicID: created.Topics[0].TopicID, Group: "ann", TransactionalID: "ann"},
		Own:   extreme.Names{Topic: "ann.eve", TopicID: created.Topics[1].TopicID}, Elements: *elements,
	}
	w.ask(extreme.Grant("eve", "ann.eve", kmsg.ACLOperationAll), new(kmsg.CreateACLsResponse))
	w.ask(&kmsg.MetadataRequest{Version: 1, Topics: []kmsg.MetadataRequestTopic{
		{Topic: new("__consumer_offsets")}, {Topic: new("__transaction_state")}, {Topic: new("__share_group_state")},
	}}, new(kmsg.MetadataResponse))
	time.Sleep(time.Second)
	w.connect()
	return w
}

func (w *tenantWorld) connect() {
	var err error
	w.client, err = wire.Dial(w.t.Context(), w.network, "node1:9094", "eve")
	w.must(err)
	w.must(extreme.Login(w.t.Context(), w.client, "eve"))
}

func (w *tenantWorld) stop() {
	w.client.Close()
	w.close()
}

func (w *tenantWorld) send(req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
	defer cancel()
	return w.client.Do(ctx, req)
}

func (w *tenantWorld) totals() [len(requestBounds)]int64 {
	synctest.Wait()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return [...]int64{int64(m.TotalAlloc), w.count.bytesOut.Load(), w.count.diskBytes.Load(), w.logged.Load(), executedBlocks()}
}

func (w *tenantWorld) partitions() (n int64) {
	var resp kmsg.MetadataResponse
	w.ask(&kmsg.MetadataRequest{Version: 1}, &resp)
	for _, topic := range resp.Topics {
		n += int64(len(topic.Partitions))
	}
	return n
}

// check measures a case. It reports whether the tenant's state is still small enough for another.
func (w *tenantWorld) check(c extreme.Case) (reusable bool) {
	w.cases++
	id := fmt.Sprint("ann.eve-", w.cases)
	w.tenant.Own.Group, w.tenant.Own.TransactionalID = id, id
	req, err := c.Prepare(&w.tenant, w.send)
	w.must(err)

	partitions, before := w.partitions(), w.totals()
	resp, err := w.send(req)
	after := w.totals()
	partitions -= w.partitions()

	switch {
	case errors.Is(err, wire.ErrMalformed):
		w.t.Errorf("%s: %v", c, err)
		fallthrough
	case err != nil: // the node closed the connection, or the request is waiting
		w.client.Close()
		w.connect()
	case c.IsValid():
		w.checkAccepted(c, resp)
	}
	size, elements := int64(len(req.AppendTo(nil))), int64(0)
	visit(reflect.ValueOf(req), func(v reflect.Value) {
		if v.Kind() == reflect.Slice {
			elements += int64(v.Len())
		}
	})
	resources, patterns := max(partitions, -partitions), int64(strings.Count(c.String(), "Regex")+strings.Count(c.String(), "IDPattern"))
	if described, ok := resp.(*kmsg.DescribeConfigsResponse); ok {
		for _, r := range described.Resources {
			resources += min(int64(len(r.Configs)), 1)
		}
	}
	if key := kmsg.Key(req.Key()); err == nil && (key == kmsg.AlterConfigs || key == kmsg.IncrementalAlterConfigs) {
		for _, r := range reflect.ValueOf(resp).Elem().FieldByName("Resources").Seq2() {
			if r.FieldByName("ErrorCode").IsZero() { // each change is logged
				resources++
			}
		}
	}
	for i, b := range requestBounds {
		limit := b.perByte*size + b.perElement*elements + b.perResource*resources + b.perPattern*patterns + b.fixed
		if got := after[i] - before[i]; got > limit {
			w.t.Errorf("%s: got %d %s for a request of %d bytes, want at most %d", c, got, b.name, size, limit)
		}
	}
	return partitions == 0 && size < 16<<10 && w.count.diskBytes.Load() < 64<<10
}

// checkAccepted fails if a valid request of the newest version was rejected, other than for lack of
// permissions or as a second login. The requests that are derived from it would prove little.
func (w *tenantWorld) checkAccepted(c extreme.Case, resp kmsg.Response) {
	if _, newest, _ := api.Versions().Supports(resp.Key()); resp.GetVersion() < newest {
		return
	}
	visit(reflect.ValueOf(resp), func(v reflect.Value) {
		if v.Kind() != reflect.Struct || !v.FieldByName("ErrorCode").IsValid() {
			return
		}
		if err := kerr.ErrorForCode(int16(v.FieldByName("ErrorCode").Int())); err != nil && err != kerr.ClusterAuthorizationFailed && err != kerr.IllegalSaslState {
			w.t.Errorf("%s: got error %v, want none: correct the values or the sequence in package extreme", c, err)
		}
	})
}

// visit calls f for each struct and array in a message.
func visit(v reflect.Value, f func(reflect.Value)) {
	switch v = reflect.Indirect(v); {
	case v.Kind() == reflect.Struct:
		f(v)
		for i := range v.NumField() {
			visit(v.Field(i), f)
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		f(v)
		for i := range v.Len() {
			visit(v.Index(i), f)
		}
	}
}
