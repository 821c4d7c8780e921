package api

import (
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/commitlog"
	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/metadata"
)

// Groups gives access to the group coordinator's shards on this node. coord.Runtime implements it.
type Groups interface {
	// Do runs decide on the state machine of the group's shard. caller gets a response or an error,
	// possibly after Do returns.
	Do(group string, caller coord.Caller, decide func(m *group.Machine, now time.Time) coord.Effects)
	// EndTransaction writes a transaction marker to a partition of the offsets topic.
	// BeginVerification returns the commitlog.Guard that a transactional offset commit needs for
	// the group's partition. See coord.Runtime for both.
	EndTransaction(partition int32, marker coord.Marker, caller coord.Caller)
	BeginVerification(group string, producerID int64, epoch int16) (partition int32, guard commitlog.Guard, needed bool, err error)
	// Each runs decide on the state machine of every shard. newCallers creates one caller per
	// shard.
	Each(newCallers func(n int) []coord.Caller, decide func(m *group.Machine, caller coord.Caller, now time.Time) coord.Effects)
}

// responder is a coord.Caller that sends the coordinator's response to the client.
type responder[A kmsg.Response] struct {
	call
	// errorResponse builds the response for an error.
	errorResponse func(err *kerr.Error) A
}

func (a responder[A]) Answer(response any)    { a.reply(response.(A)) }
func (a responder[A]) Refuse(err *kerr.Error) { a.reply(a.errorResponse(err)) }

// client returns the client ID and host that groups store for a member.
func (c call) client() group.Client {
	host := "/"
	if c.peer != nil && c.peer.ClientAddr != nil {
		address := c.peer.ClientAddr.String()
		if bare, _, err := net.SplitHostPort(address); err == nil {
			address = bare
		}
		host += address // Java's format for an address without a host name
	}
	return group.Client{ID: c.ClientID, Host: host}
}

// gather collects the asynchronous results for the items of one request, such as its groups or
// partitions. It keeps them in request order.
type gather[T any] struct {
	onError func(part int, err *kerr.Error) T
	done    func(parts []T)

	mu    sync.Mutex
	parts []T
	left  int
}

// newGather returns a gather that calls done once all n parts have a result. If n is 0, it calls
// done immediately.
func newGather[T any](n int, onError func(part int, err *kerr.Error) T, done func(parts []T)) *gather[T] {
	if n == 0 {
		done(nil)
	}
	return &gather[T]{onError: onError, done: done, parts: make([]T, n), left: n}
}

func (g *gather[T]) set(part int, result T) {
	g.mu.Lock()
	g.parts[part] = result
	g.left--
	last := g.left == 0
	g.mu.Unlock()
	if last {
		g.done(g.parts)
	}
}

func (g *gather[T]) callers() []coord.Caller {
	all := make([]coord.Caller, len(g.parts))
	for i := range all {
		all[i] = partCaller[T]{g, i}
	}
	return all
}

// partCaller is the coord.Caller that stores the result for one item in a gather.
type partCaller[T any] struct {
	*gather[T]
	part int
}

func (g partCaller[T]) Answer(response any)    { g.set(g.part, response.(T)) }
func (g partCaller[T]) Refuse(err *kerr.Error) { g.set(g.part, g.onError(g.part, err)) }

// protocolDisabled reports whether the group protocol of a feature is turned off, for the cluster or
// in this node's configuration.
func (h *Handler) protocolDisabled(feature string) bool {
	return h.Controller.Image().FeatureLevel(feature) < 1 ||
		feature == metadata.GroupVersion && h.node.Groups.ConsumerDisabled ||
		feature == metadata.StreamsVersion && h.node.Groups.StreamsDisabled
}

// describeEach asks the group coordinator to describe each group in ids. callers[i] receives the
// result for ids[i]. feature names the cluster feature that must be enabled for this type of group.
func (h *Handler) describeEach(c call, feature string, ids []string, callers []coord.Caller, describe func(m *group.Machine, to coord.Caller, id string) coord.Effects) {
	h.commitHints.noteDescription(c)
	for i, to := range callers {
		switch id := ids[i]; {
		case h.protocolDisabled(feature):
			to.Refuse(kerr.UnsupportedVersion)
		case !h.authorizeGroup(c, OpDescribe, id):
			to.Refuse(kerr.GroupAuthorizationFailed)
		case id == "":
			to.Refuse(kerr.InvalidGroupID)
		default:
			h.Groups.Do(id, to, func(m *group.Machine, _ time.Time) coord.Effects { return describe(m, to, id) })
		}
	}
}
