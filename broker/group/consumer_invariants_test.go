package group

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/coord"
	"odradek/broker/group/assign"
)

// consumer is a client in a randomized consumer group test. It follows the protocol, but may stop
// sending heartbeats or lose responses.
type consumer struct {
	id       string
	instance *string
	epoch    int32
	// has holds the partitions that the client is consuming.
	has assign.Partitions
	// full is set if the last response was lost, so that the next heartbeat must be a full request.
	full  bool
	topic string
	regex string

	// classic is set if the client uses the classic protocol, where epoch is its generation. The
	// other fields track whether it awaits a response, must rejoin or has its assignment, and the
	// members' subscriptions if it is the leader.
	classic, cooperative        bool
	waiting, mustRejoin, synced bool
	subscriptions               map[string]string
}

type consumerModel struct {
	*world
	t         *rapid.T
	consumers map[string]*consumer
	sizes     map[string]int
	serial    int
}

var consumerTopics = []string{"t", "u", "v"}

// beat sends a client's heartbeat and applies the response, unless it is lost.
func (d *consumerModel) beat(c *consumer, lost bool) {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.InstanceID, req.MemberEpoch = 1, "g", c.id, c.instance, c.epoch
	if c.epoch == 0 {
		c.has = assign.Partitions{}
	}
	if c.epoch == 0 || c.full {
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames, req.SubscribedTopicRegex = 20_000, []string{c.topic}, &c.regex
		if c.topic == "" {
			req.SubscribedTopicNames = []string{}
		}
	}
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, id := range assign.Topics(c.has) {
		req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: id, Partitions: c.has[id]})
	}
	d.responseHook = func(_ string, response any) {
		if r, ok := response.(*kmsg.ConsumerGroupHeartbeatResponse); ok && !lost {
			d.applyResponse(c, r)
		}
	}
	d.sendConsumerHeartbeat(caller{d.world, "c"}, Client{ID: "c"}, nil, req)
	if lost {
		c.full = true
	}
}

func (d *consumerModel) applyResponse(c *consumer, r *kmsg.ConsumerGroupHeartbeatResponse) {
	switch err := kerr.ErrorForCode(r.ErrorCode); err {
	case nil:
		if r.MemberEpoch < c.epoch {
			d.t.Fatalf("the epoch of %s decreased from %d to %d", c.id, c.epoch, r.MemberEpoch)
		}
		c.epoch, c.full = r.MemberEpoch, false
		if r.Assignment != nil {
			c.has = assign.Partitions{}
			for _, topic := range r.Assignment.Topics {
				c.has[topic.TopicID] = topic.Partitions
			}
		}
	case kerr.FencedMemberEpoch, kerr.UnknownMemberID, kerr.GroupIDNotFound, kerr.UnreleasedInstanceID, kerr.FencedInstanceID:
		d.restart(c)
	default:
		c.full = true
	}
}

// restart resets a client as if its process had restarted.
func (d *consumerModel) restart(c *consumer) {
	d.serial++
	c.id, c.epoch, c.has = fmt.Sprint("m", d.serial), 0, assign.Partitions{}
	if c.classic {
		c.id = ""
	}
	c.waiting, c.mustRejoin, c.synced, c.subscriptions = false, false, false, nil
}

func (d *consumerModel) leave(c *consumer, back bool) {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.InstanceID, req.MemberEpoch = 1, "g", c.id, c.instance, epochLeave
	if back && c.instance != nil {
		req.MemberEpoch = epochLeaveStatic
	}
	d.responseHook = func(string, any) {}
	d.sendConsumerHeartbeat(caller{d.world, "c"}, Client{ID: "c"}, nil, req)
	d.restart(c)
}

func (d *consumerModel) resize(topic string, n int) {
	if n == 0 {
		delete(d.sizes, topic)
	} else {
		d.sizes[topic] = n
	}
	var list []string
	for _, name := range sortedKeys(d.sizes) {
		list = append(list, fmt.Sprint(name, ":", d.sizes[name]))
	}
	d.topics(list)
}

// check verifies the group's invariants, and that replaying its log gives the same state.
func (d *consumerModel) check(t *rapid.T) {
	c := d.machine.consumerOf("g")
	for name, m := range map[string]*Machine{"the log": loaded(&d.cfg, d.log), "the log, compacted": loaded(&d.cfg, compacted(d.log, true)),
		"the log, compacted without tombstones": loaded(&d.cfg, compacted(d.log, false))} {
		if got, want := describeState(m.consumerOf("g")), describeState(c); got != want {
			t.Fatalf("state loaded from %s:\n%s\nwant:\n%s", name, got, want)
		}
	}
	checkIndexes(t, d.machine)
	if c == nil {
		return
	}
	for _, client := range d.consumers {
		m := c.members[client.id]
		if m == nil {
			continue // it does not know yet that it was removed
		}
		if _, others := client.has.Split(m.assigned.With(m.revoking)); len(others) > 0 {
			t.Fatalf("%s consumes %s, which it does not own", client.id, formatPartitions(others))
		}
	}
}

func describeState(c *consumerGroup) string {
	if c == nil {
		return "nothing"
	}
	text := fmt.Sprintf("epoch %d hash %d assignment %d at %d", c.epoch, c.hash, c.assignmentEpoch, c.assignedMs)
	for _, m := range sortedMembers(c.members) {
		text += fmt.Sprintf("\n%s (%s) %v %q: %d<-%d %d %s %s target %s%s", m.id, or(m.instance), m.topics, m.regex, m.epoch, m.previous, m.state,
			formatPartitions(m.assigned), formatPartitions(m.revoking), formatPartitions(c.target[m.id]), formatAssignedEpochs(m))
	}
	for _, expression := range sortedKeys(c.regexes) {
		text += fmt.Sprintf("\n%s = %v", expression, c.regexes[expression].topics)
	}
	return text
}

// converges lets all clients send heartbeats for a while. The group must then be stable, and every
// subscribed partition must be consumed by its owner.
func (d *consumerModel) converges(t *rapid.T) {
	d.appendErr = nil
	names := sortedKeys(d.consumers)
	for range 4 * (len(names) + 2) {
		for _, name := range names {
			d.beat(d.consumers[name], false)
		}
		d.advance(6 * time.Second) // the sessions of absent static members expire
		d.check(t)
	}
	c := d.machine.consumerOf("g")
	if state := c.state(); state != Stable {
		t.Fatalf("the group is %s, want Stable\n%s", state, describeState(c))
	}
	used := map[partition]string{}
	for _, client := range d.consumers {
		for topic, list := range client.has {
			for _, index := range list {
				if before, twice := used[partition{topic, index}]; twice {
					t.Fatalf("%s%d is used by %s and %s", nameOf(topic), index, before, client.id)
				}
				used[partition{topic, index}] = client.id
			}
		}
	}
	for topic, n := range d.sizes {
		wanted := slices.ContainsFunc(sortedMembers(c.members), func(m *consumerMember) bool { return m.subscribedTo(d.image, c.regexes[m.regex])(topicNamed(topic)) })
		for index := range n {
			if _, has := used[partition{topicNamed(topic), int32(index)}]; has != wanted {
				t.Fatalf("%s%d: subscribed is %v, but consumed is %v\n%s", topic, index, wanted, has, describeState(c))
			}
		}
	}
}

// TestConsumerInvariants runs random joins, leaves, timeouts, lost responses, topic changes,
// failovers and failed appends. No partition may ever have two owners, the log must match the
// machine's state, and all partitions must be assigned in the end.
func TestConsumerInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := &consumerModel{world: newWorld(), t: t, consumers: map[string]*consumer{}, sizes: map[string]int{}}
		d.times.AssignmentInterval = time.Second
		instance := "i"
		names := []string{"a", "b", "c", "s"}
		for _, name := range names {
			d.consumers[name] = &consumer{topic: "t"}
			d.restart(d.consumers[name])
		}
		d.consumers["s"].instance = &instance
		d.resize("t", 3)
		who := func() *consumer { return d.consumers[rapid.SampledFrom(names).Draw(t, "who")] }
		beat := func(*rapid.T) { d.beat(who(), rapid.IntRange(0, 9).Draw(t, "lost") == 0) }
		t.Repeat(map[string]func(*rapid.T){
			"": d.check, "beat": beat, "beat too": beat, "beat three": beat,
			"leave": func(*rapid.T) { d.leave(who(), rapid.Bool().Draw(t, "back")) },
			"die":   func(*rapid.T) { d.restart(who()) },
			"subscribe": func(*rapid.T) {
				c := who()
				c.topic = rapid.SampledFrom(append(consumerTopics, "")).Draw(t, "topic")
				c.regex = rapid.SampledFrom([]string{"", "", "[tu]", ".*"}).Draw(t, "regex")
				c.full = true
			},
			"resize": func(*rapid.T) {
				topic := rapid.SampledFrom(consumerTopics).Draw(t, "topic")
				n := rapid.SampledFrom([]int{0, 1, 2, 5}).Draw(t, "size")
				if n == 0 || n > d.sizes[topic] {
					d.resize(topic, n)
				}
			},
			"wait": func(*rapid.T) {
				d.advance(2 * time.Second)
			},
			"wait long": func(t *rapid.T) { d.advance(25 * time.Second) },
			"fail over": func(*rapid.T) { d.reload(compacted(d.log, rapid.Bool().Draw(t, "tombstones"))) },
			"refuse": func(*rapid.T) {
				d.appendErr = rapid.SampledFrom([]*kerr.Error{nil, nil, kerr.NotEnoughReplicas}).Draw(t, "refusal")
			},
			"stranger": func(*rapid.T) {
				commit := newCommitRequest(params{"id": "stranger", "generation": "3", "partition": "0", "offset": "1"})
				d.responseHook = func(_ string, response any) {
					if r := response.(*kmsg.OffsetCommitResponse); r.Topics[0].Partitions[0].ErrorCode == 0 && d.machine.consumerOf("g") != nil {
						t.Fatal("an offset commit from a non-member was accepted")
					}
				}
				d.perform(d.machine.Commit(caller{d.world, "x"}, commit, d.now))
			},
		})
		d.converges(t)
	})
}

// FuzzReplay checks that Replay never panics on arbitrary records.
func FuzzReplay(f *testing.F) {
	w := newWorld()
	w.topics([]string{"t:4", "u:2"})
	for _, line := range []string{"a consumer id=a topics=t regex=u", "b consumer id=b topics=t,u instance=i", "a consumer id=a epoch=2", "a join v=3 group=h"} {
		w.runLine(f, strings.Fields(line))
	}
	for _, r := range w.log {
		f.Add(r.Key, r.Value)
	}
	f.Fuzz(func(_ *testing.T, key, value []byte) {
		m := New(&newWorld().cfg)
		for range 2 {
			_ = m.Replay(coord.Record{Key: key, Value: value})
		}
		_ = m.Replay(coord.Record{Key: key})
	})
}
