package brokertest

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/server"
	"odradek/broker/wire"
)

// Fault changes how the broker handles some client requests. After Delay, the first of Respond,
// Error, HangUp and DropResponse that is set replaces the normal behaviour. If none is set, the
// broker handles the request normally.
type Fault struct {
	// Key selects the API whose requests are affected, such as kmsg.Produce.
	Key kmsg.Key
	// Node restricts the fault to one node; 0 means all nodes.
	Node int
	// Match selects the requests to affect; nil selects all. It is called from the nodes'
	// goroutines, with a copy of the request that has the names of its topics, also in the versions
	// that send only their IDs. For a request without a field for the name, use [Cluster.TopicID].
	// A fetch within a session lists only the partitions whose position has changed.
	Match func(kmsg.Request) bool
	// Times is the number of requests to affect; 0 means all requests until Remove is called.
	Times int

	// Delay delays the request and the later ones on its connection. The request has no effect
	// until the delay is over.
	Delay time.Duration
	// Respond builds the response, which must be of the request's kmsg response type. It gets the
	// same copy as Match.
	Respond func(kmsg.Request) kmsg.Response
	// Error is returned for everything that the request names, or as the top-level error if it
	// names nothing. See [ErrorResponse].
	Error *kerr.Error
	// HangUp closes the connection without handling the request.
	HangUp bool
	// DropResponse handles the request, but closes the connection instead of sending its response
	// or any earlier pending response.
	DropResponse bool
}

// Injected is an active fault.
type Injected struct {
	fault  Fault
	faults *faults
	hits   int // guarded by faults.mu
}

// Hits returns the number of requests that the fault has affected.
func (i *Injected) Hits() int {
	i.faults.mu.Lock()
	defer i.faults.mu.Unlock()
	return i.hits
}

// Remove deactivates the fault. Requests that it has already affected are not changed.
func (i *Injected) Remove() {
	i.faults.mu.Lock()
	defer i.faults.mu.Unlock()
	i.faults.remove(i)
}

// Inject adds a fault. If several faults match a request, the oldest one applies. Fetch requests of
// followers are never affected; isolate a node to disturb replication.
func (c *Cluster) Inject(f Fault) *Injected {
	c.faults.mu.Lock()
	defer c.faults.mu.Unlock()
	i := &Injected{fault: f, faults: &c.faults}
	c.faults.active = append(c.faults.active, i)
	return i
}

// faults holds a cluster's active faults.
type faults struct {
	mu     sync.Mutex
	active []*Injected
}

// remove deactivates a fault. The caller must hold f.mu.
func (f *faults) remove(i *Injected) {
	if at := slices.Index(f.active, i); at >= 0 {
		f.active = slices.Delete(f.active, at, at+1)
	}
}

// hit returns the fault that applies to a request and counts the hit, or returns nil.
func (f *faults) hit(node int, key kmsg.Key, req func() kmsg.Request) *Fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, i := range f.active {
		if i.fault.Key != key || i.fault.Node != 0 && i.fault.Node != node {
			continue
		}
		if i.fault.Match != nil && !i.fault.Match(req()) {
			continue
		}
		i.hits++
		if i.hits == i.fault.Times {
			f.remove(i)
		}
		return &i.fault
	}
	return nil
}

// fromFollower reports whether req is a follower's fetch request.
func fromFollower(req kmsg.Request) bool {
	fetch, ok := req.(*kmsg.FetchRequest)
	return ok && (fetch.ReplicaID >= 0 || fetch.ReplicaState.ID >= 0)
}

var errInjected = errors.New("brokertest: injected fault")

// interceptor wraps a node's handler and applies the injected faults.
type interceptor struct {
	next server.Handler
	node *Node
}

// Handle implements server.Handler.
func (i *interceptor) Handle(ctx context.Context, c *server.Call) {
	if fromFollower(c.Request) {
		i.next.Handle(ctx, c)
		return
	}
	named := sync.OnceValue(func() kmsg.Request { return withTopicNames(c.Request, i.node.cluster.image()) })
	f := i.node.cluster.faults.hit(i.node.ID, kmsg.Key(c.Request.Key()), named)
	if f == nil {
		i.next.Handle(ctx, c)
		return
	}
	if f.Delay > 0 {
		select {
		case <-time.After(f.Delay):
		case <-ctx.Done():
		}
	}
	switch {
	case f.Respond != nil:
		respond(c, f.Respond(named()))
	case f.Error != nil:
		respond(c, ErrorResponse(c.Request, f.Error))
	case f.HangUp:
		c.Disconnect(errInjected)
	default:
		if f.DropResponse {
			i.node.network.mute(c.ClientAddr)
		}
		i.next.Handle(ctx, c)
	}
}

func respond(c *server.Call, resp kmsg.Response) {
	if produce, ok := c.Request.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
		c.Disconnect(errInjected) // with acks=0, this is the only way to report an error
		return
	}
	c.Reply(wire.EncodeResponse(c.Header, resp))
}
