package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/aging"
	"odradek/broker/base/multimap"
	"odradek/broker/config"
	"odradek/broker/coord"
	"odradek/broker/metadata"
)

// Config holds the settings that apply to all groups. The comments give Kafka's configuration keys.
type Config struct {
	InitialRebalanceDelay time.Duration // group.initial.rebalance.delay.ms
	SessionTimeoutMin     time.Duration // group.min.session.timeout.ms
	SessionTimeoutMax     time.Duration // group.max.session.timeout.ms
	SizeMax               int           // group.max.size
	OffsetsRetention      time.Duration // offsets.retention.minutes
	ExpiryInterval        time.Duration // offsets.retention.check.interval.ms
	MetadataBytesMax      int           // offset.metadata.max.bytes
	Consumer              ConsumerConfig
	Share                 ShareConfig
	Streams               StreamsConfig
	// Image returns the latest metadata on this node, which includes the topics and the per-group
	// configurations.
	Image func() *metadata.Image
	// NewID generates the unique part of a member ID.
	NewID func() string
	// Report, if set, receives what operators need to explain a rebalance or a missing offset, with
	// attributes as for slog.
	Report func(group, message string, args ...any)
	// OffsetsMissing, if set, is called when [Machine.EachMissingOffset] has new partitions. It must not
	// block.
	OffsetsMissing func()
}

// ConfigOf returns a Config for a node's group settings. The caller must set the function fields.
func ConfigOf(c config.Groups) *Config {
	return &Config{
		InitialRebalanceDelay: c.InitialRebalanceDelay, SessionTimeoutMin: c.SessionTimeoutMin, SessionTimeoutMax: c.SessionTimeoutMax, SizeMax: int(c.SizeMax),
		OffsetsRetention: aging.OffsetsRetention(c.Retention), ExpiryInterval: c.RetentionCheckInterval, MetadataBytesMax: int(c.MetadataBytesMax),
		Consumer: ConsumerConfig{SizeMax: int(c.Consumer.SizeMax), Assignors: c.Consumer.Assignors, Migration: Migration{c.Consumer.Upgrade, c.Consumer.Downgrade}},
	}
}

// Machine holds the state of the groups in one partition of __consumer_offsets. It implements
// coord.Machine.
type Machine struct {
	cfg    *Config
	groups map[string]*group
	timers coord.Timers
	// pending holds the offsets of open transactions. order is a sequence number for offset
	// commits, which determines the later of two commits for the same partition.
	pending pendingOffsets
	order   int64
	// changes lists the topics that changed recently, and aclVersion counts the changes of ACLs.
	changes    changeLog
	aclVersion uint64
	// committers maps each topic to the IDs of the groups that have committed offsets for it.
	committers multimap.Map[string, string]
	// metadataBytes is the total size of the metadata of the committed offsets.
	metadataBytes int
	// expiring holds, for each group, the earliest time at which one of its offsets can expire.
	// Invariant: this time is not later than group.earliestExpiry.
	expiring coord.Deadlines
	// expiry is the time of the next check for expired offsets, or zero if there are no groups.
	expiry time.Time
	// kept holds the offsets of deleted topics. keptDue is when settleKept must run, or zero.
	kept    map[metadata.UUID]map[groupPartition]offset
	keptDue time.Time
	// orphansLeft means that there are orphans, which are removed at keptDue.
	orphansLeft bool
	// renames holds the last rename of each topic that the machine has seen.
	renames   map[metadata.UUID]*rename
	renamesOf *metadata.Image // the metadata that renames reflects
	// rejoining holds the groups that must resume in a restored topic, until their offsets are restored.
	// missing holds their partitions that had none (missing.go).
	rejoining []groupTopic
	missing   []missingOffsets

	violation error // the first violated invariant
	audit     *audit
}

var _ coord.Machine = (*Machine)(nil)

// New returns an empty machine.
func New(cfg *Config) *Machine {
	return &Machine{
		cfg: cfg, groups: map[string]*group{}, pending: newPendingOffsets(), kept: map[metadata.UUID]map[groupPartition]offset{},
		changes: changeLog{version: 1}, committers: multimap.Map[string, string]{}, audit: newAudit(),
	}
}

func (m *Machine) groupOrNew(id string) *group {
	g := m.groups[id]
	if g == nil {
		g = newGroup(id)
		m.groups[id] = g
		m.expiring.Set(id, time.Time{})
	}
	return g
}

// dropIfUnused drops a group that has no members, no record and no offsets.
func (m *Machine) dropIfUnused(g *group) {
	if g.state == Empty && !g.persisted && !g.isHeartbeatGroup() && len(g.offsets) == 0 && len(g.pendingIDs) == 0 &&
		len(g.sessions) == 0 && m.pending.groups[g.id] == 0 {
		delete(m.groups, g.id)
		m.expiring.Delete(g.id)
	}
}

// Loaded implements coord.Machine. Each stored member gets a full session timeout to send a
// heartbeat.
func (m *Machine) Loaded(now time.Time) []coord.Effects {
	m.noteRenames(m.cfg.Image(), now, true)
	all := []coord.Effects{m.removeOrphans(m.offsetTopics(), m.deletedTopics(), now)}
	for _, id := range m.ids() {
		g := m.groups[id]
		m.noteLoaded(g)
		for _, each := range g.members {
			g.setExpiry(each, now.Add(each.sessionTimeout))
		}
		if g.isHeartbeatGroup() {
			m.syncSessions(g, now)
		}
		var e coord.Effects
		if len(g.members) > m.cfg.SizeMax {
			m.prepareRebalance(g, &e, now, "it has more members than group.max.size")
		}
		all = append(all, m.reschedule(g, e, now))
		all = append(all, m.removeRestoredMembers(m.cfg.Image(), g, now)...)
	}
	return all
}

// Next implements coord.Machine.
func (m *Machine) Next() time.Time {
	next := earlier(m.timers.First(), m.keptDue)
	if next.IsZero() || !m.expiry.IsZero() && m.expiry.Before(next) {
		return m.expiry
	}
	return next
}

// Tick implements coord.Machine.
func (m *Machine) Tick(now time.Time) []coord.Effects {
	if !m.keptDue.IsZero() && !m.keptDue.After(now) {
		if m.orphansLeft {
			m.orphansLeft = false
			return []coord.Effects{m.removeOrphans(m.offsetTopics(), m.deletedTopics(), now)}
		}
		img := m.cfg.Image()
		if all := m.vacateNames(img, now); len(all) > 0 {
			return all
		}
		return m.settleKept(img, now) // the other timers must see its result, so they get the next tick
	}
	var all []coord.Effects
	for ticksMax := m.timers.Len() + ticksPerGroupMax*len(m.groups); ; {
		id, due := m.timers.Pop(now)
		if !due {
			break
		}
		if len(all) > ticksMax {
			m.violate("group/tick-progress", "group %q is still due after %d ticks", id, len(all))
			return all
		}
		if g := m.groups[id]; g != nil && !g.wakeAt.After(now) {
			g.wakeAt = time.Time{}
			want := m.expectTimeouts(g, now)
			e := m.tick(g, now)
			m.checkTimeouts(g, want)
			g.findFirstExpiry()
			all = append(all, m.reschedule(g, e, now))
		}
	}
	if !m.expiry.IsZero() && !m.expiry.After(now) {
		m.expiry = time.Time{}
		all = append(all, m.expireOffsets(now)...)
		m.scheduleExpiry(now)
	}
	return all
}

// Abandon implements coord.Machine.
func (m *Machine) Abandon() []coord.Caller {
	var waiting []coord.Caller
	for _, id := range m.ids() {
		for _, each := range m.groups[id].members {
			if each.joining != nil {
				waiting = append(waiting, each.joining)
			}
			if each.syncing != nil {
				waiting = append(waiting, each.syncing)
			}
		}
	}
	return waiting
}

// reschedule updates the timers after a change to g, drops g if it is unused, and returns e.
func (m *Machine) reschedule(g *group, e coord.Effects, now time.Time) coord.Effects {
	m.scheduleExpiry(now)
	m.dropIfUnused(g)
	next := g.next()
	if m.groups[g.id] == g && !next.IsZero() && (g.wakeAt.IsZero() || next.Before(g.wakeAt)) {
		g.wakeAt = next
		m.timers.Push(next, g.id)
	}
	m.checkChange(g, e)
	return e
}

func (m *Machine) scheduleExpiry(now time.Time) {
	if len(m.groups) > 0 {
		m.requireExpiry(now)
	}
}

// requireExpiry schedules an expiry even without groups. Offsets that are about to be written may
// create the first one.
func (m *Machine) requireExpiry(now time.Time) {
	if m.expiry.IsZero() {
		m.expiry = now.Add(m.cfg.ExpiryInterval)
	}
}

// ids returns the sorted group IDs.
func (m *Machine) ids() []string {
	ids := make([]string, 0, len(m.groups))
	for id := range m.groups {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// validate looks up a member and checks that its member ID and instance ID match.
func (g *group) validate(memberID string, instance *string) (*member, *kerr.Error) {
	if instance != nil {
		switch known, ok := g.static[*instance]; {
		case !ok:
			return nil, kerr.UnknownMemberID
		case known != memberID:
			return nil, kerr.FencedInstanceID
		}
	}
	if found := g.member(memberID); found != nil {
		return found, nil
	}
	return nil, kerr.UnknownMemberID
}
