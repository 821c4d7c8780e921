// Package vitals observes whether a node's disks and its peers make progress. It passes its findings to
// the node's heartbeats, and works out when the cluster has continued without the node. Only the active
// controller demotes nodes (decide.Diagnosis).
//
// Durations are counted in ticks of the monitor's own goroutine. A process that was paused or starved
// of CPU time therefore blames neither its disk nor its peers.
package vitals

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"odradek/broker/base/pause"
	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/env/room"
	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
	"odradek/broker/protocol/link"
)

const (
	// patienceTicks is the number of ticks in health.Patience.
	patienceTicks = 4
	// staleTicks is how long a node may lack a metadata change without applying any.
	staleTicks = 4 * patienceTicks
	// slowSyncTicks is how long a slow fsync is remembered, which bridges the time to the next one.
	slowSyncTicks = 6 * patienceTicks
	// orphanTicks is how long a node listens for a controller before it is orphaned. That is a session,
	// and one more tick in which its peers can report that it was fenced.
	orphanTicks = 2*patienceTicks + 1
)

// Config configures a Monitor.
type Config struct {
	NodeID      int32
	Controller  *controller.Controller
	Net         env.Net  // for connections to brokers; nil on a controller-only node
	Disk        env.Disk // without the reserves
	Dirs        map[string]*room.Reserve
	MetadataDir string
	Session     time.Duration
	Logger      *slog.Logger
	// AwaitsDisk reports whether a replica in a directory is waiting for an fsync. It may block instead.
	AwaitsDisk func(dir string) bool
	// RejectsClients reports whether the new connections of clients fail on any listener. It may block.
	RejectsClients func() bool
}

// State is the result of a tick.
type State struct {
	health.Report
	// DiskBusy means that a disk call has been in progress for a complete tick.
	DiskBusy bool
	// SlowDir is the first directory whose disk can't sync one byte in time, even if no work waits for that.
	SlowDir string
	// AloneFor is how long the node has reached neither a controller nor most other brokers, if they
	// could continue without it.
	AloneFor time.Duration
	// Isolated means that it is alone, and that no broker responds or refuses its connections. One that
	// refuses them is probably down or starting, although a firewall can refuse them too. It takes two
	// silent nodes, because a single one may just as well have vanished itself.
	Isolated bool
	// Outdated means that the node was fenced or demoted, and can't apply the metadata that records it.
	Outdated bool
	// Verdict is the active controller's for this node, and Demoted lists all demoted nodes.
	Verdict health.Verdict
	Demoted []int32

	// at is the time of the tick, and answeredAt that of the last response to a heartbeat before it.
	at, answeredAt time.Time
	// unansweredTicks counts the ticks since that response, or since the process last woke from a pause.
	unansweredTicks int
}

// CutOffFrom returns the unreachable brokers if the node is alone, and otherwise none.
func (s *State) CutOffFrom() []int32 {
	if s.AloneFor == 0 {
		return nil
	}
	return s.Unreachable
}

// Monitor observes one node.
type Monitor struct {
	cfg      Config
	patience time.Duration
	disks    []*disk // the metadata directory is first
	state    atomic.Pointer[State]
	pings    sync.WaitGroup

	checkingListeners, rejectsClients atomic.Bool

	ticks       int
	version     uint64 // of the metadata at the last tick
	behindTicks int
	slowUntil   int  // the tick at which Report.SlowSync ends
	detached    bool // the node had no session at the last tick

	mu    sync.Mutex
	peers map[int32]*peer
}

// New returns a monitor that has found no problem.
func New(cfg Config) *Monitor {
	m := &Monitor{cfg: cfg, patience: health.Patience(cfg.Session), peers: map[int32]*peer{}}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(cfg.Dirs)), func(dir string) bool { return dir == cfg.MetadataDir })
	for _, dir := range slices.Insert(others, 0, cfg.MetadataDir) {
		cfg.Dirs[dir].Tick() // starts the tracking
		m.disks = append(m.disks, &disk{dir: dir, reserve: cfg.Dirs[dir]})
	}
	m.state.Store(&State{})
	return m
}

// State returns the latest state, which must not be modified. It never blocks.
func (m *Monitor) State() *State { return m.state.Load() }

// Orphaned reports whether the node has listened for a controller for a whole session, and has found no
// sign that the cluster continues without it. Time in which the process was paused does not count.
func (m *Monitor) Orphaned() bool {
	s := m.State()
	return s.unansweredTicks >= orphanTicks && !s.Isolated && !s.Outdated && m.isUnanswered(s, m.cfg.Controller.Standing().At)
}

// isUnanswered reports whether the process has neither paused nor reached a controller since a tick.
func (m *Monitor) isUnanswered(since *State, answeredAt time.Time) bool {
	return time.Since(since.at) < m.patience && since.answeredAt.Equal(answeredAt)
}

// Fetched records the outcome of a follower's request to a leader. While those succeed, few pings are needed.
func (m *Monitor) Fetched(leader int32, took time.Duration, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[leader]; p != nil && err == nil && p.err != errMisaddressed {
		p.responded(took)
		p.redial = false
	} else if p != nil {
		p.redial = true
	}
}

// Run observes the node until ctx is done. It calls onTick, which must not block, with each new state.
func (m *Monitor) Run(ctx context.Context, onTick func(before, now *State)) {
	for pause.For(ctx, m.patience/patienceTicks) {
		now := m.tick(ctx)
		before := m.state.Swap(now)
		m.logChanges(before, now)
		m.cfg.Controller.ReportHealth(now.Report)
		m.cfg.Controller.SetDiskSlow(now.SlowDir == m.cfg.MetadataDir)
		onTick(before, now)
	}
	m.pings.Wait()
	for _, p := range m.peers {
		p.disconnect()
	}
}

func (m *Monitor) tick(ctx context.Context) *State {
	m.ticks++
	standing, image := m.cfg.Controller.Standing(), m.cfg.Controller.Image()
	s := &State{Demoted: standing.Verdicts.Demoted(), at: time.Now(), answeredAt: standing.At}
	m.tickDisks(s)
	self := image.Brokers[m.cfg.NodeID]
	if self == nil || self.Epoch != m.cfg.Controller.BrokerEpoch() || standing.At.IsZero() || m.cfg.Net == nil {
		return s // the image may be that of a copy's original
	}
	if before := m.State(); m.isUnanswered(before, standing.At) {
		s.unansweredTicks = before.unansweredTicks + 1
	}
	if v := standing.Verdicts.Of(self.ID); v.Epoch == self.Epoch {
		s.Verdict = v
	}
	if m.behindTicks++; image.Version >= standing.Version || image.Version != m.version {
		m.behindTicks, m.version = 0, image.Version
	}
	s.StaleMetadata = m.behindTicks >= staleTicks
	s.Outdated = s.Verdict.Demoted && (s.DiskHangs() || m.behindTicks >= quietTicks)
	m.tickPeers(ctx, s, image, time.Since(standing.At) > m.cfg.Session)
	return s
}

// tickDisks adds the condition of the disks to s.
func (m *Monitor) tickDisks(s *State) {
	worst := diskResponds
	for _, d := range m.disks {
		state := d.tick(&m.cfg)
		if state >= diskSyncsSlowly {
			s.SlowDir, m.slowUntil = cmp.Or(s.SlowDir, d.dir), m.ticks+slowSyncTicks
		}
		if state >= diskDelaysWork && state > worst {
			s.StalledDir = d.dir
		}
		worst = max(worst, state)
	}
	s.DiskBusy, s.SyncOnly, s.SlowSync = worst >= diskBusy, worst == diskDelaysWork, m.ticks < m.slowUntil
}

// tickPeers adds what the other brokers' responses show to s, and sends the pings that are due.
func (m *Monitor) tickPeers(ctx context.Context, s *State, image *metadata.Image, detached bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	active := m.updatePeers(image)
	refused := false
	for _, id := range active {
		p := m.peers[id]
		if m.detached && !detached {
			p.silent = 0 // this node was away
		}
		if p.tick(m.usualRoundTrip(active, id)); p.unreachable() {
			s.Unreachable = append(s.Unreachable, id)
		} else if p.slow {
			s.Slow = append(s.Slow, id)
		}
		if p.undialable {
			s.Undialable = append(s.Undialable, id)
		}
		refused = refused || p.refuses()
		s.Outdated = s.Outdated || detached && p.fencedIn > image.Version
		// A peer at its connection limit fails pings, but is not slow while fetches from it succeed.
		onlyPingsFail := p.err != nil && !p.redial && p.silent <= quietTicks
		if !p.pinging && (p.suspect() || detached || m.ticks%pingTicks == 0) {
			m.startPing(ctx, p, detached)
		}
		p.pinged = p.pinging && !onlyPingsFail
	}
	if m.ticks%patienceTicks == 0 {
		m.startDial(ctx, active)
		m.checkListeners()
	}
	if len(active) > 0 && m.rejectsClients.Load() {
		s.Undialable = append(s.Undialable, m.cfg.NodeID)
	}
	if alone := detached && health.Most(len(s.Unreachable), len(active)) && m.cfg.Controller.Dispensable(); alone {
		s.AloneFor = m.State().AloneFor + m.patience/patienceTicks
		s.Isolated = len(s.Unreachable) == len(active) && !refused && len(active)+dedicatedControllers(image) > 1
	}
	m.detached = detached
}

// dedicatedControllers counts the nodes that are not brokers.
func dedicatedControllers(image *metadata.Image) (count int) {
	for _, b := range image.Brokers {
		if !b.Serves() {
			count++
		}
	}
	return count
}

// updatePeers returns the other active brokers in ascending order, and gives each an entry. A fenced
// process keeps its history, since a flapping link may be what has fenced it.
func (m *Monitor) updatePeers(image *metadata.Image) (active []int32) {
	for id, p := range m.peers {
		if b := image.Brokers[id]; b == nil || b.Epoch != p.epoch {
			p.disconnect()
			delete(m.peers, id)
		} else if !image.Active(id) {
			p.disconnect()
			p.silent, p.pinged = 0, false
			p.dialed(nil)
		}
	}
	for id, b := range image.Brokers {
		if id == m.cfg.NodeID || !image.Active(id) {
			continue
		}
		if active = append(active, id); m.peers[id] == nil {
			m.peers[id] = &peer{id: id, epoch: b.Epoch, address: link.Address(b)}
		}
	}
	slices.Sort(active)
	return active
}

// usualRoundTrip returns the round trip to the fastest responding peer but one, or 0.
func (m *Monitor) usualRoundTrip(active []int32, except int32) (usual time.Duration) {
	for _, id := range active {
		if p := m.peers[id]; id != except && p.silent <= quietTicks && p.roundTrip > 0 {
			usual = min(cmp.Or(usual, p.roundTrip), p.roundTrip)
		}
	}
	return usual
}

func (m *Monitor) logChanges(before, now *State) {
	logger := m.cfg.Logger
	if now.StalledDir != "" && now.StalledDir != before.StalledDir {
		logger.Warn("disk does not respond", "dir", now.StalledDir)
	} else if now.StalledDir != before.StalledDir {
		logger.Info("disk responds again", "dir", before.StalledDir)
	} else if now.SlowSync && !before.SlowSync {
		logger.Warn("fsync is slow", "dir", now.SlowDir, "exceeds", m.patience)
	}
	if now.Verdict.Demoted && !before.Verdict.Demoted {
		logger.Warn("the active controller has demoted this node", "reason", now.Verdict.Detail)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, p := range m.peers {
		if slices.Contains(now.Unreachable, id) && !slices.Contains(before.Unreachable, id) {
			logger.Warn("broker is unreachable", "node", id, "address", p.address, "error", cmp.Or(p.err, context.DeadlineExceeded))
		}
		if slices.Contains(now.Undialable, id) && !slices.Contains(before.Undialable, id) {
			logger.Warn("a new connection to a running broker has failed", "node", id, "address", p.address, "error", p.dialErr)
		}
		if slices.Contains(now.Slow, id) && !slices.Contains(before.Slow, id) {
			logger.Warn("broker keeps responding late or not at all", "node", id, "address", p.address, "roundTrip", p.roundTrip)
		}
	}
}
