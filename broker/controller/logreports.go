package controller

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
	"odradek/broker/metadata"
	"odradek/broker/protocol/logreport"
)

// LogReporter describes the logs of a node's replicas of leaderless partitions. The node sends
// these reports in its heartbeats, and the active controller compares them to elect leaders.
type LogReporter interface {
	// LogReports returns the current reports. It must not wait for the disk.
	LogReports() []logreport.Report
	// LogReportsChanged returns a channel that has an element when there is something new to report.
	LogReportsChanged() <-chan struct{}
}

// logReports holds what each node's last heartbeat reported about its replicas of leaderless
// partitions. It is soft state: every heartbeat repeats the reports.
type logReports map[int32]*nodeReports

// nodeReports holds the log reports that a node has sent under one broker epoch.
type nodeReports struct {
	brokerEpoch int64
	logs        map[partitionKey]timedReport
}

type partitionKey struct {
	topic metadata.UUID
	index int32
}

type timedReport struct {
	logreport.Report
	since time.Time // time of the first report in this leader epoch
}

// update stores the log reports from the heartbeats in a batch of requests, and returns the
// partitions that they cover.
func (l logReports) update(image *metadata.Image, batch []*pending, now time.Time) (reported []partitionKey) {
	for _, p := range batch {
		switch req := p.req.(type) {
		case *kmsg.BrokerHeartbeatRequest:
			if broker := image.Brokers[req.BrokerID]; broker != nil && broker.Epoch == req.BrokerEpoch {
				reported = append(reported, l.replace(req, now)...)
			}
		case *kmsg.AssignReplicasToDirsRequest:
			l.forgetLost(req)
		}
	}
	return reported
}

// replace stores the reports of a heartbeat in place of the node's earlier ones.
func (l logReports) replace(req *kmsg.BrokerHeartbeatRequest, now time.Time) (reported []partitionKey) {
	reports := logreport.Attached(req)
	if len(reports) == 0 {
		delete(l, req.BrokerID)
		return nil
	}
	next := &nodeReports{req.BrokerEpoch, make(map[partitionKey]timedReport, len(reports))}
	for _, report := range reports {
		key, since := partitionKey{report.TopicID, report.Partition}, now
		if earlier, ok := l.find(req.BrokerID, req.BrokerEpoch, key); ok && earlier.LeaderEpoch == report.LeaderEpoch {
			since = earlier.since
		}
		next.logs[key] = timedReport{report, since}
		reported = append(reported, key)
	}
	l[req.BrokerID] = next
	return reported
}

// forgetLost removes the reports of replicas that went offline.
func (l logReports) forgetLost(req *kmsg.AssignReplicasToDirsRequest) {
	node := l[req.BrokerID]
	for _, dir := range req.Directories {
		if node == nil || dir.ID != decide.LostDirectory {
			continue
		}
		for _, topic := range dir.Topics {
			for _, partition := range topic.Partitions {
				delete(node.logs, partitionKey{topic.TopicID, partition.Partition})
			}
		}
	}
}

func (l logReports) find(node int32, brokerEpoch int64, key partitionKey) (report timedReport, ok bool) {
	if reports := l[node]; reports != nil && reports.brokerEpoch == brokerEpoch {
		report, ok = reports.logs[key]
	}
	return report, ok
}

// at returns the lookup function for decide.Settings.Logs. The function finds a replica's log
// report only if the report came from the process that is currently registered in image.
func (l logReports) at(image *metadata.Image, now time.Time) func(int32, metadata.UUID, int32) *decide.ReplicaLog {
	return func(node int32, topic metadata.UUID, index int32) *decide.ReplicaLog {
		broker := image.Brokers[node]
		if broker == nil {
			return nil
		}
		report, ok := l.find(node, broker.Epoch, partitionKey{topic, index})
		if !ok {
			return nil
		}
		return &decide.ReplicaLog{Report: report.Report, Age: now.Sub(report.since)}
	}
}
