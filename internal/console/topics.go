package console

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/admin/browse"
	"odradek/internal/admin/operate"
	"odradek/internal/admin/serde"
	"odradek/internal/admin/topicinfo"
)

// topicRow is a row of the topic list. Unknown numbers are -1.
type topicRow struct {
	Name       string `json:"name"`
	Internal   bool   `json:"internal,omitempty"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replicas"` // of its first partition
	// Lacking is the number of under-replicated partitions, and Offline the number without a
	// leader.
	Lacking int   `json:"lacking"`
	Offline int   `json:"offline"`
	Bytes   int64 `json:"bytes"`   // size of one replica of each partition
	Records int64 `json:"records"` // computed from offsets; compacted topics have fewer
	End     int64 `json:"end"`     // sum of the end offsets, from which the page computes the produce rate
	// TieredBytes is the size in the object store, or nil if the topic is not known to be tiered.
	TieredBytes *int64 `json:"tieredBytes,omitempty"`
}

var topicOrders = map[string]func(a, b topicRow) int{
	"partitions": func(a, b topicRow) int { return cmp.Compare(a.Partitions, b.Partitions) },
	"bytes":      func(a, b topicRow) int { return cmp.Compare(a.Bytes, b.Bytes) },
	"lacking": func(a, b topicRow) int {
		return cmp.Or(cmp.Compare(a.Offline, b.Offline), cmp.Compare(a.Lacking, b.Lacking))
	},
}

func listTopics(c *call) (any, error) {
	found, err := c.admin.Metadata(c.Context())
	if err == nil {
		err = c.discountUnreachable(found.Topics.Sorted()...)
	}
	if err != nil {
		return nil, err
	}
	sizes := c.sizes(nil)
	search, internal := c.searched(), c.text("internal") != ""
	rows := []topicRow{}
	for _, t := range found.Topics.Sorted() {
		if t.Err == nil && (internal || !topicinfo.IsInternal(t.Topic, t.IsInternal)) && strings.Contains(strings.ToLower(t.Topic), search) {
			rows = append(rows, rowOf(t, sizes))
		}
	}
	page := paginate(c, rows, topicOrders)
	page.Missing = missing("The numbers of records are unknown.", c.countRecords(page.Rows))
	return page, nil
}

// discountUnreachable removes the brokers that don't respond from the topics' leaders and ISRs. The
// metadata alone would show the topics of a dead cluster as healthy.
func (c *call) discountUnreachable(topics ...kadm.TopicDetail) error {
	unreachable, err := operate.ProbeBrokers(c.Context(), c.client)
	if len(unreachable) == 0 {
		return err
	}
	isUnreachable := func(id int32) bool { return slices.Contains(unreachable, id) }
	for _, t := range topics {
		for index, p := range t.Partitions {
			if isUnreachable(p.Leader) {
				p.Leader = -1
			}
			p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), isUnreachable)
			t.Partitions[index] = p
		}
	}
	return nil
}

// sizes returns the sizes of the partitions whose nodes report them in time. nil selects all topics.
func (c *call) sizes(topics kadm.TopicsSet) map[string]map[int32]operate.PartitionSize {
	ctx, cancel := context.WithTimeout(c.Context(), detailTimeout)
	defer cancel()
	return operate.PartitionSizes(ctx, c.client, topics)
}

// measuredTopic returns the topic that the query parameter name identifies, with its sizes.
func (c *call) measuredTopic() (kadm.TopicDetail, map[string]map[int32]operate.PartitionSize, error) {
	t, err := c.topic(c.text("name"))
	if err == nil {
		err = c.discountUnreachable(t)
	}
	if err != nil {
		return t, nil, err
	}
	return t, c.sizes(kadm.TopicDetails{t.Topic: t}.TopicsSet()), nil
}

func rowOf(t kadm.TopicDetail, sizes map[string]map[int32]operate.PartitionSize) topicRow {
	row := topicRow{Name: t.Topic, Internal: topicinfo.IsInternal(t.Topic, t.IsInternal), Partitions: len(t.Partitions), Bytes: -1, Records: -1, End: -1}
	for index, p := range t.Partitions {
		if index == 0 {
			row.Replicas = len(p.Replicas)
		}
		if p.Leader < 0 {
			row.Offline++
		}
		if len(p.ISR) < len(p.Replicas) {
			row.Lacking++
		}
	}
	if len(sizes[t.Topic]) >= len(t.Partitions) { // A partial sum would look like the whole size.
		row.Bytes = 0
		var tiered int64
		for _, each := range sizes[t.Topic] {
			row.Bytes += each.Local
			if each.Tiered != nil {
				tiered += *each.Tiered
				row.TieredBytes = &tiered
			}
		}
	}
	return row
}

// countRecords sets Records and End in rows.
func (c *call) countRecords(rows []topicRow) error {
	var names []string
	for _, row := range rows {
		if row.Offline == 0 && row.Partitions > 0 {
			names = append(names, row.Name)
		}
	}
	if len(names) == 0 {
		return nil // A request without topics would list all of them.
	}
	starts, err := c.admin.ListStartOffsets(c.Context(), names...)
	if err != nil {
		return err
	}
	ends, err := c.admin.ListEndOffsets(c.Context(), names...)
	if err != nil {
		return err
	}
	for i := range rows {
		records, all := int64(0), int64(0)
		for index, end := range ends[rows[i].Name] {
			start, ok := starts.Lookup(rows[i].Name, index)
			if !ok || start.Err != nil || end.Err != nil {
				all = -1
				break
			}
			records, all = records+end.Offset-start.Offset, all+end.Offset
		}
		if all >= 0 && len(ends[rows[i].Name]) == rows[i].Partitions {
			rows[i].Records, rows[i].End = records, all
		}
	}
	return nil
}

// topic returns a topic's metadata.
func (c *call) topic(name string) (kadm.TopicDetail, error) {
	if name == "" {
		return kadm.TopicDetail{}, fieldError("topic", "Enter the topic's name.")
	}
	found, err := c.admin.Metadata(c.Context(), name)
	if err == nil {
		err = found.Topics[name].Err
	}
	return found.Topics[name], err
}

// setting is a configuration entry.
type setting struct {
	Key       string `json:"key"`
	Value     string `json:"value"`
	Own       bool   `json:"own,omitempty"` // set for this topic, node or group
	Source    string `json:"source"`
	Sensitive bool   `json:"sensitive,omitempty"`
	ReadOnly  bool   `json:"readOnly,omitempty"`
	Doc       string `json:"doc,omitempty"`
}

// topicView is a topic with its configuration. Settings is nil if the user may not describe the
// configuration.
type topicView struct {
	topicRow
	ID        string                `json:"id"`
	Settings  []setting             `json:"settings"`
	Languages map[serde.Part]string `json:"languages"` // see [call.languages]
}

func describeTopic(c *call) (any, error) {
	t, sizes, err := c.measuredTopic()
	if err != nil {
		return nil, err
	}
	rows := []topicRow{rowOf(t, sizes)}
	if err := c.countRecords(rows); err != nil {
		return nil, err
	}
	view := topicView{topicRow: rows[0], ID: t.ID.String(), Languages: c.languages(t.Topic)}
	view.Settings, err = c.settings(kmsg.ConfigResourceTypeTopic, t.Topic)
	if err != nil && explain(err).status != http.StatusForbidden {
		return nil, err
	}
	return view, nil
}

// sources holds the display names of configuration sources.
var sources = map[kmsg.ConfigSource]string{
	kmsg.ConfigSourceDynamicTopicConfig: "this topic", kmsg.ConfigSourceDynamicBrokerConfig: "this node", kmsg.ConfigSourceDynamicDefaultBrokerConfig: "all nodes",
	kmsg.ConfigSourceStaticBrokerConfig: "the node's file", kmsg.ConfigSourceDefaultConfig: "default", kmsg.ConfigSourceGroupConfig: "this group",
}

// settings describes the configuration of a topic, node or group.
func (c *call) settings(kind kmsg.ConfigResourceType, name string) ([]setting, error) {
	req, resource := kmsg.NewPtrDescribeConfigsRequest(), kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kind, name
	req.IncludeDocumentation, req.Resources = true, append(req.Resources, resource)
	resp, err := req.RequestWith(c.Context(), c.client)
	if err != nil {
		return nil, err
	}
	all := []setting{}
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, err
		}
		for _, each := range r.Configs {
			s := setting{Key: each.Name, Source: sources[each.Source], Sensitive: each.IsSensitive, ReadOnly: each.ReadOnly}
			if each.Value != nil {
				s.Value = *each.Value
			}
			if each.Documentation != nil {
				s.Doc = *each.Documentation
			}
			s.Own = strings.HasPrefix(s.Source, "this ")
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b setting) int { return strings.Compare(a.Key, b.Key) })
	return all, nil
}

// partitionRow is a row of the partition list. Unknown numbers are -1.
type partitionRow struct {
	Index    int32   `json:"index"`
	Leader   int32   `json:"leader"`
	Replicas []int32 `json:"replicas"`
	ISR      []int32 `json:"isr"`
	Start    int64   `json:"start"`
	End      int64   `json:"end"`
	Bytes    int64   `json:"bytes"`
	// These are set only for a tiered partition. LocalStart is the first offset on the leader's disk.
	TieredBytes *int64 `json:"tieredBytes,omitempty"`
	LocalStart  *int64 `json:"localStart,omitempty"`
}

var partitionOrders = map[string]func(a, b partitionRow) int{
	"leader":  func(a, b partitionRow) int { return cmp.Compare(a.Leader, b.Leader) },
	"bytes":   func(a, b partitionRow) int { return cmp.Compare(a.Bytes, b.Bytes) },
	"records": func(a, b partitionRow) int { return cmp.Compare(a.End-a.Start, b.End-b.Start) },
}

// bounds returns the start and end offsets of a topic's partitions that have a leader.
func (c *call) bounds(t kadm.TopicDetail) (browse.Ranges, error) {
	led := slices.DeleteFunc(t.Partitions.Numbers(), func(index int32) bool { return t.Partitions[index].Leader < 0 })
	if len(led) == 0 {
		return nil, nil
	}
	topic, err := browse.Open(c.Context(), c.client, t.Topic, led)
	if err != nil {
		return nil, err
	}
	return topic.Bounds(c.Context())
}

func listPartitions(c *call) (any, error) {
	t, sizes, err := c.measuredTopic()
	if err != nil {
		return nil, err
	}
	bounds, err := c.bounds(t)
	if err != nil {
		return nil, err
	}
	var localStarts kadm.ListedOffsets
	if whole := rowOf(t, sizes); whole.TieredBytes != nil && whole.Offline == 0 {
		localStarts, _ = c.admin.ListLocalLogStartOffsets(c.Context(), t.Topic) // Those that fail are omitted.
	}
	rows := []partitionRow{}
	for _, p := range t.Partitions.Sorted() {
		row := partitionRow{Index: p.Partition, Leader: p.Leader, Replicas: p.Replicas, ISR: append([]int32{}, p.ISR...), Start: -1, End: -1, Bytes: -1}
		if offsets, ok := bounds[p.Partition]; ok {
			row.Start, row.End = offsets.From, offsets.To
		}
		if size, ok := sizes[t.Topic][p.Partition]; ok {
			row.Bytes, row.TieredBytes = size.Local, size.Tiered
		}
		if start, ok := localStarts.Lookup(t.Topic, p.Partition); ok && start.Err == nil {
			row.LocalStart = &start.Offset
		}
		if c.text("lacking") == "" || row.Leader < 0 || len(row.ISR) < len(row.Replicas) {
			rows = append(rows, row)
		}
	}
	return paginate(c, rows, partitionOrders), nil
}
