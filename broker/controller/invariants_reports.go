package controller

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/controller/decide"
	"odradek/broker/metadata"
	"odradek/broker/protocol/logreport"
)

// This file compares the active controller's soft state with the requests that it comes from, and
// checks that a batch triggers its follow-up work. All of it needs invariant.Expensive.

// replicaReport is a node's report that a replica is full or damaged.
type replicaReport struct {
	replicaKey
	directory metadata.UUID
}

// checkReports runs after the reports in a batch of requests were recorded. leaderless holds the
// partitions for which an election will be tried.
func (a *active) checkReports(batch []*pending, image *metadata.Image, leaderless []partitionKey, now time.Time) error {
	if !invariant.Expensive() {
		return nil
	}
	// logs holds the log reports of the nodes that have sent a heartbeat in this batch, and the
	// replicas that were reported as lost, with a nil report.
	logs, heard := map[replicaKey]*logreport.Report{}, map[int32]bool{}
	for _, p := range batch {
		switch req := p.req.(type) {
		case *kmsg.BrokerHeartbeatRequest:
			if broker := image.Brokers[req.BrokerID]; broker == nil || broker.Epoch != req.BrokerEpoch {
				continue
			}
			heard[req.BrokerID] = true
			maps.DeleteFunc(logs, func(key replicaKey, _ *logreport.Report) bool { return key.node == req.BrokerID })
			for _, report := range logreport.Attached(req) {
				logs[replicaKey{req.BrokerID, report.TopicID, report.Partition}] = &report
			}
		case *kmsg.AssignReplicasToDirsRequest:
			for _, report := range reportsIn(req) {
				if a.reportedAt[report] = now; report.directory == decide.LostDirectory {
					logs[report.replicaKey] = nil
				}
			}
		}
	}
	for node := range heard {
		if stored := a.logs[node]; stored != nil {
			for key := range stored.logs {
				replica := replicaKey{node, key.topic, key.index}
				if _, reported := logs[replica]; !reported {
					logs[replica] = nil // the heartbeat has withdrawn this report
				}
			}
		}
	}
	lookup := a.logs.at(image, now)
	for key, want := range logs {
		got := lookup(key.node, key.topic, key.index)
		if (got == nil) != (want == nil) ||
			got != nil && (!reflect.DeepEqual(got.Report, *want) || got.Age < 0 || !slices.Contains(leaderless, partitionKey{key.topic, key.index})) {
			return invariant.Violated("controller/log-reports", "node %d has reported %+v, but elections use %+v, or none is tried", key.node, want, got)
		}
	}
	return a.checkAvoided(image, now)
}

func reportsIn(req *kmsg.AssignReplicasToDirsRequest) (reports []replicaReport) {
	for _, directory := range req.Directories {
		for _, topic := range directory.Topics {
			for _, each := range topic.Partitions {
				reports = append(reports, replicaReport{replicaKey{req.BrokerID, topic.TopicID, each.Partition}, directory.ID})
			}
		}
	}
	return reports
}

// checkAvoided compares the replicas that elections avoid with the recent reports.
func (a *active) checkAvoided(image *metadata.Image, now time.Time) error {
	isValid := func(report replicaReport) bool {
		at, ok := a.reportedAt[report]
		age := now.Sub(at)
		return ok && (report.directory == decide.FullDirectory && age < fullExpiry || report.directory == decide.DamagedDirectory && age < damageExpiry)
	}
	anyFull := slices.ContainsFunc(slices.Collect(maps.Keys(a.reportedAt)), func(r replicaReport) bool { return r.directory == decide.FullDirectory && isValid(r) })
	avoided := a.avoidedLeaders(image, now)
	for report := range a.reportedAt {
		partition := image.TopicByID(report.topic).Partition(report.index)
		if partition == nil {
			continue
		}
		isFull := func(node int32) bool {
			session := a.sessions.nodes[node]
			return isValid(replicaReport{replicaKey{node, report.topic, report.index}, decide.FullDirectory}) || anyFull && session != nil && session.full
		}
		for _, node := range partition.Replicas {
			damaged := isValid(replicaReport{replicaKey{node, report.topic, report.index}, decide.DamagedDirectory})
			want := isFull(node) || damaged && !slices.ContainsFunc(partition.ISR, isFull)
			if got := avoided != nil && avoided(node, report.topic, report.index); got != want {
				return invariant.Violated("controller/avoided-leaders", "node %d is avoided for %+v: %t; full: %t, damaged: %t", node, *partition, got, isFull(node), damaged)
			}
		}
	}
	maps.DeleteFunc(a.reportedAt, func(report replicaReport, _ time.Time) bool { return !isValid(report) })
	return nil
}

// expectFollowUps returns a function that checks, after a plan was committed, that the work which
// its changes and heartbeats call for is scheduled. image is the plan's base.
func (a *active) expectFollowUps(image *metadata.Image) func(*decide.Plan) error {
	if !invariant.Expensive() {
		return func(*decide.Plan) error { return nil }
	}
	triggers, sessions := a.members.triggers.Load(), a.sessions.snapshot()
	return func(plan *decide.Plan) error {
		next := plan.Image()
		due := !slices.Equal(image.Voters, next.Voters) || !maps.EqualFunc(image.Brokers, next.Brokers, func(a, b *metadata.Broker) bool {
			return a.Epoch == b.Epoch && a.Fenced == b.Fenced
		})
		for node, s := range a.sessions.nodes {
			old := sessions[node]
			due = due || s.version >= s.epoch && (old == nil || old.epoch != s.epoch || old.version < old.epoch)
		}
		if due && a.members.triggers.Load() == triggers {
			return invariant.Violated("controller/follow-up", "a node has changed or caught up after version %d, but the quorum's members are not reconciled", image.Version)
		}
		isPartition := func(r metadata.Record) bool { _, ok := r.(*metadata.PartitionRecord); return ok }
		if a.c.cfg.LeaderRebalance && a.rebalanceAt.IsZero() && slices.ContainsFunc(plan.Batch().Records, isPartition) {
			return invariant.Violated("controller/follow-up", "a partition has changed after version %d, but no leader balance check is scheduled", image.Version)
		}
		return nil
	}
}
