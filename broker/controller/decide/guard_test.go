package decide

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/balance"
	"odradek/broker/base/invariant"
	"odradek/broker/base/invariant/strict"
	"odradek/broker/metadata"
)

// guardedWorld returns a cluster of nodes 1 to 4. Topic t has the replicas 1, 2 and 3, of which 3 is
// fenced, and needs two in-sync replicas.
func guardedWorld(t *testing.T) *world {
	w := newWorld()
	w.settings.Static = map[string]string{minInsync: "2"}
	w.up(t, 1, 2, 3, 4)
	w.createOn(t, "t", 1, 2, 3)
	w.decide(t, func(p *Plan) { p.Fence(3) })
	return w
}

// rewritePartition returns a decision that writes the changed state of t-0 in its next epoch.
func rewritePartition(change func(*metadata.Partition)) func(*Plan) {
	return func(p *Plan) {
		topic := p.Image().Topic("t")
		next := *topic.Partitions[0]
		next.PartitionEpoch++
		change(&next)
		p.add(&metadata.PartitionRecord{TopicID: topic.ID, Partition: next})
	}
}

// commitChange returns a decision that commits a partitionChange of t-0.
func commitChange(prepare func(*partitionChange)) func(*Plan) {
	return func(p *Plan) {
		topic := p.Image().Topic("t")
		c := p.change(topic, topic.Partitions[0])
		prepare(c)
		p.commit(topic, 0, c)
	}
}

func setBrokerState(id int32, fenced, shuttingDown bool) func(*Plan) {
	return func(p *Plan) { p.setState(p.Image().Brokers[id], fenced, shuttingDown) }
}

func TestGuardRejectsOnlyTheViolatingDecision(t *testing.T) {
	const transition = "controller/partition-transition"
	for _, c := range []struct {
		name, invariant string
		decision        func(*Plan)
	}{
		{"leader outside the ISR", transition, rewritePartition(func(p *metadata.Partition) { p.ISR = []int32{2} })},
		{"ELR overlaps the ISR", transition, rewritePartition(func(p *metadata.Partition) { p.ELR = []int32{2} })},
		{"lagging replica joins the ELR", transition, rewritePartition(func(p *metadata.Partition) { p.ELR = []int32{3} })},
		{"fenced node joins the ISR", transition, rewritePartition(func(p *metadata.Partition) { p.ISR = p.Replicas })},
		{"same partition epoch", transition, rewritePartition(func(p *metadata.Partition) { p.PartitionEpoch-- })},
		{"same leader epoch", transition, rewritePartition(func(p *metadata.Partition) { p.Leader = 2 })},
		{"replica replaced by an empty one", transition, rewritePartition(func(p *metadata.Partition) { p.Replicas = []int32{1, 2, 4} })},
		{"follower added by the controller", "controller/partition-change", commitChange(func(c *partitionChange) {
			c.targetISR, c.replicas, c.adding = []int32{1, 2, 4}, []int32{1, 2, 3, 4}, []int32{4}
		})},
		{"ELR is not kept", "controller/partition-model", commitChange(func(c *partitionChange) { c.targetISR, c.minISR = []int32{1}, 1 })},
		{"leader changes without a reason", "controller/partition-model", commitChange(func(c *partitionChange) {
			c.full = func(node int32) bool { return node == 1 }
		})},
		{"fenced node keeps leading", "controller/inactive-node-in-isr", setBrokerState(1, true, false)},
		{"fenced node returns to shut down", "controller/broker-state", setBrokerState(3, false, true)},
		{"election is skipped", "controller/change-is-due", func(p *Plan) {
			p.Fence(1)
			p.Fence(2)
			setBrokerState(2, false, false)(p)
		}},
		{"broker epoch is reused", "controller/registration", func(p *Plan) { p.add(&metadata.BrokerRecord{Broker: *p.Image().Brokers[3]}) }},
		{"config of an unknown topic", "controller/config-of-existing-topic", func(p *Plan) { p.pinTopic("unknown") }},
		{"rollback keeps the ISRs", "controller/postcondition", func(p *Plan) { p.expect(distrusted(everyISR))() }},
		{"floor is ignored", "controller/postcondition", func(p *Plan) { p.expect(raisedTo(Floor{LeaderEpoch: 9}))() }},
		{"topic does not grow", "controller/postcondition", func(p *Plan) { p.expect(grown("t", 4))() }},
		{"pinned topic is moved", "controller/postcondition", func(p *Plan) {
			defer p.expect(movesStarted([]balance.Move{{Topic: "t", From: []int32{1, 2, 3}, To: []int32{1, 2, 4}}}))()
			commitChange(func(c *partitionChange) { retarget(c, []int32{1, 2, 4}) })(p)
		}},
		{"another node leaves the ISR", "controller/postcondition", func(p *Plan) {
			defer p.expect(departed(3))()
			commitChange(func(c *partitionChange) { c.targetISR = []int32{1} })(p)
		}},
		{"record contradicts the image", "controller/record-applies", func(p *Plan) { p.add(&metadata.RemoveTopicRecord{}) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := guardedWorld(t)
			strict.Expect(t, c.invariant)
			p := NewPlan(w.image, w.settings, w.random)
			_, before := p.Decide(createRequest("before", 1, 1))
			violation := p.Guard(func() { c.decision(p) })
			_, after := p.Decide(createRequest("after", 1, 1))
			if before != nil || !invariant.IsViolation(violation) || after != nil {
				t.Fatalf("the three decisions returned %v, %v and %v; want a violation from the second only", before, violation, after)
			}
			_, delta, err := w.image.Apply(p.Batch())
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range []*metadata.Delta{delta, metadata.Diff(w.image, p.Image())} {
				if len(d.Topics) != 2 || !d.Topics[0].Created || !d.Topics[1].Created || len(d.Brokers)+len(d.Configs) > 0 {
					t.Errorf("the plan changes %+v, want only two new topics", d)
				}
			}
		})
	}
}

// A partition in the last leader epoch can't get another leader without violating an invariant.
func TestViolatingPartitionDoesNotBlockFailoverOfOthers(t *testing.T) {
	w := guardedWorld(t)
	w.createOn(t, "u", 1, 2)
	w.overwrite(t, "t", func(p *metadata.Partition) { p.LeaderEpoch = math.MaxInt32 })
	stuck := w.image.Topic("t").Partitions[0]
	strict.Expect(t, "controller/record-applies")
	p := NewPlan(w.image, w.settings, w.random)
	if err := p.Guard(func() { p.Fence(1) }); err != nil || len(p.Skipped()) != 1 {
		t.Fatalf("fencing returned %v and skipped %v; want success with one skipped partition", err, p.Skipped())
	}
	next, _, err := w.image.Apply(p.Batch())
	if err != nil {
		t.Fatal(err)
	}
	if got, other := next.Topic("t").Partitions[0], next.Topic("u").Partitions[0]; !next.Brokers[1].Fenced || !got.Equal(stuck) || other.Leader != 2 {
		t.Errorf("fenced %t, t = %s, u = %s; want node 1 fenced, t unchanged and u led by node 2", next.Brokers[1].Fenced, describe(got), describe(other))
	}
}

func TestViolatingPartitionDoesNotKeepNodeFenced(t *testing.T) {
	w := guardedWorld(t)
	w.createOn(t, "u", 1)
	w.decide(t, func(p *Plan) { p.Fence(2); p.Fence(1) })
	w.overwrite(t, "t", func(p *metadata.Partition) { p.LeaderEpoch = math.MaxInt32 })
	strict.Expect(t, "controller/record-applies")
	p := NewPlan(w.image, w.settings, w.random)
	if _, err := p.Decide(w.heartbeat(1)); err != nil || len(p.Skipped()) != 1 {
		t.Fatalf("the heartbeat returned %v and skipped %v; want success with one skipped partition", err, p.Skipped())
	}
	if other := p.Image().Topic("u").Partitions[0]; other.Leader != 1 {
		t.Errorf("u = %s, want leader 1", describe(other))
	}
}

func TestViolatingPartitionDoesNotBlockRegistration(t *testing.T) {
	w := guardedWorld(t)
	w.createOn(t, "u", 1, 2)
	w.overwrite(t, "t", func(p *metadata.Partition) { p.LeaderEpoch = math.MaxInt32 })
	strict.Expect(t, "controller/record-applies")
	req := w.registration(1, clean)
	req.PreviousBrokerEpoch = -1 // it may have lost records
	p := NewPlan(w.image, w.settings, w.random)
	resp, err := p.Decide(req)
	if err != nil || resp.(*kmsg.BrokerRegistrationResponse).ErrorCode != 0 || len(p.Skipped()) != 1 {
		t.Fatalf("the registration returned %+v and %v, and skipped %v; want success with one skipped partition", resp, err, p.Skipped())
	}
	got, other := p.Image().Topic("t").Partitions[0], p.Image().Topic("u").Partitions[0]
	if got.Leader != metadata.NoLeader || !slices.Equal(got.ISR, []int32{2}) || len(got.ELR) > 0 || other.Leader != 2 {
		t.Errorf("t = %s, u = %s; want t without a leader and without node 1, and u led by node 2", describe(got), describe(other))
	}
}

// An earlier release may have written a state that today's rules don't produce. It must not keep a
// node from being fenced.
func TestMalformedPartitionCanStillChange(t *testing.T) {
	w := guardedWorld(t)
	w.overwrite(t, "t", func(p *metadata.Partition) { p.Adding, p.Removing = []int32{3}, []int32{3} })
	w.decide(t, func(p *Plan) { p.Fence(1) })
	if p := w.image.Topic("t").Partitions[0]; p.Leader != 2 {
		t.Errorf("partition = %s, want leader 2", describe(p))
	}
}

func TestResponseThatContradictsTheRecordsIsAViolation(t *testing.T) {
	w := guardedWorld(t)
	deletion := kmsg.NewPtrDeleteTopicsRequest()
	deletion.TopicNames = []string{"t"}
	for _, req := range []kmsg.Request{
		w.registration(3, clean), w.heartbeat(3), w.alter(1, "t", 1), w.assignment(2, "t", "lose"), reassignment("t", []int32{1, 2, 4}, true),
		createRequest("u", 1, 1), deletion, setConfig(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "t"}, "retention.ms", "1"),
		&kmsg.UnregisterBrokerRequest{BrokerID: 4},
		&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t", Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("1")}},
		}}},
		&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}}, Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1}},
		}}},
		&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			{Name: "alice", Mechanism: metadata.ScramSHA256, Iterations: 4096, SaltedPassword: []byte{1}},
		}},
	} {
		t.Run(kmsg.NameForKey(req.Key()), func(t *testing.T) {
			resp, err := NewPlan(w.image, w.settings, w.random).Decide(req)
			if err != nil {
				t.Fatal(err)
			}
			strict.Expect(t, "controller/response")
			if NewPlan(w.image, w.settings, w.random).checkResponse(req, resp, w.image) == nil {
				t.Errorf("the response %+v passes without any records, want a violation", resp)
			}
		})
	}
}

func TestUnevenPlacementIsADefect(t *testing.T) {
	e := effect{before: guardedWorld(t).image}
	for _, replicas := range [][][]int32{{{1, 3}}, {{1}}, {{1, 2}, {1, 4}}, {{1, 2}, {2, 4}, {4, 1}, {1, 2}}} {
		var partitions []*metadata.Partition
		for _, each := range replicas {
			partitions = append(partitions, &metadata.Partition{Replicas: each})
		}
		if e.placement(partitions, 2) == "" {
			t.Errorf("the placement %v on the active nodes 1, 2 and 4 passes, want a defect", replicas)
		}
	}
}

func TestUnrecordedProducerIDBlockIsAViolation(t *testing.T) {
	w := guardedWorld(t)
	req := &kmsg.AllocateProducerIDsRequest{BrokerID: 1, BrokerEpoch: w.image.Brokers[1].Epoch}
	resp, err := NewPlan(w.image, w.settings, w.random).Decide(req)
	if err := errors.Join(err, kerr.ErrorForCode(resp.(*kmsg.AllocateProducerIDsResponse).ErrorCode)); err != nil {
		t.Fatal(err)
	}
	strict.Expect(t, "controller/producer-id-block")
	if NewPlan(w.image, w.settings, w.random).checkProducerIDs(resp, 0) == nil {
		t.Errorf("the response %+v passes without any records, want a violation", resp)
	}
}

// overwrite commits a state of a topic's only partition that no decision would produce.
func (w *world) overwrite(t *testing.T, name string, change func(*metadata.Partition)) {
	topic := w.image.Topic(name)
	record := &metadata.PartitionRecord{TopicID: topic.ID, Partition: *topic.Partitions[0]}
	record.Partition.PartitionEpoch++
	change(&record.Partition)
	w.apply(t, record)
}

// apply commits a record without a plan.
func (w *world) apply(t *testing.T, record metadata.Record) {
	t.Helper()
	next, _, err := w.image.Apply(metadata.Batch{BaseVersion: w.image.Version, Records: []metadata.Record{record}})
	if err != nil {
		t.Fatal(err)
	}
	w.image = next
}
