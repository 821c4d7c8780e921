package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/backlog"
)

// Row is a group's position in one partition. Unknown numbers are -1.
type Row struct {
	Topic     string
	Partition int32
	// Lag is the number of records left to read, as package backlog computes it, or as the cluster
	// reports it for a share group. It can be less than End minus Current.
	Current, End, Lag              int64
	MemberID, ClientHost, ClientID string
	LeaderEpoch                    int32
	// LagMs is the age of the record that the group reads next, or 0 if there is none. Leaders
	// disclose it only to users who may read the topic.
	LagMs int64

	// isShare is set if the group is a share group. A share group has no lag in a partition until
	// it has a start offset there.
	isShare bool
	// isOffline is set if the partition has no leader.
	isOffline bool
	start     int64 // the log start offset
}

// Log returns the bounds of the partition's log.
func (r Row) Log() backlog.Partition { return backlog.Partition{Start: r.start, End: r.End} }

// TotalLag returns the sum of the lags that are known, or -1 if a partition has no leader.
func TotalLag(rows []Row) (records int64) {
	for _, row := range rows {
		if row.isOffline {
			return -1
		}
		records += max(row.Lag, 0)
	}
	return records
}

// TimeLag returns the largest LagMs, or -1 if it is known for none of the partitions that lag.
func TimeLag(rows []Row) int64 {
	var ms int64
	unknown := len(rows) == 0
	for _, row := range rows {
		ms, unknown = max(ms, row.LagMs), unknown || row.LagMs < 0
	}
	if ms == 0 && unknown {
		return -1
	}
	return ms
}

// Progress returns a row for each partition for which the group has an offset, or that a member reads.
func Progress(ctx context.Context, client *kgo.Client, g Group) ([]Row, error) {
	rows, err := UnmeasuredRows(ctx, client, g)
	if err != nil {
		return nil, err
	}
	return rows, Measure(ctx, client, rows)
}

// UnmeasuredRows returns the rows of Progress before [Measure] has completed them.
func UnmeasuredRows(ctx context.Context, client *kgo.Client, g Group) ([]Row, error) {
	var fetched kadm.FetchOffsetsResponse
	if g.Type != Share {
		fetched.Fetched, fetched.Err = kadm.NewClient(client).FetchOffsets(ctx, g.Group)
	}
	return rowsOf(ctx, client, g, fetched)
}

// DescribesMax is the number of groups to describe concurrently.
const DescribesMax = 16

// uncommittedMax limits the rows of ProgressOfAll for partitions without a committed offset. Many
// groups can claim the same partitions at almost no cost to a broker.
const uncommittedMax = 100_000

// ProgressOfAll is like Progress for many groups, but needs fewer requests. It returns the rows by
// group ID. If some groups can't be queried, it returns the rows of the others together with an
// error.
func ProgressOfAll(ctx context.Context, client *kgo.Client, listed []Listed) (map[string][]Row, error) {
	var committers []string
	for _, l := range listed {
		if l.Type != Share {
			committers = append(committers, l.Group)
		}
	}
	fetched := FetchOffsets(ctx, client, committers)
	rows, errs := make([][]Row, len(listed)), make([]error, len(listed))
	slots := make(chan struct{}, DescribesMax)
	var running sync.WaitGroup
	var uncommitted atomic.Int64
	for i, l := range listed {
		slots <- struct{}{}
		running.Go(func() {
			rows[i], errs[i] = rowsOfListed(ctx, client, l, fetched[l.Group])
			var n int64
			for _, row := range rows[i] {
				if row.Current == backlog.NoCommit {
					n++
				}
			}
			if n > 0 && uncommitted.Add(n) > uncommittedMax {
				uncommitted.Add(-n)
				rows[i], errs[i] = nil, fmt.Errorf("group %s: the groups have more than %d assigned partitions without a committed offset", l.Group, uncommittedMax)
			}
			<-slots
		})
	}
	running.Wait()
	if err := Measure(ctx, client, rows...); err != nil {
		return nil, err
	}
	all := map[string][]Row{}
	for i, l := range listed {
		if errs[i] == nil {
			all[l.Group] = rows[i]
		}
	}
	return all, errors.Join(errs...)
}

func rowsOfListed(ctx context.Context, client *kgo.Client, l Listed, fetched kadm.FetchOffsetsResponse) (rows []Row, err error) {
	g := Group{Group: l.Group, Type: l.Type}
	if l.State != "Empty" && fetched.Err == nil {
		if g, err = Describe(ctx, client, l.Group); err != nil {
			return nil, err
		}
	}
	if rows, err = rowsOf(ctx, client, g, fetched); err != nil {
		return nil, fmt.Errorf("group %s: %w", l.Group, err)
	}
	return rows, nil
}

// topicPartition identifies a partition.
type topicPartition struct {
	topic string
	index int32
}

func comparePartitions(a, b topicPartition) int {
	return cmp.Or(strings.Compare(a.topic, b.topic), cmp.Compare(a.index, b.index))
}

// rowsOf returns a group's rows with their offsets and owners, for Measure to complete. fetched has
// the offsets, unless it is a share group.
func rowsOf(ctx context.Context, client *kgo.Client, g Group, fetched kadm.FetchOffsetsResponse) ([]Row, error) {
	var lags map[topicPartition]int64
	if g.Type == Share {
		fetched.Fetched, lags, fetched.Err = fetchShare(ctx, client, g.Group, false)
	}
	if fetched.Err != nil {
		return nil, fetched.Err
	}
	offsets, owners := validOffsets(fetched.Fetched), map[topicPartition]Member{}
	offsets.Each(func(o kadm.Offset) { owners[topicPartition{o.Topic, o.Partition}] = Member{} })
	for _, m := range g.Members {
		m.Partitions.Each(func(topic string, index int32) { owners[topicPartition{topic, index}] = m })
	}
	rows := []Row{}
	for _, id := range slices.SortedFunc(maps.Keys(owners), comparePartitions) {
		owner := owners[id]
		row := Row{
			Topic: id.topic, Partition: id.index, Current: backlog.NoCommit, End: -1, Lag: -1, LeaderEpoch: -1, LagMs: -1,
			MemberID: owner.ID, ClientHost: owner.Host, ClientID: owner.ClientID, isShare: g.Type == Share,
		}
		if o, ok := offsets.Lookup(id.topic, id.index); ok {
			row.Current, row.LeaderEpoch = o.At, o.LeaderEpoch
		}
		if lag, ok := lags[id]; ok {
			row.Lag = lag
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// Measure queries the partition leaders and sets End, Lag and LagMs in the rows of the given
// groups. It leaves a row unchanged if the partition's leader returns an error.
func Measure(ctx context.Context, client *kgo.Client, groups ...[]Row) error {
	queries, examined := map[topicPartition]backlog.Query{}, 0
	for _, row := range slices.Concat(groups...) {
		at := topicPartition{row.Topic, row.Partition}
		q := queries[at]
		if examined < backlog.OffsetsMax && q.Add(row.Current) {
			examined++
		}
		queries[at] = q
	}
	offline, err := dropUnavailable(ctx, client, queries)
	if err != nil {
		return err
	}
	reports, err := queryLeaders(ctx, client, queries)
	if err != nil {
		return err
	}
	now := time.Now().UnixMilli()
	for _, rows := range groups {
		for i := range rows {
			row := &rows[i]
			report, ok := reports[topicPartition{row.Topic, row.Partition}]
			if !ok {
				row.isOffline = offline.Lookup(row.Topic, row.Partition)
				continue
			}
			row.start, row.End = report.Start, report.End
			if row.Current >= 0 || !row.isShare {
				unread := report.Unread(row.Current)
				if !row.isShare || row.Lag < 0 {
					row.Lag = unread.Records
				}
				if row.Lag == 0 || unread.Records == 0 {
					row.LagMs = 0
				} else if unread.FirstMs >= 0 {
					row.LagMs = max(now-unread.FirstMs, 0)
				}
			}
		}
	}
	return nil
}

// dropUnavailable removes the queries for partitions that don't exist or have no leader, each of
// which would fail the whole request. It returns those without a leader.
func dropUnavailable(ctx context.Context, client *kgo.Client, queries map[topicPartition]backlog.Query) (offline kadm.TopicsSet, err error) {
	if len(queries) == 0 {
		return nil, nil // A request without topics would list all of them.
	}
	topics, err := kadm.NewClient(client).ListTopics(ctx, queried(queries).Topics()...)
	if err != nil {
		return nil, err
	}
	for at := range queries {
		switch p, exists := topics[at.topic].Partitions[at.index]; {
		case !exists:
			delete(queries, at)
		case p.Leader < 0:
			delete(queries, at)
			offline.Add(at.topic, at.index)
		}
	}
	return offline, nil
}

func queried(queries map[topicPartition]backlog.Query) (set kadm.TopicsSet) {
	for at := range queries {
		set.Add(at.topic, at.index)
	}
	return set
}

// queryLeaders sends each partition's lag query to its leader and returns the responses. It omits
// partitions whose leader returns an error.
func queryLeaders(ctx context.Context, client *kgo.Client, queries map[topicPartition]backlog.Query) (map[topicPartition]backlog.Partition, error) {
	if len(queries) == 0 {
		return nil, nil
	}
	// Fetch the log start offsets separately, because Apache Kafka's response to a lag query does
	// not include them.
	partitions := queried(queries)
	starts, err := listOffsets(ctx, client, partitions, func(at topicPartition) kmsg.ListOffsetsRequestTopicPartition {
		const earliest = -2
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = at.index, earliest
		return p
	})
	if err != nil {
		return nil, err
	}
	ends, err := listOffsets(ctx, client, partitions, func(at topicPartition) kmsg.ListOffsetsRequestTopicPartition { return queries[at].Request(at.index) })
	if err != nil {
		return nil, err
	}
	reports := map[topicPartition]backlog.Partition{}
	for at, end := range ends {
		if start, ok := starts[at]; ok {
			report := queries[at].Parse(end)
			report.Start = max(report.Start, start.Offset)
			reports[at] = report
		}
	}
	return reports, nil
}

// listOffsets sends a query for each partition, and returns the responses that have no error.
func listOffsets(ctx context.Context, client *kgo.Client, partitions kadm.TopicsSet,
	query func(topicPartition) kmsg.ListOffsetsRequestTopicPartition,
) (map[topicPartition]*kmsg.ListOffsetsResponseTopicPartition, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	for _, each := range partitions.Sorted() {
		topic := kmsg.NewListOffsetsRequestTopic()
		topic.Topic = each.Topic
		for _, index := range each.Partitions {
			topic.Partitions = append(topic.Partitions, query(topicPartition{each.Topic, index}))
		}
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	listed := map[topicPartition]*kmsg.ListOffsetsResponseTopicPartition{}
	for _, topic := range resp.Topics {
		for i, p := range topic.Partitions {
			if p.ErrorCode == 0 {
				listed[topicPartition{topic.Topic, p.Partition}] = &topic.Partitions[i]
			}
		}
	}
	return listed, nil
}
