package decide

import (
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/logreport"
)

// outage is a world with one partition on the nodes 1 to 3. Node 3 is down and has left the ISR.
type outage struct {
	*world
	t    *testing.T
	logs map[int32]*ReplicaLog
}

func newOutage(t *testing.T, minISR string) *outage {
	o := &outage{world: newWorld(), t: t, logs: map[int32]*ReplicaLog{}}
	o.settings.Static = map[string]string{minInsync: minISR}
	o.settings.RecoveryTimeout, o.settings.UncleanRecoveryTimeout = time.Second, math.MaxInt64
	o.settings.Logs = func(node int32, _ metadata.UUID, _ int32) *ReplicaLog { return o.logs[node] }
	o.restart(clean, 1, 2, 3)
	o.createOn(t, "t", 1, 2, 3)
	o.fence(3)
	return o
}

func (o *outage) topic() *metadata.Topic { return o.image.Topic("t") }

func (o *outage) fence(nodes ...int32) {
	for _, node := range nodes {
		o.decide(o.t, func(p *Plan) { p.Fence(node) })
	}
}

// restart starts nodes after a crash. Their log reports are outdated until report is called.
func (o *outage) restart(how restart, nodes ...int32) {
	for _, node := range nodes {
		o.fence(node)
		req := o.registration(node, how)
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: metadata.UnverifiedLogs})
		report := logreport.Report{PartitionEpoch: -1, EndOffset: 5, Epochs: []logreport.Epoch{{}}}
		if how == newDisk {
			report = logreport.Report{PartitionEpoch: -1, LatestEpoch: -1, Substitute: true}
		}
		o.logs[node] = &ReplicaLog{Report: report, Age: time.Hour}
		o.decide(o.t, func(p *Plan) { p.RegisterBroker(req) })
		o.decide(o.t, func(p *Plan) { p.Heartbeat(o.heartbeat(node)) })
	}
}

func (o *outage) report() {
	for _, log := range o.logs {
		log.PartitionEpoch = o.topic().Partition(0).PartitionEpoch
	}
	o.decide(o.t, func(p *Plan) { p.Recover(o.topic().ID, 0) })
}

// electLongerAndWipe elects node 2 for its longer log, and replaces its disk before node 1 has caught up.
func (o *outage) electLongerAndWipe(highWatermark int64) {
	o.restart(clean, 1, 2)
	o.logs[2].HighWatermark, o.logs[2].EndOffset = highWatermark, 8
	o.report()
	o.restart(newDisk, 2)
}

// restartWithLongerStaleLog restarts all nodes after a power loss. Only the logs of 1 and 2 have the new start.
func (o *outage) restartWithLongerStaleLog(start, staleHighWatermark int64) {
	o.restart(unclean, 2, 1, 3)
	o.logs[1].StartOffset, o.logs[2].StartOffset = start, start
	o.logs[3].HighWatermark, o.logs[3].EndOffset = staleHighWatermark, 8
}

func TestElectionWaitsOnlyForTheLastInSyncReplicas(t *testing.T) {
	for _, test := range []struct {
		name, minISR string
		events       func(o *outage)
		want         int32
	}{
		{"both lose power", "2", func(o *outage) { o.restart(unclean, 2, 1) }, 1},
		{"one loses power and one crashes", "2", func(o *outage) { o.restart(unclean, 2); o.restart(clean, 1) }, 1},
		{"the only one crashes", "1", func(o *outage) { o.fence(2); o.restart(clean, 1) }, 1},
		{"the only one loses power", "1", func(o *outage) { o.fence(2); o.restart(unclean, 1) }, 1},
		{"a stale replica lacks its volume", "2", func(o *outage) { o.restart(newDisk, 3); o.restart(unclean, 2, 1) }, 1},
		{"one gets a new disk and one crashes", "2", func(o *outage) { o.restart(newDisk, 2); o.restart(clean, 1) }, 1},
		{"one is offline and one crashes", "2", func(o *outage) { o.restart(unclean, 2); o.restart(clean, 1); delete(o.logs, 2) }, 1},
		{"the leader epoch is raised", "2", func(o *outage) {
			o.restart(unclean, 2, 1)
			o.decide(o.t, func(p *Plan) { p.RaiseTo(Floor{LeaderEpoch: 20}) })
		}, 1},
		{"min.insync.replicas is raised", "2", func(o *outage) {
			o.decide(o.t, func(p *Plan) {
				p.IncrementalAlterConfigs(setConfig(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "t"}, minInsync, "3"))
			})
			o.restart(unclean, 2, 1)
		}, 1},
		{"an unclean election has abandoned one", "2", func(o *outage) {
			o.fence(2)
			o.restart(unclean, 1)
			o.report()
			o.decide(o.t, func(p *Plan) { p.ElectLeaders(&kmsg.ElectLeadersRequest{ElectionType: electionUnclean}) })
			o.restart(unclean, 1)
		}, 1},
		{"uncommitted records conflict with an eligible replica", "2", func(o *outage) {
			o.restart(clean, 1)
			o.restart(unclean, 2)
			o.logs[2].LatestEpoch, o.logs[2].Epochs = 1, []logreport.Epoch{{Epoch: 1, StartOffset: 4}, {}}
		}, 1},
		{"both crash before the first record is committed", "3", func(o *outage) {
			o.restart(clean, 2, 1)
			o.logs[2].EndOffset, o.logs[2].Epochs = 0, nil
		}, 1},
		{"the one with more uncommitted records is elected and loses its disk", "2", func(o *outage) { o.electLongerAndWipe(5) }, 1},
		{"a stale replica has further records, but missed a deletion", "2", func(o *outage) { o.restartWithLongerStaleLog(2, 5) }, 1},
		{"a stale replica has further records, and missed no deletion", "2", func(o *outage) { o.restartWithLongerStaleLog(0, 5) }, 3},
		{"a stale replica missed a deletion, but has more committed records", "2", func(o *outage) { o.restartWithLongerStaleLog(2, 6) }, 3},

		{"the one with more committed records is elected and loses its disk", "2", func(o *outage) { o.electLongerAndWipe(6) }, metadata.NoLeader},
		{"both crash and one lacks committed records", "3", func(o *outage) {
			o.restart(clean, 2, 1)
			o.logs[1].HighWatermark, o.logs[2].EndOffset, o.logs[2].Epochs = 1, 0, nil
		}, metadata.NoLeader},
		{"the absent replica is eligible", "3", func(o *outage) { o.restart(unclean, 2, 1) }, metadata.NoLeader},
		{"one fails again before it reports", "2", func(o *outage) {
			o.restart(unclean, 2)
			o.fence(2)
			o.restart(unclean, 1, 3)
		}, metadata.NoLeader},
		{"one fails again after an election", "2", func(o *outage) {
			o.restart(unclean, 2, 1)
			o.report()
			o.fence(2)
			o.restart(unclean, 1, 3)
		}, metadata.NoLeader},
		{"one is offline and one loses power", "2", func(o *outage) { o.restart(unclean, 2, 1); delete(o.logs, 2) }, metadata.NoLeader},
		{"one lacks its volume", "2", func(o *outage) { o.restart(newDisk, 2); o.restart(unclean, 1) }, metadata.NoLeader},
		{"one lacks its volume and one lacks segments", "2", func(o *outage) {
			o.restart(newDisk, 2)
			o.restart(clean, 1)
			o.logs[1].Partial = true
		}, metadata.NoLeader},
		{"the only one lacks its volume", "1", func(o *outage) { o.restart(clean, 2); o.restart(newDisk, 1) }, metadata.NoLeader},
		{"the metadata was rolled back", "2", func(o *outage) {
			o.restart(unclean, 2, 1)
			o.decide(o.t, (*Plan).DistrustISRs)
		}, metadata.NoLeader},
		{"an earlier release has changed the partition", "2", func(o *outage) {
			o.restart(unclean, 2)
			next := *o.topic().Partition(0)
			next.PartitionEpoch++
			o.decide(o.t, func(p *Plan) { p.add(&metadata.PartitionRecord{TopicID: o.topic().ID, Partition: next}) })
			o.restart(unclean, 1)
		}, metadata.NoLeader},
	} {
		t.Run(test.name, func(t *testing.T) {
			o := newOutage(t, test.minISR)
			test.events(o)
			o.report()
			if p := o.topic().Partition(0); p.Leader != test.want {
				t.Errorf("the partition is %s, want leader %d", describe(p), test.want)
			}
		})
	}
}

func TestEmptyReplicaLeadsOnlyIfAllAreEmpty(t *testing.T) {
	for _, test := range []struct {
		name    string
		enabled bool
		third   func(o *outage)
		want    int32
	}{
		{"all are empty", true, func(o *outage) { o.restart(newDisk, 3) }, 1},
		{"the setting is off", false, func(o *outage) { o.restart(newDisk, 3) }, metadata.NoLeader},
		{"one is absent", true, func(*outage) {}, metadata.NoLeader},
		{"one has its disk", true, func(o *outage) { o.restart(clean, 3) }, metadata.NoLeader},
	} {
		t.Run(test.name, func(t *testing.T) {
			o := newOutage(t, "2")
			o.settings.EmptyLeaderElection = test.enabled
			o.restart(newDisk, 1, 2)
			test.third(o)
			o.report()
			if p := o.topic().Partition(0); p.Leader != test.want {
				t.Errorf("the partition is %s, want leader %d", describe(p), test.want)
			}
		})
	}
}

func TestStaleReplicasAreRemovedFromTheMetadata(t *testing.T) {
	for name, event := range map[string]func(*outage, *Plan){
		"the ISR can commit":   func(o *outage, p *Plan) { p.AlterPartition(o.alter(1, "t", 1, 2)) },
		"the topic is deleted": func(o *outage, p *Plan) { p.removeTopic(o.topic(), false) },
	} {
		o := newOutage(t, "2")
		o.restart(clean, 2)
		id := o.topic().ID
		before := len(o.image.RemoveStaleReplicas(id))
		o.decide(t, func(p *Plan) { event(o, p) })
		if after := len(o.image.RemoveStaleReplicas(id)); before != 1 || after != 0 {
			t.Errorf("%s: the number of entries changes from %d to %d, want from 1 to 0", name, before, after)
		}
	}
}

func TestNewerLogBeatsTheLastLeaderOfRestoredMetadata(t *testing.T) {
	o := newOutage(t, "2")
	o.restart(unclean, 3, 2, 1)
	o.decide(t, func(p *Plan) { p.RaiseTo(Floor{LeaderEpoch: lostElectionsMax}) })
	// Node 2 led in an epoch that the metadata has lost, while node 1 appended an uncommitted record.
	o.logs[2].LatestEpoch, o.logs[2].Epochs = 1, []logreport.Epoch{{Epoch: 1, StartOffset: 4}, {}}
	o.report()
	if p := o.topic().Partition(0); p.Leader != 2 {
		t.Errorf("the partition is %s, want leader 2", describe(p))
	}
}
