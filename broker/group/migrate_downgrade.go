package group

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group/assign"
)

// maybeDowngrade downgrades g if only classic members remain once the leaving members are replaced
// by the joining ones, which must be classic. It reports whether it did.
func (m *Machine) maybeDowngrade(g *group, e *coord.Effects, now time.Time, leaving []string, joining ...*consumerMember) bool {
	remaining := map[string]*consumerMember{}
	for id, each := range g.consumer.members {
		if slices.Contains(leaving, id) {
			continue
		}
		if each.classic == nil {
			return false
		}
		remaining[id] = each
	}
	for _, each := range joining {
		remaining[each.id] = each
	}
	if !m.cfg.Consumer.Downgrade || len(remaining) == 0 || len(remaining) > m.cfg.SizeMax {
		return false
	}
	for _, id := range leaving {
		g.dropSession(id) // they get a new session if the append fails
	}
	m.downgrade(g, e, now, sortedMembers(remaining))
	return true
}

// downgrade converts g to a classic group whose generation is the group epoch. It always starts a
// rebalance, because only a member that knows that it is the leader watches for new partitions. Like
// all changes to classic groups, it is applied in memory before the append. If the append fails, the
// consumer group is restored.
func (m *Machine) downgrade(g *group, e *coord.Effects, now time.Time, members []*consumerMember) {
	c, before, onFailure := g.consumer, *g, e.Refused
	records := c.tombstones(g.id)
	fresh := newGroup(g.id)
	fresh.offsets, fresh.wakeAt = g.offsets, g.wakeAt
	*g = *fresh
	g.protocolType, g.generation, g.persisted = consumerProtocol, c.epoch, true
	for _, each := range members {
		g.add(&member{
			id: each.id, instance: each.instance, client: each.client, rebalanceTimeout: each.rebalanceTimeout,
			sessionTimeout: each.classic.sessionTimeout, protocols: each.classic.protocols,
			// Kafka uses the target assignment here. With the current assignment, the member still
			// owns its partitions if the group is upgraded again before all members have rejoined.
			assignment: m.classicAssignment(each, each.assigned.With(each.revoking)), expires: now.Add(each.classic.sessionTimeout),
		})
	}
	chosen := g.selectProtocol()
	g.protocol = &chosen
	g.readSubscriptions()
	g.transitionTo(Stable, now)
	// Store the next generation, which no member knows. If the coordinator moves before the
	// rebalance completes, all members then have to rejoin.
	g.generation++
	e.Records, e.Applied = append(records, g.persist()), true
	g.generation--
	e.Refused = func(err *kerr.Error, now time.Time) coord.Effects {
		*g = before
		return onFailure(err, now)
	}
	m.prepareRebalance(g, e, now, "it returned to the classic protocol")
}

// tombstones returns the records that delete a consumer group and its members.
func (c *consumerGroup) tombstones(id string) (records []coord.Record) {
	for _, member := range c.memberIDs() {
		records = consumerType.appendMemberTombstones(records, id, member)
	}
	for _, expression := range sortedKeys(c.regexes) {
		records = append(records, tombstone(key(keyConsumerRegex, id, expression)))
	}
	return append(records, tombstone(key(keyConsumerTargetEpoch, id)), tombstone(key(keyConsumerGroup, id)))
}

// classicAssignment encodes an assignment for a classic member, using the version of its
// subscription.
func (m *Machine) classicAssignment(each *consumerMember, assigned assign.Partitions) []byte {
	a := kmsg.NewConsumerMemberAssignment()
	if subscription := each.classic.protocols[0].metadata; len(subscription) >= 2 {
		a.Version = int16(binary.BigEndian.Uint16(subscription))
	}
	img := m.cfg.Image()
	for _, id := range assign.Topics(assigned) {
		if topic := img.TopicByID(id); topic != nil {
			a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: topic.Name, Partitions: assigned[id]})
		}
	}
	return a.AppendTo(nil)
}
