package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/clientload"
	"odradek/broker/protocol/private"
)

// ClientLoad is the recent traffic of a client on one broker.
type ClientLoad struct {
	Broker int32 `json:"broker"`
	clientload.Load
}

// ApplicationsFirst moves the rows of the cluster's own nodes to the end, and otherwise keeps the order.
// Any client can use a node's client ID, so these rows are never hidden.
func ApplicationsFirst(loads []ClientLoad) []ClientLoad {
	var applications, nodes []ClientLoad
	for _, l := range loads {
		if private.IsNode([]byte(l.ClientID)) {
			nodes = append(nodes, l)
		} else {
			applications = append(applications, l)
		}
	}
	return append(applications, nodes...)
}

// ClientOrders holds the ascending orders of loads, by name.
var ClientOrders = map[string]func(a, b ClientLoad) int{
	"bytes":    func(a, b ClientLoad) int { return cmp.Compare(a.BytesIn+a.BytesOut, b.BytesIn+b.BytesOut) },
	"in":       func(a, b ClientLoad) int { return cmp.Compare(a.BytesIn, b.BytesIn) },
	"out":      func(a, b ClientLoad) int { return cmp.Compare(a.BytesOut, b.BytesOut) },
	"requests": func(a, b ClientLoad) int { return cmp.Compare(a.Requests, b.Requests) },
	"throttle": func(a, b ClientLoad) int { return cmp.Compare(a.ThrottleMs, b.ThrottleMs) },
}

// clientIdentities reduce a load to the names that tell rows apart.
var clientIdentities = map[string]func(clientload.Load) clientload.Load{
	"": func(l clientload.Load) clientload.Load {
		return clientload.Load{ClientID: l.ClientID, User: l.User, Host: l.Host}
	},
	"client-id": func(l clientload.Load) clientload.Load { return clientload.Load{ClientID: l.ClientID} },
	"user":      func(l clientload.Load) clientload.Load { return clientload.Load{User: l.User} },
	"host":      func(l clientload.Load) clientload.Load { return clientload.Load{Host: l.Host} },
}

// ClientQuery selects the loads that Run returns.
type ClientQuery struct {
	Brokers []int32 // empty selects all running brokers
	// By is "client-id", "user" or "host" to add up the clients that share it, or else empty.
	By        string
	Throttled bool // selects only clients that a quota delays
}

// Check validates the query.
func (q ClientQuery) Check() error {
	if clientIdentities[q.By] == nil {
		return fmt.Errorf("clients can be added up by client-id, user or host, got %q", q.By)
	}
	return nil
}

// clientsTimeout is how long a broker may take to report its clients.
const clientsTimeout = 10 * time.Second

// Run runs a valid query, and returns the applications with the most bytes first. If some brokers fail,
// it returns the loads of the others with an error.
func (q ClientQuery) Run(ctx context.Context, client *kgo.Client) ([]ClientLoad, error) {
	running, err := kadm.NewClient(client).ListBrokers(ctx)
	if err != nil {
		return nil, err
	}
	brokers := running.NodeIDs()
	for _, id := range q.Brokers {
		if !slices.Contains(brokers, id) {
			return nil, fmt.Errorf("broker %d is not among the running brokers, which are %v", id, brokers)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, clientsTimeout)
	defer cancel()
	loads, errs := make([][]ClientLoad, len(brokers)), make([]error, len(brokers))
	var queries sync.WaitGroup
	for i, id := range brokers {
		if len(q.Brokers) == 0 || slices.Contains(q.Brokers, id) {
			queries.Go(func() { loads[i], errs[i] = q.runOn(ctx, client, id) })
		}
	}
	queries.Wait()
	all, byBytes := slices.Concat(loads...), ClientOrders["bytes"]
	slices.SortFunc(all, func(a, b ClientLoad) int {
		return cmp.Or(byBytes(b, a), cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.User, b.User), cmp.Compare(a.Host, b.Host))
	})
	return ApplicationsFirst(all), errors.Join(errs...)
}

func (q ClientQuery) runOn(ctx context.Context, client *kgo.Client, broker int32) (rows []ClientLoad, err error) {
	var loads []clientload.Load
	resp, err := clientload.Request().RequestWith(ctx, client.Broker(int(broker)))
	if err == nil {
		loads, err = clientload.Result(resp)
	}
	if err != nil {
		return nil, fmt.Errorf("broker %d: %w", broker, err)
	}
	indexes := map[clientload.Load]int{}
	for _, load := range loads {
		identity := clientIdentities[q.By](load)
		if _, known := indexes[identity]; !known {
			indexes[identity] = len(rows)
			rows = append(rows, ClientLoad{broker, identity})
		}
		sum := &rows[indexes[identity]]
		sum.Requests += load.Requests
		sum.BytesIn += load.BytesIn
		sum.BytesOut += load.BytesOut
		sum.ThrottleMs = max(sum.ThrottleMs, load.ThrottleMs)
	}
	return slices.DeleteFunc(rows, func(l ClientLoad) bool { return q.Throttled && l.ThrottleMs == 0 }), nil
}
