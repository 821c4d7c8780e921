package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// State is the state of a group, using Kafka's names.
type State string

// The states of a classic group. A deleted group is removed from memory, so Dead appears only in
// the description of a group that does not exist.
const (
	Empty               State = "Empty"
	PreparingRebalance  State = "PreparingRebalance"
	CompletingRebalance State = "CompletingRebalance"
	Stable              State = "Stable"
	Dead                State = "Dead"
)

// TypeClassic is the group type of classic groups in ListGroups.
const TypeClassic = "classic"

// consumerProtocol is the protocol type of consumers, whose subscriptions the broker can decode.
const consumerProtocol = "consumer"

// Client identifies the sender of a request, as shown in group descriptions.
type Client struct{ ID, Host string }

// protocol is an assignment strategy that a member supports, with its subscription.
type protocol struct {
	name     string
	metadata []byte
}

// member is a member of a classic group.
type member struct {
	id               string
	instance         *string // the instance ID of a static member (KIP-345)
	client           Client
	rebalanceTimeout time.Duration
	sessionTimeout   time.Duration
	protocols        []protocol // in order of preference
	assignment       []byte

	// isNew is set until the member receives its first generation. It cannot send heartbeats before
	// that.
	isNew bool
	// joining and syncing are the member's parked JoinGroup and SyncGroup requests, or nil.
	joining, syncing coord.Caller
	// expires is when the member's session expires, or zero for never. A member with a parked
	// request does not expire, unless it is new.
	expires time.Time
	// recorded is set if the group's stored record includes the member.
	recorded bool
}

// group is a classic, consumer, share or streams group, or just the committed offsets of consumers
// that assign partitions manually.
type group struct {
	id    string
	state State
	// protocolType is "" until the first member joins. Kafka calls a group without a protocol type
	// a simple group.
	protocolType string
	generation   int32
	protocol     *string // selected for this generation
	// leader is the ID of the member that computes the assignment. Invariant: it is a member's ID,
	// or "" if there are no members.
	leader string
	// members are in the order in which they joined. Invariant: it is empty in Empty, and not empty
	// in CompletingRebalance and Stable.
	members []*member
	byID    map[string]*member // the same members
	static  map[string]string  // member IDs by instance ID
	// supporters counts the members that support each protocol.
	supporters counts[string]
	// pendingIDs holds the member IDs that were issued but not yet used to join, with their expiry
	// (KIP-394).
	pendingIDs map[string]time.Time
	// firstExpiry is no later than the earliest expiry of any member or pending member ID. It lets
	// a request set the group's timer without scanning all members. It is zero only if nothing can
	// expire.
	firstExpiry time.Time
	// unsynced holds the members that have not sent SyncGroup in this generation.
	unsynced map[string]bool
	// subscribed holds the topics of all members, or nil if they are unknown.
	subscribed map[string]bool

	// joinDeadline is when the join phase completes even if members are missing. syncDeadline is
	// when members that have not sent SyncGroup are removed. Zero means no deadline.
	joinDeadline, syncDeadline time.Time
	// initial is set during the join phase of a group that was empty. When joinDeadline passes,
	// such a phase is extended if a new member has arrived (newMemberAdded). initialRemaining is
	// the time that is left for extensions.
	initial          bool
	initialRemaining time.Duration
	newMemberAdded   bool

	// stateSinceMs is when the current state was entered, or -1 if unknown.
	stateSinceMs int64
	// persisted is set if the log has a metadata record for the group.
	persisted bool
	// departed holds the members of the last recorded generation that have left since. unrecorded
	// is how many of them the stored record still lists as live.
	departed   []*member
	unrecorded int
	offsets    map[string]map[int32]offset

	// consumer, share and streams hold the state of a heartbeat group. All are nil for a classic
	// group.
	consumer *consumerGroup
	share    *shareGroup
	streams  *streamsGroup
	// sessions and revocations hold the session expiry and the revocation deadline of each member
	// of a heartbeat group. They are not stored in the log.
	sessions    map[string]time.Time
	revocations map[string]revocation
	// deadlines holds, for each member, the earlier of its session expiry and its revocation
	// deadline.
	deadlines coord.Deadlines
	// initialDelayEnd is the time until which a streams group delays its first assignment, so that
	// more members can join.
	initialDelayEnd time.Time

	// wakeAt is the time of the group's earliest timer, or zero if none is set.
	wakeAt time.Time

	// These fields are used only by assertions. joinGeneration is the generation in which the last
	// join phase started, and illegalTransition describes the latest illegal state transition.
	// parked holds the requests that were parked after the last operation.
	joinGeneration    int32
	illegalTransition error
	parked            []coord.Caller
}

func newGroup(id string) *group {
	return &group{
		id: id, state: Empty, stateSinceMs: -1, static: map[string]string{}, pendingIDs: map[string]time.Time{},
		unsynced: map[string]bool{}, offsets: map[string]map[int32]offset{},
	}
}

func (g *group) transitionTo(s State, now time.Time) {
	g.checkTransition(s)
	g.state, g.stateSinceMs = s, now.UnixMilli()
}

func (g *group) member(id string) *member { return g.byID[id] }

// add adds a member. The first member becomes the leader.
func (g *group) add(m *member) {
	if m.instance != nil {
		g.static[*m.instance] = m.id
	}
	if len(g.members) == 0 {
		g.leader = m.id
	}
	if g.byID == nil {
		g.byID, g.supporters = map[string]*member{}, counts[string]{}
	}
	g.members, g.byID[m.id] = append(g.members, m), m
	g.countProtocols(m, 1)
	g.noteExpiry(m.expires)
	delete(g.pendingIDs, m.id)
}

// remove removes a member. The caller must respond to its parked requests.
func (g *group) remove(m *member) {
	if m.instance != nil && g.static[*m.instance] == m.id {
		delete(g.static, *m.instance)
	}
	delete(g.unsynced, m.id)
	if g.byID[m.id] == m {
		delete(g.byID, m.id)
	}
	g.countProtocols(m, -1)
	g.members = slices.DeleteFunc(g.members, func(other *member) bool { return other == m })
	if g.leader == m.id {
		g.leader = ""
		if len(g.members) > 0 {
			g.leader = g.members[0].id
		}
	}
}

// countProtocols adds n to the supporters of each distinct protocol of a member.
func (g *group) countProtocols(m *member, n int) {
	names := make([]string, len(m.protocols))
	for i, p := range m.protocols {
		names[i] = p.name
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		g.supporters.add(name, n)
	}
}

// setProtocols replaces the protocols of m, which need not have been added to the group yet.
func (g *group) setProtocols(m *member, protocols []protocol) {
	if g.member(m.id) != m {
		m.protocols = protocols
		return
	}
	g.countProtocols(m, -1)
	m.protocols = protocols
	g.countProtocols(m, 1)
}

func (g *group) setExpiry(m *member, at time.Time) {
	m.expires = at
	g.noteExpiry(at)
}

func (g *group) noteExpiry(at time.Time) { g.firstExpiry = earlier(g.firstExpiry, at) }

// findFirstExpiry recomputes firstExpiry from all members and pending member IDs.
func (g *group) findFirstExpiry() {
	g.firstExpiry = time.Time{}
	for _, m := range g.members {
		g.noteExpiry(m.expires)
	}
	for _, expires := range g.pendingIDs {
		g.noteExpiry(expires)
	}
}

func (g *group) joining() (n int) {
	for _, m := range g.members {
		if m.joining != nil {
			n++
		}
	}
	return n
}

// allJoined reports whether all members have rejoined and no member ID is pending.
func (g *group) allJoined() bool {
	return len(g.pendingIDs) == 0 && !slices.ContainsFunc(g.members, func(m *member) bool { return m.joining == nil })
}

// rebalanceTimeout returns the longest rebalance timeout of any member.
func (g *group) rebalanceTimeout() time.Duration {
	var longest time.Duration
	for _, m := range g.members {
		longest = max(longest, m.rebalanceTimeout)
	}
	return longest
}

// next returns when the group's timer must fire, or zero if it needs no timer. The result may be
// earlier than necessary, because firstExpiry is only a lower bound.
func (g *group) next() time.Time {
	return earlier(earlier(g.joinDeadline, g.syncDeadline), earlier(g.firstExpiry, g.deadlines.First()))
}

// earlier returns the earlier of two times, where zero means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// supportsProtocols reports whether the protocol type matches and all members support one of the
// offered protocols.
func (g *group) supportsProtocols(protocolType string, offered []kmsg.JoinGroupRequestProtocol) bool {
	if len(g.members) == 0 {
		return protocolType != "" && len(offered) > 0
	}
	return protocolType == g.protocolType && slices.ContainsFunc(offered, func(p kmsg.JoinGroupRequestProtocol) bool {
		return g.supportedByAll(p.Name)
	})
}

func (g *group) supportedByAll(name string) bool { return g.supporters[name] == len(g.members) }

// selectProtocol returns the protocol that most members prefer among those that all support. Ties
// go to the one that appears first in the members' lists.
func (g *group) selectProtocol() string {
	votes := map[string]int{}
	best := ""
	for _, m := range g.members {
		for _, p := range m.protocols {
			if g.supportedByAll(p.name) {
				votes[p.name]++
				break
			}
		}
	}
	for _, m := range g.members {
		for _, p := range m.protocols {
			if votes[p.name] > votes[best] {
				best = p.name
			}
		}
	}
	return best
}

// readSubscriptions decodes the topics to which the members subscribe. subscribed stays nil unless
// they are consumers and all subscriptions can be decoded.
func (g *group) readSubscriptions() {
	g.subscribed = nil
	if g.protocolType != consumerProtocol || g.protocol == nil || len(g.members) == 0 {
		return
	}
	topics := map[string]bool{}
	for _, m := range g.members {
		names, ok := subscribedTopics(m.subscription(g.protocol))
		if !ok {
			return
		}
		for _, topic := range names {
			topics[topic] = true
		}
	}
	g.subscribed = topics
}

// subscribedTopics decodes a subscription as version 0, which is a prefix of all versions. Kafka does
// the same, and some clients, such as kafka-go, omit the later fields of the version that they state.
func subscribedTopics(metadata []byte) (topics []string, ok bool) {
	const versionBytes = 2
	if len(metadata) < versionBytes {
		return nil, false
	}
	var s kmsg.ConsumerMemberMetadata
	err := s.ReadFrom(slices.Concat(make([]byte, versionBytes), metadata[versionBytes:]))
	return s.Topics, err == nil
}

// subscription returns the member's metadata for a protocol.
func (m *member) subscription(chosen *string) []byte {
	for _, p := range m.protocols {
		if chosen != nil && p.name == *chosen {
			return p.metadata
		}
	}
	return nil
}

// matches reports whether offered equals the member's current protocols.
func (m *member) matches(offered []kmsg.JoinGroupRequestProtocol) bool {
	return slices.EqualFunc(m.protocols, offered, func(p protocol, q kmsg.JoinGroupRequestProtocol) bool {
		return p.name == q.Name && string(p.metadata) == string(q.Metadata)
	})
}

func duration(ms int32) time.Duration { return time.Duration(ms) * time.Millisecond }

func millis(d time.Duration) int32 { return int32(d / time.Millisecond) }
