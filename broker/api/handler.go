package api

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/internal/budget"
	"odradek/broker/internal/history"
	"odradek/broker/loggers"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/clientload"
	"odradek/broker/protocol/errorresponse"
	"odradek/broker/protocol/problem"
	"odradek/broker/quota"
	"odradek/broker/replica"
	"odradek/broker/server"
	"odradek/broker/share"
	"odradek/broker/wire"
)

// Controller is the part of *controller.Controller that handlers use.
type Controller interface {
	// Image returns the latest metadata that this node has applied.
	Image() *metadata.Image
	// Leader returns the active controller, as far as this node knows.
	Leader() (nodeID int32, ok bool)
	// Request sends a request to the active controller and returns when the local image includes
	// its effects.
	Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	// BrokerEpoch returns the epoch of this process's registration, or -1 before it is registered.
	BrokerEpoch() int64
}

// Replicas gives access to the partitions that this node hosts. Errors are of type *kerr.Error.
type Replicas interface {
	Partition(topicID metadata.UUID, index int32) (Partition, error)
	Dirs() []replica.DirState
	Move(topic string, index int32, dir string) error
	NoteRejection(replica.SequenceRange)
}

// Partition is the part of *replica.Partition that handlers use; see there for the methods.
type Partition interface {
	Append(requests []replica.AppendRequest)
	Fetch(replica.FetchRequest) replica.FetchResult
	Watch(w *replica.Waiter, isolation replica.Isolation, offset int64) Watch
	ListOffset(currentLeaderEpoch int32, isolation replica.Isolation, timestamp int64) (replica.OffsetAtTime, error)
	OffsetForLeaderEpoch(currentLeaderEpoch, epoch int32) (wire.EpochEndOffset, error)
	BeginVerification(producerID int64, epoch int16) (guard commitlog.Guard, needed bool, err error)
	Producers() ([]commitlog.ProducerInfo, error)
	DeleteRecords(offset int64, done func(replica.DeleteResult)) Pending
}

// tieredPartition is a Partition whose lookups can wait for the object store, as those of
// *replica.Partition can.
type tieredPartition interface {
	ListOffsetContext(ctx context.Context, currentLeaderEpoch int32, isolation replica.Isolation, timestamp int64) (replica.OffsetAtTime, error)
	OffsetForLeaderEpochContext(ctx context.Context, currentLeaderEpoch, epoch int32) (wire.EpochEndOffset, error)
}

// Pending is an append or a deletion in progress. Expire fails it with REQUEST_TIMED_OUT unless it
// has already completed.
type Pending interface{ Expire() }

// Watch is the registration of a replica.Waiter for new data in a partition. Unwatch cancels the
// registration and reports whether the Waiter was notified.
type Watch interface{ Unwatch() (fired bool) }

// Config holds the node's components that a Handler uses. Without an Authorizer, everything is
// allowed; without a Logger, nothing is logged.
type Config struct {
	NodeID     int32
	Static     *config.Static
	Controller Controller
	Replicas   Replicas
	Groups     Groups
	// TierProblems returns the node's problems with the object store and with dead letters; nil
	// reports none.
	TierProblems func() []problem.Problem
	// Quotas limits clients; nil means no limits.
	Quotas *quota.Manager
	// Mutate charges partition creations and deletions to a client's controller mutation quota (see
	// quota.Manager.MutateAll). The active controller tracks that quota for the whole cluster. If
	// Mutate is nil, Quotas tracks it locally.
	Mutate func(ctx context.Context, who quota.Who, sizes []int, force bool) (granted int, wait time.Duration)
	// Transactions is this node's transaction coordinator. Enlist sends requests to the transaction
	// coordinator on any node.
	Transactions Transactions
	Enlist       Enlister
	// ShareStates is this node's share coordinator.
	ShareStates ShareStates
	// Shares manages the share-partitions that this node leads. ShareStore reads and writes their
	// state at the share coordinators.
	Shares     *share.Manager
	ShareStore ShareStore
	// ACLs authorizes requests. If it is nil, Authorizer does.
	ACLs       *acl.Authorizer
	Authorizer Authorizer
	// Schemas validates records for topics that enable schema validation; nil accepts all records.
	Schemas Schemas
	// Backups executes the calls of package backuprpc; nil ignores them.
	Backups func(ctx context.Context, op backuprpc.Operation, body []byte) ([]byte, error)
	// Keeps reports whether the node has a log of a deleted topic's partition; nil reports none.
	Keeps func(topicID metadata.UUID, index int32) bool
	// KeptBytes returns the size of that log. It may be nil.
	KeptBytes func(topicID metadata.UUID, index int32) int64
	// FailedWrites returns the writes that a topic's deletion has failed on this node. It may be nil.
	FailedWrites func(topicID metadata.UUID) []changes.FailedWrite
	// CheckListeners validates the node's listeners as they would be with the given settings; nil
	// allows all changes.
	CheckListeners func(set map[string]string) error
	Logger         *slog.Logger
	// Requests counts the errors in responses; nil disables counting.
	Requests *metrics.Requests
	// Clients holds the load by client; nil ignores queries for it.
	Clients *clientload.Table
	// State admits new state of clients; nil admits all. StateReport describes it; nil ignores queries.
	State       *budget.Table
	StateReport func() clientload.Report
	// Loggers holds the node's loggers, whose levels can be changed at run time. If it is nil, the
	// node has only Logger.
	Loggers *loggers.Set
}

// Handler handles requests; it implements server.Handler. Close it after the servers that use it.
type Handler struct {
	Config
	node          config.Node
	versions      *wire.Registry
	sessions      *sessionCache
	ids           producerIDs
	creating      creations
	listings      listingSlots
	shareSessions shareSessions
	markerOrder   markerConnections
	appends       appendSpans
	recorder      *history.Recorder
	pastReads     sync.Mutex
	commitHints   commitHints
	skips         skips
	undos         undoWatch
	// historyReads serializes queries of the history, each of which may decode all of it.
	historyReads sync.Mutex
	// pendingReplicas is the sum of all unsettled partitionCharges.
	pendingReplicas atomic.Int64
	// largeShareFetches is limited by largeShareFetchesMax.
	largeShareFetches atomic.Int32
	// customAuthorizer is set if requests are authorized by a non-default Config.Authorizer.
	customAuthorizer bool

	// ctx and background control the goroutines that outlive a request. Close cancels ctx and waits
	// for them. closing orders the start of each goroutine before or after the cancellation.
	closing    sync.Mutex
	ctx        context.Context
	cancel     context.CancelFunc
	background sync.WaitGroup
}

// New returns a Handler.
func New(c Config) *Handler {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Loggers == nil {
		c.Loggers = loggers.New(c.Logger)
	}
	if c.Quotas == nil {
		c.Quotas = quota.New(config.Quotas{})
	}
	h := &Handler{Config: c, node: c.Static.Node(), versions: Versions(), listings: newListingSlots()}
	h.customAuthorizer = c.ACLs == nil && c.Authorizer != nil
	if h.Authorizer == nil {
		h.Authorizer = AllowAll
	}
	if h.Mutate == nil {
		h.Mutate = func(_ context.Context, who quota.Who, sizes []int, force bool) (int, time.Duration) {
			return h.Quotas.MutateAll(who, sizes, force, time.Now())
		}
	}
	h.ids.turn = make(chan struct{}, 1)
	h.shareSessions.max = int(h.node.Shares.SessionsMax)
	h.sessions = newSessionCache(int(h.node.FetchSessionsMax))
	h.recorder = h.newRecorder()
	h.ctx, h.cancel = context.WithCancel(context.Background())
	return h
}

// Close stops the handlers' background work and waits for it to finish.
func (h *Handler) Close() {
	h.closing.Lock()
	h.cancel()
	h.closing.Unlock()
	h.background.Wait()
}

// spawn runs f in a goroutine that Close waits for. It returns false if Close has been called, which
// happens because the coordinators are closed after the handler.
func (h *Handler) spawn(f func()) bool {
	h.closing.Lock()
	defer h.closing.Unlock()
	if h.ctx.Err() != nil {
		return false
	}
	h.background.Go(f)
	return true
}

// Versions returns the supported API keys and versions. Servers use it to parse requests, and
// ApiVersions returns it to clients.
func Versions() *wire.Registry {
	ranges := make([]wire.Range, len(handlers))
	for i, each := range handlers {
		ranges[i] = wire.Range{Key: int16(each.key), Min: each.min, Max: each.max}
	}
	return wire.NewRegistry(ranges...)
}

// Handle implements server.Handler.
func (h *Handler) Handle(ctx context.Context, c *server.Call) {
	h.handle(ctx, h.callOf(c), c.Request)
}

func (h *Handler) callOf(c *server.Call) call {
	return call{Header: c.Header, peer: c.Peer, requests: h.Requests, denials: &c.Denials, waits: &c.Waits, replier: c}
}

func (h *Handler) handle(ctx context.Context, c call, req kmsg.Request) {
	if h.ACLs != nil && h.ACLs.StaleFor(c.identity()) {
		c.Disconnect(errStaleACLs)
		return
	}
	if slots := h.listings[c.Key]; slots != nil {
		h.runListing(ctx, c, req, slots)
	} else {
		h.run(ctx, c, req)
	}
}

// run calls the handler of the request's API.
func (h *Handler) run(ctx context.Context, c call, req kmsg.Request) {
	limitRepetitions(req)
	c.meter = h.newMeter(c)
	handlerByKey[c.Key].handle(h, withMeter(ctx, c.meter), c, req)
	c.meter.end()
}

// call is a request together with its connection. It must be completed exactly once.
type call struct {
	wire.Header
	peer     *server.Peer
	requests *metrics.Requests
	denials  *atomic.Int32 // see acl.Request
	waits    *server.Waits
	meter    *meter // nil without quotas
	replier
}

// replier has the methods of server.Call that complete a request.
type replier interface {
	Reply(wire.Response)
	NoReply()
	Mute(time.Duration)
	Disconnect(error)
	Release()
	Following() *server.Call
}

// reply sends resp, encoded in the request's version.
func (c call) reply(resp kmsg.Response) {
	wait := c.meter.end()
	throttle(resp, wait)
	errorresponse.Finish(resp, c.requests.Failed)
	encoded := wire.EncodeResponse(c.Header, resp)
	encoded.Mute = wait
	c.Reply(encoded)
}

// isBacklogged reports whether the response should hold little memory; see server.Call.Backlogged.
func (c call) isBacklogged() bool {
	served, ok := c.replier.(interface{ Backlogged() bool })
	return ok && served.Backlogged()
}

// noReply completes a request that has no response.
func (c call) noReply() {
	if wait := c.meter.end(); wait > 0 {
		c.Mute(wait)
	}
	c.NoReply()
}
