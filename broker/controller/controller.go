package controller

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"odradek/broker/base/broadcast"
	"odradek/broker/controller/internal/datadir"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
)

var (
	// ErrClosed means that the controller was closed.
	ErrClosed = errors.New("controller: closed")
	errFailed = errors.New("controller: stopped by an earlier failure")
)

const (
	quorumDir = datadir.QuorumDir
	// The stores in quorumDir.
	logDir, stableName, snapshotsDir = datadir.LogDir, "stable", "snapshots"
)

// Controller is one node's member of the metadata quorum. See the package comment.
type Controller struct {
	cfg      Config
	identity *datadir.Identity
	state    *datadir.State
	rejoin   *rejoin
	// lastEpoch is the broker epoch that was stored on disk when this process started, or 0.
	// reinstated is set if this disk was marked as replaced, and an operator has since deleted the
	// marker file (see replaced.go).
	lastEpoch  int64
	reinstated bool
	// startedEmpty is set if the node had no metadata when this process started.
	startedEmpty bool
	droppedBatch atomic.Bool // see DroppedBatch
	rejected     atomic.Bool // an active controller has rejected a registration

	uncleanElections atomic.Uint64
	commitDurations  metrics.Histogram
	// unverified is the current value of datadir.State.Unverified.
	unverified  atomic.Bool
	incarnation metadata.UUID
	random      *rand.Rand // used only by the active controller

	listener  *raftnode.Listener
	raft      *raftnode.Node
	stores    []io.Closer
	peers     *peers
	addresses *addressFilter

	image         atomic.Pointer[metadata.Image]
	applied       atomic.Uint64 // index of the last entry that the image includes
	epoch         atomic.Int64
	voterEpoch    atomic.Int64              // see noteVoter
	session       atomic.Int64              // the session timeout, as a time.Duration; 0 while this node is fenced
	upToDate      atomic.Pointer[time.Time] // see UpToDate; nil until first known
	catchingUp    atomic.Bool               // set while catchUp waits for a metadata version
	active        atomic.Pointer[active]
	dispatch      *dispatch
	notify        chan bool
	leadership    *leadership
	leaderChanged broadcast.Signal
	succession    *succession
	// defaultSession is the result of Config.hasDefaultSession.
	defaultSession bool
	failure        atomic.Pointer[error]
	notices        notices
	audit          imageAudit
	voteGuard      voteGuard
	memberHistory  memberHistory
	health         *ownHealth
	lease          lease
	upgrade        upgradeGuard // only the session's goroutine uses its state

	closing          chan struct{}
	closeOnce        sync.Once
	leadDone         chan struct{}
	raftDown         chan struct{} // closed after Raft has shut down
	sessionDone      chan struct{}
	removed          chan struct{} // closed if this node is unregistered while running
	formDone         chan struct{}
	voterStatusKnown chan struct{} // closed when wantsVote is final
	voterStatusOnce  sync.Once
	listed           atomic.Bool // this node is listed in Config.Bootstrap
	bootstrapPeers   atomic.Pointer[[]metadata.UUID]
	cancelSession    context.CancelFunc
	started          bool

	surveying     sync.WaitGroup
	surveyed      chan struct{} // closed after the first survey
	clusterExists atomic.Bool   // a node of an existing cluster has made contact
	// stranded is set if the last survey found no working majority (see generation.go).
	stranded atomic.Bool
	// surveyWanted requests a survey even if Raft still names a leader.
	surveyWanted atomic.Bool
	// leaderHint is the last surveyed peer that knew a leader. It is cleared when that peer no
	// longer knows one.
	leaderHint atomic.Pointer[peerState]
}

// Start joins or bootstraps the cluster in the background. It registers the node and keeps its
// session alive.
func (c *Controller) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	c.cancelSession, c.started = cancel, true
	c.dispatch.start()
	go func() {
		defer close(c.formDone)
		c.formCluster(ctx)
	}()
	c.surveying.Go(func() { c.surveyPeers(ctx) })
	go c.runSession(ctx)
	go c.explainWaiting(ctx)
	if c.cfg.JoinsVoters {
		go c.joinVoters(ctx)
	}
	if c.cfg.DialsOut {
		go c.offerConnections(ctx)
	}
}

// Image returns the latest metadata that this node has applied.
func (c *Controller) Image() *metadata.Image { return c.image.Load() }

// Removed returns a channel that is closed if this node is unregistered while it is running.
func (c *Controller) Removed() <-chan struct{} { return c.removed }

// Subscribe registers fn for metadata changes. fn is called with every new image, in order and one at a
// time. In the first call, the delta lists the entire content of the image. Subscribers that are
// added before Start receive every image since the node's local snapshot.
//
// fn must not wait for a call of Request, because Request returns only after all subscribers have
// seen its effects.
func (c *Controller) Subscribe(fn func(*metadata.Image, *metadata.Delta)) { c.dispatch.subscribe(fn) }

// Leader returns the ID of the active controller, if this node knows it.
func (c *Controller) Leader() (nodeID int32, ok bool) {
	_, member := c.raft.LeaderWithID()
	if member == "" || c.raft.Stalled() {
		return -1, false
	}
	if member == c.raft.ID {
		return c.cfg.NodeID, true
	}
	nodeID = nodeOf(c.Image(), member)
	return nodeID, nodeID >= 0
}

// Reign returns the term in which this node leads the quorum. ok is false if it is not the leader.
func (c *Controller) Reign() (term uint64, ok bool) { return c.raft.Reign() }

// Applied returns the index of the last metadata log entry that this node has applied.
func (c *Controller) Applied() uint64 { return c.raft.AppliedIndex() }

// LogDamage returns the error of a read from the metadata log or its snapshot, until the node has
// repaired the damage.
func (c *Controller) LogDamage() error { return c.raft.Damage() }

// BrokerEpoch returns the epoch of this process's registration, or -1 before it is registered.
func (c *Controller) BrokerEpoch() int64 { return c.epoch.Load() }

// InSession reports whether this node's session on the active controller is certain to be still
// valid, and its metadata includes the effects of any earlier session's end. If it returns false,
// other nodes may already lead partitions that this node believes it leads.
func (c *Controller) InSession() bool {
	session := time.Duration(c.session.Load())
	if c.defaultSession {
		session = min(session, shortLease)
	}
	return time.Since(c.UpToDate()) < session
}

// UpToDate returns the last time at which this node's metadata was known to be current: its
// subscribers have seen everything that was committed before that time. It returns the zero time if
// no such time is known yet.
//
// While the node can reach the active controller, the result is at most one heartbeat interval old.
// However, an active controller that has lost its majority may still respond to heartbeats for
// controller.quorum.fetch.timeout.ms.
func (c *Controller) UpToDate() time.Time {
	if at := c.upToDate.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// catchUp is called after a heartbeat that was sent at sentAt, with the metadata version from the
// response. It waits in the background until the subscribers have seen that version, and then
// advances UpToDate to sentAt.
func (c *Controller) catchUp(ctx context.Context, sentAt time.Time, version uint64) {
	if !c.catchingUp.CompareAndSwap(false, true) {
		return // still waiting for the version of an earlier heartbeat
	}
	go func() {
		defer c.catchingUp.Store(false)
		if c.dispatch.wait(ctx, version) == nil {
			c.upToDate.Store(&sentAt)
		}
	}()
}

// MetadataReplaced reports whether this process has started without metadata, or has given up metadata
// that the quorum lacks. The result is final once the image has the node's registration.
func (c *Controller) MetadataReplaced() bool { return c.startedEmpty || c.rejoin.gaveUp.Load() }

// JoinsOthers reports whether there is evidence of a cluster that can run without this node: it has the
// metadata of one and is not configured as its only voter, or an active controller has made it wait.
func (c *Controller) JoinsOthers() bool {
	return c.rejected.Load() || !c.startedEmpty && !c.IsOnlyVoter()
}

// IsOnlyVoter reports whether the configuration names no other controller.
func (c *Controller) IsOnlyVoter() bool {
	return c.hasControllerRole() && len(c.cfg.Controllers)+len(c.cfg.Bootstrap) <= 1
}

// Incarnation returns the random ID of this process.
func (c *Controller) Incarnation() metadata.UUID { return c.incarnation }

// Address returns the controller's address, as host:port.
func (c *Controller) Address() string { return c.listener.Bound() }

// fail reports a fatal error. Only the first call has an effect.
func (c *Controller) fail(err error) {
	if c.failure.CompareAndSwap(nil, &err) {
		c.cfg.OnFailure(err)
	}
}

func (c *Controller) failed() bool { return c.failure.Load() != nil }

func (c *Controller) isClosing() bool {
	select {
	case <-c.closing:
		return true
	default:
		return false
	}
}

// stopSession stops the goroutines that bootstrap, register, send heartbeats and survey, and waits
// for them.
func (c *Controller) stopSession() {
	c.cancelSession()
	if c.started {
		<-c.sessionDone
		<-c.formDone
		c.surveying.Wait()
	}
}

// Close stops the controller. Set clean if all partition logs have been synced and closed. The node
// then keeps its ISR and ELR membership at its next start, even if the machine loses power in
// between.
func (c *Controller) Close(clean bool) error {
	var err error
	c.closeOnce.Do(func() {
		close(c.closing)
		c.stopSession()
		// Stop Raft before waiting for the active controller to exit. The active controller may be
		// blocked on a proposal that can't commit, because the other voters have stopped.
		stopped := c.raft.Stop()
		<-c.leadDone
		err = errors.Join(stopped(), c.closeStores())
		c.peers.keepOnly("")
		close(c.raftDown)
		c.dispatch.close()
		if clean && err == nil && c.earlierWritesSynced() {
			c.updateUnverified()
			c.state.Unverified = c.unverified.Load()
			err = c.state.StoppedCleanly()
		}
	})
	return err
}
