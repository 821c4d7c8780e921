package group

import (
	"hash/fnv"
	"slices"
	"time"

	"odradek/broker/group/assign"
	"odradek/broker/metadata"
)

// The consumer group protocol (KIP-848)
//
// The coordinator computes the assignment of a consumer group, and members send only heartbeats.
// There is no group-wide barrier: each member moves to its new assignment while the others keep
// consuming. Three epochs track the progress:
//
//  1. The group epoch increases when the members, their subscriptions or the subscribed topics
//     change (consumer_subscribe.go).
//  2. The assignment epoch is the group epoch for which the target assignment was computed (package
//     assign). A heartbeat computes a new target when it is behind.
//  3. A member epoch is the assignment epoch that the member has reached. The member first revokes
//     the partitions that are not in its target and confirms this in a heartbeat. It then moves to
//     the new epoch, and receives its new partitions as their previous owners release them
//     (consumer_reconcile.go).
//
// Invariants:
//
//   - member epoch <= assignment epoch <= group epoch.
//   - A partition has at most one owner. A member owns it until it confirms the revocation or is
//     removed from the group.
//   - A member is removed if its session expires or it does not revoke partitions within its
//     rebalance timeout (heartbeat_sessions.go). A member that sends the wrong epoch is fenced and
//     must rejoin.
//   - A heartbeat changes the stored state only through the records that it returns
//     (consumer_heartbeat.go). Everything except timers is in the log, so members continue after a
//     failover without a rebalance.

// TypeConsumer is the group type of consumer groups in ListGroups.
const TypeConsumer = "consumer"

// The states of a consumer group in addition to Empty and Stable.
const (
	Assigning   State = "Assigning"   // the target assignment is older than the group epoch
	Reconciling State = "Reconciling" // some member has not reached its target assignment
)

// The special member epochs in a heartbeat request.
const (
	epochJoin        int32 = 0
	epochLeave       int32 = -1
	epochLeaveStatic int32 = -2 // a static member leaves temporarily and keeps its partitions
)

// firstEpoch is the epoch of a group before any member has joined. The first member gets the next
// epoch.
const firstEpoch int32 = 1

// memberState is a member's reconciliation state, numbered as in the records.
type memberState int8

const (
	memberStable     memberState = 0
	memberUnrevoked  memberState = 1 // has not yet confirmed the revocation of some partitions
	memberUnreleased memberState = 2 // waits for other members to release some of its partitions
)

// partition identifies one partition.
type partition struct {
	topic metadata.UUID
	index int32
}

// consumerMember is a member of a consumer group. It is immutable: an update replaces it.
type consumerMember struct {
	baseMember
	instance *string
	topics   []string // sorted
	regex    string   // "" when there is none
	assignor *string
	// classic is the member's classic protocol metadata, or nil if it uses the consumer protocol.
	classic *classicMetadata

	// assigned holds the partitions that the member may use, and revoking those that it still has
	// to revoke. Invariant: the two are disjoint, and disjoint from those of all other members.
	assigned, revoking assign.Partitions
	// assignedEpochs holds the epoch in which each assigned or revoking partition was assigned. An
	// offset commit with an older epoch comes from a zombie (KIP-1251).
	assignedEpochs map[partition]int32
}

// classicMetadata holds the JoinGroup fields of a member that uses the classic protocol.
type classicMetadata struct {
	sessionTimeout time.Duration
	protocols      []protocol
}

// consumerGroup is a KIP-848 group. All fields except seen and regexCache are derived from the
// group's records, and change only when a record is replayed.
type consumerGroup struct {
	baseGroup[*consumerMember, assign.Partitions]
	static  map[string]string            // member IDs by instance ID
	owners  map[partition]string         // the member that is assigned or still revoking each partition
	regexes map[string]regularExpression // the topics that each regular expression matches

	// topics counts, for each topic, the members that subscribe to it by name plus the regular
	// expressions that match it. regexUsers counts the members that subscribe with each regular
	// expression.
	topics, regexUsers counts[string]

	// seen is the last version of Machine.changes that the group has processed. Invariant: hash
	// matches the current subscribed topics, unless one of them has changed after that version.
	seen       uint64
	regexCache regexCache
}

// regularExpression is a resolved subscription pattern: the topics that it matched when it was last
// evaluated.
type regularExpression struct {
	topics  []string // sorted
	version int64    // the metadata version at that time
	atMs    int64
}

func newConsumerGroup() *consumerGroup {
	return &consumerGroup{
		baseGroup: newBaseGroup[*consumerMember, assign.Partitions](), static: map[string]string{},
		owners: map[partition]string{}, regexes: map[string]regularExpression{}, topics: counts[string]{}, regexUsers: counts[string]{},
	}
}

func newConsumerMember(id string) *consumerMember {
	return &consumerMember{baseMember: baseMember{id: id}, assigned: assign.Partitions{}, revoking: assign.Partitions{}, assignedEpochs: map[partition]int32{}}
}

func (c *consumerGroup) groupType() *groupType { return consumerType }
func (c *consumerGroup) invalidateTopics()     { c.seen, c.regexCache = 0, regexCache{} }

// put adds a member, or replaces the one with the same ID.
func (c *consumerGroup) put(m *consumerMember) {
	c.removeOwner(c.members[m.id])
	c.resubscribe(c.members[m.id], m)
	c.members[m.id] = m
	if m.instance != nil {
		c.static[*m.instance] = m.id
	}
	for _, set := range []assign.Partitions{m.assigned, m.revoking} {
		for topic, list := range set {
			for _, index := range list {
				c.owners[partition{topic, index}] = m.id
			}
		}
	}
}

func (c *consumerGroup) remove(id string) {
	m := c.members[id]
	if m == nil {
		return
	}
	c.removeOwner(m)
	c.resubscribe(m, nil)
	if m.instance != nil && c.static[*m.instance] == id {
		delete(c.static, *m.instance)
	}
	delete(c.members, id)
}

func (c *consumerGroup) clearAssignment(id string) {
	next := *c.members[id]
	next.epoch, next.previous, next.state = 0, 0, memberStable
	next.assigned, next.revoking, next.assignedEpochs = assign.Partitions{}, assign.Partitions{}, map[partition]int32{}
	c.put(&next)
}

func (c *consumerGroup) removeRegex(expression string) {
	c.topics.replace(c.regexes[expression].topics, nil)
	delete(c.regexes, expression)
	delete(c.regexCache.matchers, expression)
}

// resubscribe updates c.topics and c.regexUsers when the member before is replaced by after. before
// is nil for a new member, and after is nil for a removed one.
func (c *consumerGroup) resubscribe(before, after *consumerMember) {
	c.topics.replace(before.names(), after.names())
	c.regexUsers.replace(before.expressions(), after.expressions())
}

// names returns the topics that a member subscribes to by name. The member may be nil.
func (m *consumerMember) names() []string {
	if m == nil {
		return nil
	}
	return m.topics
}

// expressions returns the member's regular expression, if it has one. The member may be nil.
func (m *consumerMember) expressions() []string {
	if m == nil || m.regex == "" {
		return nil
	}
	return []string{m.regex}
}

func (c *consumerGroup) removeOwner(m *consumerMember) {
	if m == nil {
		return
	}
	for _, set := range []assign.Partitions{m.assigned, m.revoking} {
		for topic, list := range set {
			for _, index := range list {
				if p := (partition{topic, index}); c.owners[p] == m.id {
					delete(c.owners, p)
				}
			}
		}
	}
}

// subscribes reports whether any member subscribes to a topic.
func (c *consumerGroup) subscribes(topic string) bool { return c.topics[topic] > 0 }

// subscribedTo returns a function that reports whether the member subscribes to an existing topic.
// regex is the member's resolved expression.
func (m *consumerMember) subscribedTo(img *metadata.Image, regex regularExpression) func(metadata.UUID) bool {
	return func(id metadata.UUID) bool {
		topic := img.TopicByID(id)
		if topic == nil {
			return false
		}
		_, named := slices.BinarySearch(m.topics, topic.Name)
		_, matched := slices.BinarySearch(regex.topics, topic.Name)
		return named || matched
	}
}

// hashTopics hashes topic IDs and partition counts. It returns 0 for no topics.
func hashTopics(topics []assign.Topic) int64 {
	if len(topics) == 0 {
		return 0
	}
	h := fnv.New64a()
	for _, t := range topics {
		h.Write(t.ID[:])
		h.Write([]byte{byte(t.Partitions >> 24), byte(t.Partitions >> 16), byte(t.Partitions >> 8), byte(t.Partitions)})
	}
	return int64(h.Sum64())
}
