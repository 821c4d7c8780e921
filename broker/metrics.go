package broker

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"odradek/broker/base/invariant"
	"odradek/broker/config"
	"odradek/broker/controller"
	"odradek/broker/env"
	"odradek/broker/group"
	"odradek/broker/lag"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/protocol/backlog"
	"odradek/broker/protocol/clientload"
	"odradek/broker/protocol/private"
	"odradek/broker/protocol/problem"
	"odradek/broker/replica"
	"odradek/broker/secure"
	"odradek/broker/share/state"
)

// nodeMetrics holds the node's counters and the collector that turns them into series.
type nodeMetrics struct {
	collector *metrics.Collector
	requests  *metrics.Requests
	traffic   *metrics.Traffic
	software  metrics.SoftwareSlots // used only while collector measures
	// byPartition is metrics.partitions.enable.
	byPartition bool
	// shrinks and expansions count the ISR changes of partitions that this node leads.
	shrinks, expansions atomic.Uint64
	// nodesRejected counts the authentication failures on the controller listener.
	nodesRejected atomic.Uint64
	certificates  map[string]secure.Expirer
	quorum        slowValue[controller.Quorum]
	lag           *lag.Meter // nil on a controller-only node

	storageCollector *metrics.Collector
	storage          slowValue[[]metrics.Series]
}

func newNodeMetrics(c config.Metrics) *nodeMetrics {
	return &nodeMetrics{
		collector: metrics.NewCollector(int(c.SeriesMax), c.Partitions), requests: &metrics.Requests{}, traffic: metrics.NewTraffic(int(c.SeriesMax)),
		certificates: map[string]secure.Expirer{}, storageCollector: metrics.NewCollector(int(c.SeriesMax), c.Partitions),
		byPartition: c.Partitions,
	}
}

// Metrics collects the node's metrics, which package metrics documents. It takes a few milliseconds
// for ten thousand partitions, and up to a few seconds if other nodes don't respond. While a disk
// hangs, it omits the metrics that would have to wait for it.
func (b *Broker) Metrics() []metrics.Series {
	var storage []metrics.Series
	series := b.metrics.collector.Collect(func(m *metrics.Measures) {
		b.measure(m)
		collect := func() []metrics.Series { return b.metrics.storageCollector.Collect(b.measureStorage) }
		for start, done := time.Now(), false; !done; {
			storage, done = b.metrics.storage.get(storagePoll, collect)
			done = done || b.vitals.State().DiskBusy || time.Since(start) > storageTimeout
		}
	})
	return append(series, storage...)
}

// The collection of storage metrics is abandoned after storagePoll if a disk call is known to take long,
// and otherwise after storageTimeout.
const storagePoll, storageTimeout = 500 * time.Millisecond, 8 * time.Second

// Reasons for which a node can't lead partitions.
var (
	errNotReady = errors.New("starting: the node is not part of the cluster yet, or its logs are still being opened")
	errStopping = errors.New("stopping")
	errFenced   = errors.New("fenced: the active controller receives no heartbeats from this node")
)

// Unready returns the reason why this node can't lead partitions now, or nil. A controller-only
// node is ready once it has the cluster's metadata.
func (b *Broker) Unready() error {
	select {
	case <-b.ready:
	default:
		return b.notReady()
	}
	self := b.controller.Image().Brokers[b.node.ID]
	switch {
	case b.stopping.Load():
		return errStopping
	case b.node.Broker && (self == nil || self.Fenced):
		return errFenced
	}
	return cmp.Or(b.unhealthy(), b.missingTokenKeys())
}

// notReady returns errNotReady, with the progress of a recovery.
func (b *Broker) notReady() error {
	if b.replicas != nil {
		if done, total := b.replicas.StartupProgress(); done < total {
			return fmt.Errorf("%w: %d of %d logs are open", errNotReady, done, total)
		}
	}
	return errNotReady
}

func (b *Broker) measure(m *metrics.Measures) {
	m.Add(metrics.Ready, boolValue(b.Unready() == nil))
	measureViolations(m)
	b.measureQuorum(m)
	b.measureHealth(m)
	b.measureConnections(m)
	if !b.node.Broker {
		return
	}
	b.metrics.requests.Measure(m)
	b.metrics.traffic.Measure(m)
	b.measureLoad(m)
}

// measureStorage adds the metrics that need a disk, or a lock that is held during disk I/O.
func (b *Broker) measureStorage(m *metrics.Measures) {
	b.measureDisks(m)
	if !b.node.Broker {
		return
	}
	b.measurePartitions(m)
	b.measureFollowers(m)
	b.measureProblems(m)
	b.measureScrub(m)
	b.measureTiers(m)
	b.measureState(m)
	b.measureGroups(m)
	b.measureLag(m)
	b.handler.MeasureSessions(m)
	b.handler.MeasureSkips(m)
	b.measureLetters(m)
	b.measureGivenUp(m)
}

func measureViolations(m *metrics.Measures) {
	counts := invariant.Counts()
	for _, component := range slices.Sorted(maps.Keys(counts)) {
		m.Add(metrics.InvariantViolations, float64(counts[component]), component)
	}
}

// boolValue returns 1 for true and 0 for false.
func boolValue(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}

func (b *Broker) measurePartitions(m *metrics.Measures) {
	var replicas, offline, led, underReplicated, underMinISR, atMinISR, lagMax float64
	b.replicas.EachStatus(func(s replica.Status) {
		replicas++
		index := strconv.Itoa(int(s.Index))
		if s.Offline {
			offline++
		} else {
			m.Add(metrics.LogSize, float64(s.Bytes), s.Topic, index)
		}
		if b.metrics.byPartition && s.EndOffset >= 0 { // a sum of offsets would mean nothing
			m.Add(metrics.LogStartOffset, float64(s.StartOffset), s.Topic, index)
			m.Add(metrics.LogEndOffset, float64(s.EndOffset), s.Topic, index)
		}
		if s.Leads {
			led++
			m.Add(metrics.ReplicasAssigned, float64(s.Replicas), s.Topic, index)
		}
		lagMax = max(lagMax, float64(s.Lag))
		atMinISR += boolValue(s.AtMinISR)
		underMinISR += boolValue(s.UnderMinISR)
		if s.OutOfSync > 0 {
			underReplicated++
			m.Add(metrics.ReplicasOutOfSync, float64(s.OutOfSync), s.Topic, index)
		}
	})
	m.Add(metrics.Replicas, replicas)
	m.Add(metrics.ReplicasOffline, offline)
	m.Add(metrics.PartitionsLed, led)
	m.Add(metrics.PartitionsUnderReplicated, underReplicated)
	m.Add(metrics.PartitionsUnderMinISR, underMinISR)
	m.Add(metrics.PartitionsAtMinISR, atMinISR)
	m.Add(metrics.ReplicaLagMax, lagMax)
	m.Add(metrics.DisksFailed, float64(b.replicas.FailedDirs()))
	m.Add(metrics.ISRShrinks, float64(b.metrics.shrinks.Load()))
	m.Add(metrics.ISRExpansions, float64(b.metrics.expansions.Load()))
}

func (b *Broker) measureFollowers(m *metrics.Measures) {
	lags := b.replicas.FollowerLags()
	for _, id := range slices.Sorted(maps.Keys(lags)) {
		m.Add(metrics.FollowerLag, float64(lags[id]), strconv.Itoa(int(id)))
	}
}

func (b *Broker) measureGroups(m *metrics.Measures) {
	census := group.NewCensus()
	b.groups.View(func(machine *group.Machine) { machine.AddCensus(census) })
	for key, count := range census {
		m.Add(metrics.Groups, float64(count), key.Type, string(key.State))
	}
}

func (b *Broker) measureScrub(m *metrics.Measures) {
	totals := b.replicas.ScrubTotals()
	m.Add(metrics.ScrubBytes, float64(totals.Bytes))
	m.Add(metrics.ScrubPasses, float64(totals.Passes))
	m.Add(metrics.SegmentsRepaired, float64(totals.RepairedSegments))
	m.Add(metrics.IndexesRebuilt, float64(totals.RebuiltIndexes))
	m.Add(metrics.OffsetsDiscarded, float64(totals.DiscardedOffsets))
}

// nodeProblems returns the problems that belong to no data directory.
func (b *Broker) nodeProblems() []problem.Problem {
	return slices.Concat(b.tierProblems(), b.letterProblems(), b.givenUpProblems(), b.tokenProblems(), b.handler.HistoryProblems(), b.metadataProblems())
}

func (b *Broker) metadataProblems() []problem.Problem {
	if err := b.controller.LogDamage(); err != nil {
		return []problem.Problem{{Kind: problem.MetadataDamaged, Detail: oneLine(err)}}
	}
	return nil
}

// lostRangesMax limits the number of series of metrics.OffsetsLost.
const lostRangesMax = 100

// measureProblems counts the node's storage problems. Every kind has a series, even if its count is
// zero.
func (b *Broker) measureProblems(m *metrics.Measures) {
	counts := map[problem.Kind]float64{}
	for _, p := range append(b.replicas.Problems(), b.nodeProblems()...) {
		counts[p.Kind]++
		if p.Kind == problem.RecordsLost && counts[p.Kind] <= lostRangesMax {
			m.Add(metrics.OffsetsLost, float64(p.EndOffset-p.StartOffset), fmt.Sprintf("%s-%d:%d-%d", p.Topic, p.Partition, p.StartOffset, p.EndOffset-1))
		}
	}
	for _, kind := range problem.Kinds {
		m.Add(metrics.StorageProblems, counts[kind], string(kind))
	}
}

// openLag creates the meter for consumer group lag.
func (b *Broker) openLag() {
	b.metrics.lag = lag.New(lag.Config{
		NodeID: b.node.ID, Net: b.nodesNet, ClientID: private.Lag.ClientID(b.node.ID), Image: b.controller.Image,
		Committed: func(visit func(lag.Committed) bool) {
			more := true
			b.groups.View(func(m *group.Machine) {
				m.EachCommitted(func(group, topic string, partition int32, offset int64) {
					if offset >= 0 {
						more = more && visit(lag.Committed{Group: group, Topic: topic, Partition: partition, Offset: offset})
					}
				})
				m.EachUncommitted(func(group, topic string, partition int32) {
					more = more && visit(lag.Committed{Group: group, Topic: topic, Partition: partition, Offset: backlog.NoCommit})
				})
			})
			img := b.controller.Image()
			b.shares.states.View(func(m *state.Machine) {
				m.EachStarted(func(key state.Key, start int64, complete int32) {
					if topic := img.TopicByID(key.Topic); topic != nil {
						more = more && visit(lag.Committed{Group: key.Group, Topic: topic.Name, Partition: key.Partition, Offset: start, Share: true, Complete: complete})
					}
				})
			})
		},
		Local: func(topicID metadata.UUID, index int32) (lag.Partition, error) {
			return b.replicas.Partition(topicID, index)
		},
	})
}

func (b *Broker) measureLag(m *metrics.Measures) {
	used := b.retentionUsed()
	for _, l := range b.metrics.lag.Lags() {
		index := strconv.Itoa(int(l.Partition))
		m.Add(metrics.GroupLag, float64(l.Records), l.Group, l.Topic, index)
		m.Add(metrics.ConsumerGroupLag, float64(l.Records), l.Group, l.Topic, index)
		m.Add(metrics.GroupMissed, float64(l.Missed), l.Group, l.Topic, index)
		m.Add(metrics.GroupRetentionUsed, used(l), l.Group, l.Topic, index)
		if l.Behind >= 0 {
			m.Add(metrics.GroupLagSeconds, l.Behind.Seconds(), l.Group, l.Topic, index)
		}
	}
}

func (b *Broker) measureDisks(m *metrics.Measures) {
	for _, dir := range slices.Sorted(maps.Keys(b.reserves.byDir)) {
		m.Add(metrics.DiskFull, boolValue(b.reserves.byDir[dir].Full()), dir)
		if total, usable, err := env.Spacer(b.disk).Space(dir); err == nil {
			m.Add(metrics.DiskSize, float64(total), dir)
			m.Add(metrics.DiskFree, float64(usable), dir)
		}
	}
}

func (b *Broker) measureConnections(m *metrics.Measures) {
	for i, s := range b.servers {
		name := b.node.Listeners[i].Name
		m.Add(metrics.Connections, float64(s.Connections()), name)
		m.Add(metrics.ConnectionsAccepted, float64(s.Accepted()), name)
		m.Add(metrics.AuthenticationFailures, float64(s.Refused()), name)
	}
	for _, reason := range clientload.Reasons {
		m.Add(metrics.ConnectionsRejected, float64(b.clients.Rejections.Total(reason)), string(reason))
	}
	if b.node.Controller != nil {
		m.Add(metrics.AuthenticationFailures, float64(b.metrics.nodesRejected.Load()), b.node.Controller.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(b.metrics.certificates)) {
		if at, ok := b.metrics.certificates[name].Expires(); ok {
			m.Add(metrics.CertificateExpiry, float64(at.Unix()), name)
		}
	}
}

// followISRs returns a metadata subscriber that counts the ISR changes of partitions that this node
// leads, and drops the traffic counters of deleted topics.
func (b *Broker) followISRs() func(*metadata.Image, *metadata.Delta) {
	var before *metadata.Image // nil until an image contains this process's registration
	return func(img *metadata.Image, delta *metadata.Delta) {
		for i := range delta.Topics {
			changed := &delta.Topics[i]
			if changed.Deleted && img.Topic(changed.Name) == nil {
				b.metrics.traffic.Forget(changed.Name)
			}
			if before == nil || changed.Deleted {
				continue
			}
			for _, index := range changed.Partitions {
				was, is := before.TopicByID(changed.ID).Partition(index), img.TopicByID(changed.ID).Partition(index)
				if was != nil && is.Leader == b.node.ID {
					b.metrics.shrinks.Add(countMissing(was.ISR, is.ISR))
					b.metrics.expansions.Add(countMissing(is.ISR, was.ISR))
				}
			}
		}
		if b.isRegisteredIn(img) {
			before = img
		}
	}
}

// countMissing returns the number of elements of ids that are not in set.
func countMissing(ids, set []int32) (n uint64) {
	for _, id := range ids {
		if !slices.Contains(set, id) {
			n++
		}
	}
	return n
}

// slowValue computes a value in the background, so that a slow computation does not delay the other
// metrics. It is not safe for concurrent use.
type slowValue[T any] struct{ running chan T }

// get runs measure in the background and returns its result. If measure takes longer than limit,
// get returns false and leaves it running. A later call then returns the result of that run.
func (p *slowValue[T]) get(limit time.Duration, measure func() T) (value T, ok bool) {
	if p.running == nil {
		running := make(chan T, 1)
		p.running = running
		go func() { running <- measure() }()
	}
	select {
	case value = <-p.running:
		p.running = nil
		return value, true
	case <-time.After(limit):
		return value, false
	}
}
