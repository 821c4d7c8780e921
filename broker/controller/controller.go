package controller

import (
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"odradek/broker/controller/raftstore"
	"odradek/broker/metadata"
	"odradek/internal/base/broadcast"
)

var (
	// ErrClosed means that the controller was closed.
	ErrClosed = errors.New("controller: closed")
	errFailed = errors.New("controller: stopped by an earlier failure")
)

const (
	quorumDir = "__cluster_metadata" // a subdirectory of Config.Dir, named as in Kafka
	// The stores in quorumDir.
	logDir, stableName, snapshotsDir = "log", "stable", "snapshots"
	// snapshotThreshold is the number of new entries that triggers a snapshot. trailingLogs is the
	// number of entries that are kept after a snapshot, for lagging followers.
	snapshotThreshold = 4096
	trailingLogs      = 1024
	snapshotInterval  = 2 * time.Minute
	// trailingLogsMin is the minimum number of entries kept after a snapshot. It exceeds the number
	// of uncommitted entries that an isolated leader can append, so that a deposed leader can catch
	// up without receiving a snapshot. That avoids a flaw in Raft: if a snapshot replaces a log
	// that extends beyond it, Raft keeps reporting entries that no longer exist.
	trailingLogsMin = 8
	// logCache is the number of recent entries that are cached in memory.
	logCache = 512
	// raftTimeout limits Raft's network calls. A connection that hangs in a network partition is
	// closed after this time.
	raftTimeout = 2 * time.Second
	// commitTimeout is how often the leader sends its commit index to an idle follower. Followers
	// normally learn of a commit immediately (see announcer), so this matters only if that message
	// is lost. An unchanged commit index is not sent every time (see pacer).
	commitTimeout = 250 * time.Millisecond
	// connectionsPooled is the number of idle connections that Raft keeps per peer.
	connectionsPooled = 2
)

// Controller is one node's member of the metadata quorum. See the package comment.
type Controller struct {
	cfg      Config
	identity *identity
	state    *brokerState
	rejoin   *rejoin
	// lastEpoch is the broker epoch that was stored on disk when this process started, or 0.
	// reinstated is set if this disk was marked as replaced, and an operator has since deleted the
	// marker file (see replaced.go).
	lastEpoch  int64
	reinstated bool
	// startedEmpty is set if the node had no metadata when this process started.
	startedEmpty bool
	droppedBatch atomic.Bool // see DroppedBatch
	// unverified is the current value of brokerState.Unverified.
	unverified   atomic.Bool
	returnedDirs []metadata.UUID
	incarnation  metadata.UUID
	random       *rand.Rand // used only by the active controller

	listener  *listener
	transport *transport
	raft      *raft.Raft
	log       raft.LogStore // only Raft writes to it
	stores    []io.Closer
	peers     *peers

	image         atomic.Pointer[metadata.Image]
	plain         atomic.Pointer[plainImage]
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
	failure       atomic.Pointer[error]
	notices       notices
	audit         imageAudit
	voteGuard     voteGuard
	memberHistory memberHistory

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
	// leaderHint is the last surveyed peer that knew a leader. It is cleared when that peer no
	// longer knows one.
	leaderHint atomic.Pointer[peerState]
}

// Open reads or creates the node's identity, opens the quorum's stores and starts listening. The
// node then responds to other nodes, and participates in the quorum if it is already a member. Call
// Start to join or bootstrap a cluster.
//
// It returns ErrWrongDisk, ErrReplaced, or a disk or network error.
func Open(cfg Config) (*Controller, error) {
	cfg = cfg.withDefaults()
	var seed [32]byte
	crand.Read(seed[:])
	c := &Controller{
		cfg:              cfg,
		incarnation:      uuid.New(),
		random:           rand.New(rand.NewChaCha8(seed)),
		dispatch:         newDispatch(),
		notify:           make(chan bool),
		leadership:       newLeadership(),
		memberHistory:    memberHistory{nodes: map[raft.ServerID]int32{}},
		closing:          make(chan struct{}),
		leadDone:         make(chan struct{}),
		raftDown:         make(chan struct{}),
		sessionDone:      make(chan struct{}),
		removed:          make(chan struct{}),
		formDone:         make(chan struct{}),
		voterStatusKnown: make(chan struct{}),
		surveyed:         make(chan struct{}),
		cancelSession:    func() {},
	}
	c.succession = newSuccession(c)
	c.peers = newPeers(cfg.Net, c.leaderChanged.Send)
	c.image.Store(metadata.NewIndexedImage())
	c.epoch.Store(-1)
	err := makeDirDurably(cfg.Disk, cfg.Dir)
	if err == nil {
		c.reinstated, err = checkNotReplaced(cfg.Disk, cfg.Dir)
	}
	if err == nil {
		c.identity, err = openIdentity(cfg.Disk, cfg.Dir, cfg.NodeID, cfg.ClusterID)
	}
	if err == nil {
		err = checkCopies(append([]DataDir{{Path: cfg.Dir, ID: c.identity.directoryID}}, cfg.DataDirs...))
	}
	if err == nil {
		c.state, err = openBrokerState(c.identity, c.incarnation, c.usableDirs())
	}
	if err == nil && c.reinstated {
		err = c.state.noteReplacement(cfg.Dir)
	}
	if err == nil {
		for _, seen := range c.state.Seen {
			if seen.Away && slices.Contains(c.state.available, seen.ID) {
				c.returnedDirs = append(c.returnedDirs, seen.ID)
			}
		}
	}
	if err == nil {
		c.lastEpoch = c.state.LastEpoch
		c.listed.Store(c.state.Listed)
		c.unverified.Store(c.state.Unverified)
		c.rejoin, err = openRejoin(cfg.Disk, cfg.Dir, cfg.Logger)
	}
	if err == nil {
		err = c.openQuorum()
	}
	if err != nil {
		c.closeQuorum()
		return nil, err
	}
	go c.dispatch.run()
	go c.lead()
	go c.watchLeadership()
	c.Watch(c.checkDeliveries())
	c.Watch(c.checkCluster)
	c.Watch(c.checkVoters())
	c.Watch(c.noteVoter)
	c.Watch(c.memberHistory.observe)
	c.Watch(c.checkBrokerRole())
	return c, nil
}

// describeEmptyLog names the file of a metadata log without entries, if it has one. Damage at the
// start of a log's only segment can look like a torn write, which leaves the file empty.
func (c *Controller) describeEmptyLog(dir string) string {
	names, err := c.cfg.Disk.List(dir)
	if err != nil || len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(": %s has no valid entry", path.Join(dir, names[0]))
}

// openQuorum opens the stores and starts Raft.
func (c *Controller) openQuorum() error {
	dir := path.Join(c.cfg.Dir, quorumDir)
	if err := makeDirDurably(c.cfg.Disk, dir); err != nil {
		return err
	}
	log, err := raftstore.OpenLog(c.cfg.Disk, path.Join(dir, logDir))
	if errors.Is(err, raftstore.ErrCorrupt) {
		return fmt.Errorf("the metadata log is damaged: %w. If other voters have the cluster's metadata, move %s and %s out of the data directory: the "+
			"node then joins them as a new member. Otherwise restore the file, or run `odradek quorum recover --data %s`, on a node with an intact copy "+
			"if there is one", err, dir, c.identity.name, c.cfg.Dir)
	}
	if err != nil {
		return err
	}
	c.stores = append(c.stores, log)
	waiter := &raftstore.Waiter{Logger: c.cfg.Logger, Closing: c.closing}
	log.WaitBy(waiter)
	stable, err := raftstore.OpenStable(c.cfg.Disk, path.Join(dir, stableName))
	if err != nil {
		return err
	}
	c.stores = append(c.stores, stable)
	stable.WaitBy(waiter)
	snapshots, err := raftstore.OpenSnapshots(c.cfg.Disk, path.Join(dir, snapshotsDir))
	if err != nil {
		return err
	}
	hasMetadata, err := checkStores(log, stable, snapshots)
	if errors.Is(err, errVoteMissing) {
		return fmt.Errorf("%w: the metadata log in %s can't be used: %w. Restore the file. If other controllers have the cluster's metadata, delete "+
			"%s and %s instead: the node then joins them as a new member", ErrWrongDisk, dir, err, dir, c.identity.name)
	}
	if err != nil {
		return err
	}
	c.startedEmpty = !hasMetadata
	if !hasMetadata && c.identity.cluster() != "" && !c.rejoin.inProgress() {
		return fmt.Errorf("%w: %s names cluster %s, but the metadata log in %s is missing%s. Restore it from a backup. If other controllers "+
			"have the cluster's metadata, delete %s: the node then joins them as a new member. Otherwise, deleting it creates a new cluster "+
			"without the existing topics, whose logs are kept as stray logs",
			ErrWrongDisk, c.identity.name, c.identity.cluster(), dir, c.describeEmptyLog(path.Join(dir, logDir)), c.identity.name)
	}
	if err := c.listen(); err != nil {
		return err
	}
	cache, err := raft.NewLogCache(logCache, &watchedLog{Log: log, fail: c.fail, beforeTruncation: c.beforeTruncation, stored: c.voteGuard.stored})
	if err != nil {
		return err
	}
	c.log = cache
	c.voteGuard.stored(storedLogEnd(log, snapshots))
	c.raft, err = raft.NewRaft(c.raftConfig(), &fsm{c: c}, cache, stable, snapshots, c.transport)
	if err != nil {
		return err
	}
	if c.state.Restored {
		c.beginRestore()
	}
	c.observeLeaders()
	c.listener.start()
	go c.succession.run()
	return nil
}

func (c *Controller) listen() error {
	advertise := c.cfg.Advertise
	if advertise == "" {
		advertise = c.cfg.Controllers[c.cfg.NodeID]
	}
	var err error
	if c.listener, err = listen(c.cfg.Net, c.cfg.Listen, advertise, c.identity.directoryID); err != nil {
		return err
	}
	c.listener.serve, c.listener.raftClosed = c.serve, c.succession.connectionClosed
	c.transport = newTransport(raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: c.listener, MaxPool: connectionsPooled, Timeout: raftTimeout, Logger: raftLogger(c.cfg.Logger),
	}), newPacer(c.cfg.nonVoterPause(), c.cfg.repeatInterval(), c.isNonVoter), c.adaptCall, c.cfg.lease()/heartbeatsPerLease, c.respondToHeartbeat)
	c.transport.check, c.transport.checkCandidate = c.checkCall, c.voteGuard.checkCandidate
	return nil
}

func (c *Controller) raftConfig() *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID = serverID(c.identity.directoryID)
	config.HeartbeatTimeout, config.ElectionTimeout = c.cfg.electionTimeout(false), c.cfg.electionTimeout(false)
	config.LeaderLeaseTimeout = c.cfg.lease()
	config.CommitTimeout = commitTimeout
	config.SnapshotInterval = snapshotInterval
	config.SnapshotThreshold = snapshotThreshold
	config.TrailingLogs = trailingLogs
	if n := uint64(c.cfg.MetadataSnapshotEntries); n > 0 {
		config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = time.Second, n, max(n/4, trailingLogsMin)
	}
	config.ShutdownOnRemove = false // a removed node may be added again
	config.NotifyCh = c.notify
	config.NoLegacyTelemetry = true
	config.Logger = raftLogger(c.cfg.Logger)
	return config
}

// observeLeaders notifies the other components of leader changes.
func (c *Controller) observeLeaders() {
	observations := make(chan raft.Observation, 64)
	c.raft.RegisterObserver(raft.NewObserver(observations, true, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	}))
	go func() {
		for {
			select {
			case o := <-observations:
				leader := o.Data.(raft.LeaderObservation)
				c.succession.setLeader(leader.LeaderAddr, leader.LeaderID)
				c.updateElectionTimeout(leader.LeaderID != "")
				c.listener.book.forget(c.raft.GetConfiguration().Configuration())
				if address := c.leaderAddress(); address != "" {
					c.peers.keepOnly(address)
				}
				c.leaderChanged.Send()
			case <-c.closing:
				return
			}
		}
	}()
}

// checkCluster stores the cluster ID in every meta.properties once it is known.
func (c *Controller) checkCluster(image *metadata.Image, _ *metadata.Delta) {
	if image.ClusterID == "" {
		return
	}
	short := image.Level() >= metadata.Level43
	if err := c.identity.join(image.ClusterID, short); err != nil {
		c.fail(err)
	}
	for _, d := range c.cfg.DataDirs {
		if d.identity == nil || d.Path == c.cfg.Dir {
			continue
		}
		if err := d.identity.join(image.ClusterID, short); errors.Is(err, ErrWrongDisk) {
			c.fail(err)
		} else if err != nil {
			c.cfg.Logger.Warn("writing the cluster id to a data directory failed", "dir", d.Path, "error", err)
		}
	}
}

// usableDirs returns the data directories that have not failed.
func (c *Controller) usableDirs() []DataDir {
	return slices.DeleteFunc(slices.Clone(c.cfg.DataDirs), func(d DataDir) bool { return d.Err != nil })
}

// MissingDirectories returns the data directories that this node used before but that are no longer
// configured. Each is described by its ID and, if known, its path. They may still contain replicas.
func (c *Controller) MissingDirectories() []string {
	var missing []string
	for _, seen := range c.state.Seen {
		if !slices.ContainsFunc(c.cfg.DataDirs, func(d DataDir) bool { return d.ID == seen.ID || d.Err != nil && d.Path == seen.Path }) {
			name := "directory.id " + seen.ID.String()
			if seen.ID == replacementID {
				name = "the directory that had replaced this one"
			}
			missing = append(missing, strings.TrimSpace(seen.Path+" ("+name+")"))
		}
	}
	return missing
}

// UnrecordedGaps reports whether a process of release 0.3.0 or earlier did not stop cleanly, and
// no later process has. Those releases did not record the gaps that they appended to a log.
func (c *Controller) UnrecordedGaps() bool { return !c.state.GapsRecorded }

// Replaces reports whether a data directory was empty at this start, and another one had its path
// before. The disk was replaced, or its volume is not mounted.
func (c *Controller) Replaces(d DataDir) bool {
	return d.identity != nil && d.identity.fresh &&
		slices.ContainsFunc(c.state.Seen, func(seen seenDirectory) bool { return seen.Path == d.Path && seen.ID != d.ID })
}

// Returned returns the data directories that are present now, but were missing at this node's last
// registration. Their logs may be outdated.
func (c *Controller) Returned() []metadata.UUID { return c.returnedDirs }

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

// Current returns the latest metadata that this node has applied, in indexed form (see
// [metadata.Image.Indexed]).
func (c *Controller) Current() *metadata.Image { return c.image.Load() }

// Removed returns a channel that is closed if this node is unregistered while it is running.
func (c *Controller) Removed() <-chan struct{} { return c.removed }

// Watch subscribes fn to metadata changes. fn is called with every new image, in order and one at a
// time. The images are in indexed form (see [metadata.Image.Indexed]). In the first call, the delta
// lists the entire content of the image. Subscribers that are added before Start receive every
// image since the node's local snapshot.
//
// fn must not wait for a call of Request, because Request returns only after all subscribers have
// seen its effects.
func (c *Controller) Watch(fn func(*metadata.Image, *metadata.Delta)) { c.dispatch.subscribe(fn) }

// Leader returns the ID of the active controller, if this node knows it.
func (c *Controller) Leader() (nodeID int32, ok bool) {
	_, member := c.raft.LeaderWithID()
	if member == "" {
		return -1, false
	}
	if member == serverID(c.identity.directoryID) {
		return c.cfg.NodeID, true
	}
	nodeID = nodeOf(c.Current(), member)
	return nodeID, nodeID >= 0
}

// Reign returns the term in which this node leads the quorum. ok is false if it is not the leader.
func (c *Controller) Reign() (term uint64, ok bool) {
	// Terms only increase, and a leader's term never changes. So if the term is the same before and
	// after reading the state, the state belongs to that term.
	term = c.raft.CurrentTerm()
	leads := c.raft.State() == raft.Leader
	return term, leads && c.raft.CurrentTerm() == term
}

// Applied returns the index of the last metadata log entry that this node has applied.
func (c *Controller) Applied() uint64 { return c.raft.AppliedIndex() }

// leaderAddress returns the address of the quorum's leader, or "" if none is known.
func (c *Controller) leaderAddress() string {
	address, _ := c.raft.LeaderWithID()
	return dialable(address)
}

// BrokerEpoch returns the epoch of this process's registration, or -1 before it is registered.
func (c *Controller) BrokerEpoch() int64 { return c.epoch.Load() }

// InSession reports whether this node's session on the active controller is certain to be still
// valid, and its metadata includes the effects of any earlier session's end. If it returns false,
// other nodes may already lead partitions that this node believes it leads.
func (c *Controller) InSession() bool {
	session := time.Duration(c.session.Load())
	return session > 0 && time.Since(c.UpToDate()) < session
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

// Intact reports whether this node's logs have lost nothing since they were last open: either they
// were closed cleanly, or the machine has not rebooted.
func (c *Controller) Intact() bool { return c.state.intact }

// StoppedCleanly reports whether the node's previous process closed all logs, so that the node
// registers without metadata.UnverifiedLogs.
func (c *Controller) StoppedCleanly() bool { return c.state.wasClean && !c.unverified.Load() }

// MetadataReplaced reports whether this process has started without metadata, or has given up metadata
// that the quorum lacks. The result is final once the image has the node's registration.
func (c *Controller) MetadataReplaced() bool { return c.startedEmpty || c.rejoin.gaveUp.Load() }

// Incarnation returns the random ID of this process.
func (c *Controller) Incarnation() metadata.UUID { return c.incarnation }

// Address returns the controller's address, as host:port.
func (c *Controller) Address() string { return c.listener.inner.Addr().String() }

// DirectoryID returns the ID that was generated when the node's metadata directory was first used.
func (c *Controller) DirectoryID() metadata.UUID { return c.identity.directoryID }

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
		stopped := c.stopRaft()
		<-c.leadDone
		err = errors.Join(stopped(), c.closeQuorum())
		close(c.raftDown)
		c.dispatch.close()
		if clean && err == nil {
			c.updateUnverified()
			c.state.Unverified = c.unverified.Load()
			c.state.markCleanStop(c.usableDirs())
			err = c.state.stoppedCleanly()
		}
	})
	return err
}

// stopRaft starts shutting Raft down, and returns a function that waits for the shutdown. It
// unblocks all callers that are waiting for Raft.
func (c *Controller) stopRaft() (wait func() error) {
	if c.raft == nil {
		return func() error { return nil }
	}
	c.transport.stopWaiting()
	return c.raft.Shutdown().Error
}

// closeQuorum closes whatever openQuorum has opened, also after a partial failure.
func (c *Controller) closeQuorum() error {
	errs := []error{c.stopRaft()()}
	if c.transport != nil {
		errs = append(errs, c.transport.Close())
	} else if c.listener != nil {
		errs = append(errs, c.listener.Close())
	}
	c.peers.keepOnly("")
	for _, store := range c.stores {
		errs = append(errs, store.Close())
	}
	return errors.Join(errs...)
}
