// Package lag measures how far consumer groups are behind, in records and in time.
//
// A group's coordinator does the measuring, because it has the committed offsets. It queries the
// partition leaders for their high watermarks, and for the timestamps of the records that the group
// reads next. It does so only on demand, with one ListOffsets request per leader.
package lag

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/protocol/backlog"
	"odradek/broker/replica"
	"odradek/broker/txn/courier"
	"odradek/broker/wire"
)

const (
	// Interval is how long results are cached.
	Interval = 10 * time.Second
	// responseTimeout bounds the wait for other nodes.
	responseTimeout = 2 * time.Second
	// committedMax limits the number of committed offsets that are measured.
	committedMax = 200_000
	// requestVersion is the first version of ListOffsets with tagged fields.
	requestVersion = 6
	// requestMax limits the number of partitions in a request.
	requestMax = 10_000
)

// Committed is a group's committed offset for a partition. Offset is -1 if the partition is
// assigned to a member but has no committed offset.
type Committed struct {
	Group, Topic string
	Partition    int32
	Offset       int64
	// Share is set for a share group. Offset is then its start offset, after which Complete records
	// are acknowledged or archived.
	Share    bool
	Complete int32
}

// Lag is how far a group is behind in a partition.
type Lag struct {
	Committed
	Records int64
	// Behind is the age of the record that the group reads next. It is 0 if there is no such
	// record, and negative if the age is unknown.
	Behind time.Duration
	// Missed is the number of offsets that were deleted before the group read them.
	Missed int64
}

// Partition is the part of *replica.Partition that a Meter uses for partitions that this node
// leads.
type Partition interface {
	ListOffset(currentLeaderEpoch int32, isolation replica.Isolation, timestamp int64) (replica.OffsetAtTime, error)
	NextTimes(offsets []int64) []int64
}

// Config configures a Meter.
type Config struct {
	NodeID   int32
	Net      env.Net
	ClientID string
	Image    func() *metadata.Image
	// Committed calls visit for the offsets of the groups that this node coordinates, until visit
	// returns false.
	Committed func(visit func(Committed) bool)
	// Local finds a partition that this node leads.
	Local func(topicID metadata.UUID, index int32) (Partition, error)
}

// Meter measures the lag of the groups that a node coordinates. It must be closed after use.
type Meter struct {
	cfg     Config
	courier *courier.Courier[*partitionQuery]

	mu       sync.Mutex // held while the leaders are queried
	measured time.Time
	lags     []Lag
	// known holds the last result for each partition.
	known map[topicPartition]measurement
}

// measurement is the result of a query, and the ID of the topic that had the name then.
type measurement struct {
	backlog.Partition
	topicID metadata.UUID
}

type topicPartition struct {
	topic string
	index int32
}

// partitionQuery is a query for one partition. It is sent on done when it has completed or failed.
// result is valid only if ok is set.
type partitionQuery struct {
	topicPartition
	query  backlog.Query
	done   chan<- *partitionQuery
	ok     bool
	result backlog.Partition
}

// New returns a Meter.
func New(cfg Config) *Meter {
	return &Meter{cfg: cfg, courier: courier.New(courier.Config[*partitionQuery]{
		Net: cfg.Net, ClientID: cfg.ClientID, Timeout: responseTimeout, ItemsMax: requestMax, Carry: sendQueries,
		Failed: func(items []*partitionQuery, _ error) {
			for _, q := range items {
				q.done <- q
			}
		},
	})}
}

// Close closes the connections to other nodes.
func (m *Meter) Close() { m.courier.Close() }

// Lags returns the lag of each group in each partition that Config.Committed visits. If a leader
// does not respond, its partitions use their previous results, or are omitted if they have none.
func (m *Meter) Lags() []Lag {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if !m.measured.IsZero() && now.Sub(m.measured) < Interval {
		return m.lags
	}
	committed := m.committed()
	m.known = m.queryLeaders(m.cfg.Image(), buildQueries(committed), m.known)
	m.lags = make([]Lag, 0, len(committed))
	for _, c := range committed {
		if known, ok := m.known[topicPartition{c.Topic, c.Partition}]; ok {
			m.lags = append(m.lags, lagOf(c, known.Partition, now))
		}
	}
	m.measured = now
	return m.lags
}

// LogStarts queries the leaders of partitions, and returns a function that looks up the log start
// offsets of those that have responded.
func (m *Meter) LogStarts(partitions map[metadata.UUID][]int32) func(topic metadata.UUID, index int32) (int64, bool) {
	img, names := m.cfg.Image(), map[metadata.UUID]string{}
	var queries []*partitionQuery
	for id, indexes := range partitions {
		topic := img.TopicByID(id)
		if topic == nil {
			continue
		}
		names[id] = topic.Name
		for _, index := range slices.Compact(slices.Sorted(slices.Values(indexes))) {
			queries = append(queries, &partitionQuery{topicPartition: topicPartition{topic.Name, index}})
		}
	}
	known := m.queryLeaders(img, queries, nil)
	return func(topic metadata.UUID, index int32) (int64, bool) {
		result, ok := known[topicPartition{names[topic], index}]
		return result.Start, ok
	}
}

func (m *Meter) committed() (all []Committed) {
	m.cfg.Committed(func(c Committed) bool {
		all = append(all, c)
		return len(all) < committedMax
	})
	return all
}

func lagOf(c Committed, report backlog.Partition, now time.Time) Lag {
	unread := report.Unread(c.Offset)
	l := Lag{Committed: c, Records: unread.Records, Behind: -1, Missed: report.Missed(c.Offset)}
	if c.Share {
		l.Records = max(report.End-c.Offset-int64(c.Complete), 0) // as Kafka defines it (KIP-1226)
	}
	switch {
	case unread.Records == 0 || l.Records == 0:
		l.Behind = 0
	case unread.FirstMs >= 0:
		l.Behind = max(now.Sub(time.UnixMilli(unread.FirstMs)), 0)
	}
	return l
}

// buildQueries combines the committed offsets into one query per partition.
func buildQueries(committed []Committed) []*partitionQuery {
	byPartition := map[topicPartition]*partitionQuery{}
	var all []*partitionQuery
	examined := 0
	for _, c := range committed {
		at := topicPartition{c.Topic, c.Partition}
		q := byPartition[at]
		if q == nil {
			q = &partitionQuery{topicPartition: at}
			byPartition[at] = q
			all = append(all, q)
		}
		if examined < backlog.OffsetsMax && q.query.Add(c.Offset) {
			examined++
		}
	}
	return all
}

// queryLeaders runs the queries on the partitions' leaders, and returns the results. A query that
// fails keeps its previous result.
func (m *Meter) queryLeaders(img *metadata.Image, queries []*partitionQuery, previous map[topicPartition]measurement) map[topicPartition]measurement {
	done := make(chan *partitionQuery, len(queries)) // buffered, so that late results never block
	known := make(map[topicPartition]measurement, len(queries))
	waiting := 0
	for _, q := range queries {
		q.done = done
		topic := img.Topic(q.topic)
		partition := topic.Partition(q.index)
		if partition == nil {
			continue
		}
		if before, ok := previous[q.topicPartition]; ok && before.topicID == topic.ID {
			known[q.topicPartition] = before
		}
		switch {
		case partition.Leader == m.cfg.NodeID:
			if q.runLocal(m.cfg.Local(topic.ID, q.index)) {
				known[q.topicPartition] = measurement{q.result, topic.ID}
			}
		case img.Alive(partition.Leader):
			waiting++
			m.courier.Post(img.Brokers[partition.Leader], q)
		}
	}
	timeout := time.NewTimer(responseTimeout)
	defer timeout.Stop()
	for ; waiting > 0; waiting-- {
		select {
		case q := <-done:
			if q.ok {
				known[q.topicPartition] = measurement{q.result, img.Topic(q.topic).ID}
			}
		case <-timeout.C:
			waiting = 1
		}
	}
	return known
}

// runLocal runs the query on a partition of this node, and reports whether it succeeded.
func (q *partitionQuery) runLocal(p Partition, err error) bool {
	if err != nil {
		return false
	}
	latest, err := p.ListOffset(-1, replica.HighWatermark, replica.TimestampLatest)
	if err != nil {
		return false
	}
	q.ok, q.result = true, q.query.Run(p, latest.Offset)
	return true
}

var errUnexpectedPartition = errors.New("lag: ListOffsets response contains a partition that was not requested")

// sendQueries runs queries on another node.
func sendQueries(ctx context.Context, conn *wire.Conn, queries []*partitionQuery) error {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.ReplicaID = requestVersion, -1
	requested := map[topicPartition]*partitionQuery{}
	for _, q := range queries {
		// A partition appears twice only if one of its queries has timed out.
		if requested[q.topicPartition] == nil {
			requested[q.topicPartition] = q
		}
	}
	for _, q := range queries {
		if requested[q.topicPartition] != q {
			continue
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != q.topic {
			topic := kmsg.NewListOffsetsRequestTopic()
			topic.Topic = q.topic
			req.Topics = append(req.Topics, topic)
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, q.query.Request(q.index))
	}
	resp, err := conn.Do(ctx, req)
	if err != nil {
		return err
	}
	for _, topic := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for i := range topic.Partitions {
			partition := &topic.Partitions[i]
			q := requested[topicPartition{topic.Topic, partition.Partition}]
			if q == nil {
				return errUnexpectedPartition
			}
			if kerr.ErrorForCode(partition.ErrorCode) == nil {
				q.ok, q.result = true, q.query.Parse(partition)
			}
		}
	}
	for _, q := range queries {
		q.done <- q
	}
	return nil
}
