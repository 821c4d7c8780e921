package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
)

const (
	// measureTimeout limits each query of a measurement, so that a hung cluster is reported too.
	measureTimeout = 5 * time.Second
	// reportedBrokersMax limits the addresses in a report.
	reportedBrokersMax = 3
	// failuresQuiet is the number of measurements in a row that may find an error without a warning.
	failuresQuiet = 3
)

// Monitor measures the lag of the mirror topics until ctx is done, and writes the reports to
// HealthTopic. It does nothing if the target has no mirror topics, like Kafka.
//
// It compares the end offsets of both clusters itself. The copier's view would not do, because a
// copier that hears nothing from its source believes that it has caught up.
func (l *Link) Monitor(ctx context.Context) {
	m := monitor{Link: l}
	// The first measurements come sooner, so that new mirror topics don't stay unreported.
	for wait := time.Second; l.sameOffsets && pause.For(ctx, wait); wait = min(2*wait, reportInterval) {
		m.report(ctx)
	}
}

// ReportOnce takes the place of Monitor at the end of a single run.
func (l *Link) ReportOnce(ctx context.Context) {
	if l.sameOffsets {
		(&monitor{Link: l, once: true}).report(ctx)
	}
}

// Reports returns the latest measurements of Monitor.
func (l *Link) Reports() []Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.reports
}

// monitor holds what Monitor remembers between measurements.
type monitor struct {
	*Link
	once       bool
	failures   int // measurements in a row that have found an error
	watched    map[string]*watchedTopic
	unmirrored map[string]*unmirroredTopic
}

type watchedTopic struct {
	Report
	// goal holds the source's end offsets at goalAt, until the mirror has reached them. The mirror
	// of a busy topic may never be seen with the latest ones.
	goal   partitionEnds
	goalAt time.Time
}

func (m *monitor) report(ctx context.Context) {
	m.updateTopics(ctx)
	reports := append(m.measure(ctx), m.reportSkipped(ctx)...)
	if ctx.Err() != nil {
		return
	}
	m.mu.Lock()
	previous := m.reports
	m.reports = reports
	m.mu.Unlock()
	values := map[string]any{}
	for _, r := range previous {
		if r.Skipped {
			values[m.keyOf(r)] = nil
		}
	}
	for _, r := range reports {
		values[m.keyOf(r)] = r
	}
	if s := m.options.Selection; len(reports) > 0 {
		values[s.key()] = s.lists
	}
	if err := m.health.Put(ctx, values); err != nil && ctx.Err() == nil {
		_ = m.health.Cache(values) // Promoted topics are recognized by their last report.
		m.notify("odradek doctor and mirror promote can't see the lag of this mirror: %v", err)
	}
}

// keyOf returns a report's key in HealthTopic. A skipped topic may be the mirror of another source,
// whose report must stay.
func (m *monitor) keyOf(r Report) string {
	if r.Skipped {
		return skippedKeyPrefix(m.sourceID) + r.Topic
	}
	return r.Topic
}

func skippedKeyPrefix(sourceID string) string { return "skipped/" + sourceID + "/" }

// updateTopics finds the target's mirrors of the source. If it can't, the known ones stay.
func (m *monitor) updateTopics(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	sources, err := Mirrors(ctx, m.targetClient, m.options.Selection)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return
	}
	if m.watched == nil {
		_ = m.health.Refresh(ctx) // Without the earlier reports, the lag counts from now.
	}
	watched := map[string]*watchedTopic{}
	for name, source := range sources {
		if !strings.HasPrefix(source, m.sourceID+"/") {
			continue
		}
		t := m.watched[name]
		if t == nil || t.Source != source {
			if t = new(watchedTopic); !m.health.Get(name, &t.Report) || t.Source != source {
				t.Report = Report{Topic: name, Source: source, Complete: time.Now()}
			}
		}
		watched[name] = t
	}
	m.watched = watched
}

func (m *monitor) measure(ctx context.Context) (reports []Report) {
	now, names := time.Now(), slices.Sorted(maps.Keys(m.watched))
	source, target := listEnds(ctx, m.sourceClient, names), listEnds(ctx, m.targetClient, names)
	copyErrs, stopErrs := map[string]error{}, map[string]error{}
	for _, s := range m.Status() {
		if copyErrs[s.Topic] = cmp.Or(copyErrs[s.Topic], s.Err); s.Stopped {
			stopErrs[s.Topic] = s.Err
		}
	}
	maps.Copy(stopErrs, m.Skipped())
	// With more replicas than any mirror topic, the reports could keep a node from being removed.
	if len(names) > 0 {
		m.health.Replicas = 1
	}
	m.mu.Lock()
	offsetsBehind := m.offsetsBehind
	m.mu.Unlock()
	selection := m.options.Selection.key()
	var failure error
	for _, name := range names {
		m.health.Replicas = max(m.health.Replicas, cmp.Or(target.metadata.Topics[name].Partitions.NumReplicas(), math.MaxInt))
		t := m.watched[name]
		t.At, t.Once, t.Problem = now, m.once, ""
		t.Selection, t.OffsetsBehind = selection, offsetsBehind[name]
		theirs, sourceErr := source.of("source", name)
		ours, targetErr := target.of("target", name)
		if topic, exists := target.metadata.Topics[name]; exists {
			t.MirrorID = topic.ID.String()
		}
		if sourceErr == nil {
			t.SourceEnd, t.SourceSeen, t.Brokers = theirs.sum(), now, source.brokers()
		}
		// The offsets of a topic that has diverged or was created again can't be compared.
		if stop := stopErrs[name]; sourceErr == nil && targetErr == nil && (stop == nil || errors.Is(stop, errPaused)) {
			t.advance(theirs, ours)
		}
		if err := cmp.Or(sourceErr, targetErr, stopErrs[name], copyErrs[name]); err != nil {
			if t.Problem = err.Error(); failure == nil && stopErrs[name] == nil {
				failure = fmt.Errorf("copying topic %s keeps failing: %w", name, err)
			}
		}
		reports = append(reports, t.Report)
	}
	if m.failures++; failure == nil {
		m.failures = 0
	} else if m.failures == failuresQuiet+1 {
		m.notify("%v", failure)
	}
	return reports
}

// advance moves Complete as far as the end offsets of the current measurement allow.
func (t *watchedTopic) advance(source, target partitionEnds) {
	if t.goal != nil && target.covers(t.goal) {
		t.Complete, t.goal = t.goalAt, nil
	}
	if target.covers(source) {
		t.Complete, t.goal = t.At, nil
	} else if t.goal == nil {
		t.goal, t.goalAt = source, t.At
	}
}

// partitionEnds holds the end offsets of a topic's partitions.
type partitionEnds map[int32]int64

func (e partitionEnds) covers(other partitionEnds) bool {
	for index, end := range other {
		if e[index] < end {
			return false
		}
	}
	return true
}

func (e partitionEnds) sum() (sum int64) {
	for _, end := range e {
		sum += end
	}
	return sum
}

// clusterEnds holds the end offsets of topics, as far as their leaders have responded.
type clusterEnds struct {
	metadata kadm.Metadata
	listed   kadm.ListedOffsets
	err      error
}

// listEnds queries a cluster. It does not wait for the query to notice its timeout, because the
// client's handshake with a hung broker can't be canceled.
func listEnds(ctx context.Context, client *kgo.Client, topics []string) clusterEnds {
	if len(topics) == 0 {
		return clusterEnds{}
	}
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	result := make(chan clusterEnds, 1)
	go func() { result <- requestEnds(ctx, client, topics) }()
	select {
	case ends := <-result:
		return ends
	case <-ctx.Done():
		return clusterEnds{err: fmt.Errorf("no response within %v", measureTimeout)}
	}
}

func requestEnds(ctx context.Context, client *kgo.Client, topics []string) (c clusterEnds) {
	admin := kadm.NewClient(client)
	if c.metadata, c.err = admin.Metadata(ctx); c.err != nil {
		return c
	}
	// One topic that the user may not describe would fail the request for all of them.
	if visible := slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return !c.metadata.Topics.Has(name) }); len(visible) > 0 {
		c.listed, c.err = admin.ListEndOffsets(ctx, visible...)
	}
	return c
}

// of returns the end offsets of all partitions of a topic. role names the cluster in an error.
func (c clusterEnds) of(role, topic string) (partitionEnds, error) {
	ends := partitionEnds{}
	for index := range int32(max(len(c.metadata.Topics[topic].Partitions), 1)) {
		end, found := c.listed.Lookup(topic, index)
		if !found {
			end.Err = cmp.Or[error](c.err, kerr.UnknownTopicOrPartition)
		}
		if end.Err != nil {
			return nil, fmt.Errorf("the %s can't be read: %w", role, end.Err)
		}
		ends[index] = end.Offset
	}
	return ends, nil
}

func (c clusterEnds) brokers() (addresses []string) {
	for _, b := range c.metadata.Brokers[:min(len(c.metadata.Brokers), reportedBrokersMax)] {
		addresses = append(addresses, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	return addresses
}
