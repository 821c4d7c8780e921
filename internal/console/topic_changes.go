package console

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/internal/admin/retention"
	"odradek/internal/admin/topicinfo"
	"odradek/internal/mirror"
)

// brokerError returns the error to show for a broker's error code and message. It prefers the
// broker's message, which is more specific, except for authorization errors, which keep the
// console's own message.
func brokerError(err error, message string) error {
	if err == nil || message == "" {
		return err
	}
	p := explain(err)
	if p.status == http.StatusForbidden {
		return err
	}
	return httpError(p.status, message)
}

// settingText formats a topic's setting, with a duration also in words.
func settingText(key, value string) string {
	if ms, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); err == nil && ms >= 0 && ms < config.NeverMs && strings.HasSuffix(key, ".ms") {
		return value + " (" + retention.Duration(ms) + ")"
	}
	return valueText(&value)
}

func createTopic(c *call) (*change, error) {
	params, err := decodeParams[struct {
		Name                           string
		Partitions, Replicas, Settings input
	}](c)
	if err != nil {
		return nil, err
	}
	partitions, partitionsErr := params.Partitions.count("partitions", math.MaxInt32)
	replicas, replicasErr := params.Replicas.count("replicas", math.MaxInt16)
	if err := cmp.Or(partitionsErr, replicasErr); err != nil {
		return nil, err
	}
	settings, err := topicinfo.ParseSettings(params.Settings.lines())
	if err != nil {
		return nil, fieldError("settings", "Each line %s.", err)
	}
	create := func(c *call, validateOnly bool) error {
		req, topic := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = params.Name, int32(partitions), int16(replicas)
		for _, pair := range settings {
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: pair[0], Value: &pair[1]})
		}
		req.ValidateOnly, req.Topics = validateOnly, append(req.Topics, topic)
		resp, err := req.RequestWith(c.Context(), c.client)
		if err != nil {
			return err
		}
		return brokerError(kerr.ErrorForCode(resp.Topics[0].ErrorCode), valueText(resp.Topics[0].ErrorMessage))
	}
	if err := create(c, true); err != nil {
		return nil, err
	}
	number := func(n int64) string {
		if n < 0 {
			return "the cluster's default"
		}
		return fmt.Sprint(n)
	}
	planned := &change{Title: "Create topic " + params.Name, Confirm: "Create", apply: func(c *call) error { return create(c, false) }}
	planned.Effects = append(planned.Effects, effect{What: "Partitions", After: number(partitions)}, effect{What: "Replication factor", After: number(replicas)})
	for _, pair := range settings {
		planned.Effects = append(planned.Effects, effect{What: pair[0], After: settingText(pair[0], pair[1])})
	}
	return planned, nil
}

// authorizedTopic returns a topic's metadata, or an error if the user may not perform the operation
// on the topic. If the cluster does not report authorized operations, a missing permission is only
// detected when the change is applied.
func (c *call) authorizedTopic(name string, operation kmsg.ACLOperation) (kadm.TopicDetail, error) {
	return topicinfo.Authorized(c.Context(), c.client, name, operation)
}

// internalWarnings returns the warnings for a change that deletes records of a topic, if it is internal.
func internalWarnings(t kadm.TopicDetail) []string {
	switch {
	case t.Topic == metadata.SchemasTopic:
		return []string{"The schema registry stores all schemas in this topic. Without them, records that have a schema can't be decoded."}
	case rowOf(t, nil).Internal:
		return []string{"This topic is internal: it holds the state of one of the cluster's services."}
	}
	return nil
}

func deleteTopic(c *call) (*change, error) {
	params, err := decodeParams[struct{ Name string }](c)
	if err != nil {
		return nil, err
	}
	t, err := c.authorizedTopic(params.Name, kmsg.ACLOperationDelete)
	if err != nil {
		return nil, err
	}
	rows := []topicRow{rowOf(t, nil)}
	if err := c.countRecords(rows); err != nil {
		return nil, err
	}
	records := "an unknown number, because a partition is unavailable"
	if rows[0].Records >= 0 {
		records = english.Plural(int(rows[0].Records), "record", "")
	}
	return &change{
		Title: "Delete topic " + t.Topic, Confirm: "Delete", Destroys: true, Topic: t.Topic, Warnings: internalWarnings(t),
		basis:   fmt.Sprint(t.ID, len(t.Partitions), rows[0].Records > 0), // a topic in use keeps growing
		Undo:    undoHint(c, "While the cluster keeps the topic, by default for an hour, this restores it: odradek undo --replace --topic "+t.Topic+" --execute"),
		Effects: []effect{{What: "Partitions", Before: english.Plural(len(t.Partitions), "partition", "")}, {What: "Records", Before: records}},
		apply: func(c *call) error {
			responses, err := c.admin.DeleteTopics(c.Context(), t.Topic)
			if err != nil {
				return err
			}
			return brokerError(responses[t.Topic].Err, responses[t.Topic].ErrMessage)
		},
	}, nil
}

// setTopic changes a topic's configuration. A key with a nil value is reset to the default.
func setTopic(c *call) (*change, error) {
	params, err := decodeParams[struct {
		Name     string
		Settings map[string]*string
	}](c)
	if err != nil {
		return nil, err
	}
	t, err := c.authorizedTopic(params.Name, kmsg.ACLOperationAlterConfigs)
	if err != nil {
		return nil, err
	}
	current, err := c.settings(kmsg.ConfigResourceTypeTopic, params.Name)
	if err != nil {
		return nil, err
	}
	planned := &change{Title: "Change settings of topic " + params.Name, Confirm: "Change"}
	var alter []kadm.AlterConfig
	for _, key := range slices.Sorted(maps.Keys(params.Settings)) {
		value, each := params.Settings[key], effect{What: key}
		for _, s := range current {
			if s.Key == key {
				each.Before = settingText(key, s.Value)
			}
		}
		if value == nil {
			alter, each.After = append(alter, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key}), "the default"
		} else {
			alter, each.After = append(alter, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: value}), settingText(key, *value)
		}
		planned.Effects = append(planned.Effects, each)
	}
	if err := firstConfigError(c.admin.ValidateAlterTopicConfigs(c.Context(), alter, params.Name)); err != nil {
		return nil, err
	}
	if warning, err := mirror.CheckChanges(c.Context(), c.client, params.Name, alter); err != nil {
		return nil, httpError(http.StatusConflict, "The "+err.Error()+".")
	} else if warning != "" {
		planned.Warnings = append(planned.Warnings, warning)
	}
	if deletions := retention.Preview(c.Context(), c.client, kmsg.ConfigResourceTypeTopic, params.Name, params.Settings); len(deletions) > 0 {
		planned.Warnings, planned.Destroys, planned.Topic = slices.Concat(planned.Warnings, deletions, internalWarnings(t)), true, t.Topic
	}
	planned.basis = fmt.Sprint(t.ID, planned.Effects)
	planned.apply = func(c *call) error {
		return firstConfigError(c.admin.AlterTopicConfigs(c.Context(), alter, params.Name))
	}
	return planned, nil
}

// firstConfigError returns err, or else the first error in the responses.
func firstConfigError(responses kadm.AlterConfigsResponses, err error) error {
	for _, each := range responses {
		if err == nil {
			err = brokerError(each.Err, each.ErrMessage)
		}
	}
	return err
}

func addPartitions(c *call) (*change, error) {
	params, err := decodeParams[struct {
		Name       string
		Partitions input
	}](c)
	if err != nil {
		return nil, err
	}
	t, err := c.authorizedTopic(params.Name, kmsg.ACLOperationAlter)
	if err != nil {
		return nil, err
	}
	total, err := params.Partitions.integer("partitions", int64(len(t.Partitions))+1, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	updated := func(responses kadm.CreatePartitionsResponses, err error) error {
		if err != nil {
			return err
		}
		return brokerError(responses[t.Topic].Err, responses[t.Topic].ErrMessage)
	}
	if err := updated(c.admin.ValidateUpdatePartitions(c.Context(), int(total), t.Topic)); err != nil {
		return nil, err
	}
	return &change{
		Title: "Add partitions to topic " + t.Topic, Confirm: "Add",
		Effects: []effect{{What: "Partitions", Before: fmt.Sprint(len(t.Partitions)), After: fmt.Sprint(total)}},
		Warnings: []string{
			"Keys will map to different partitions, so consumers may read new records before older ones with the same key.",
			"Partitions can't be removed later.",
		},
		apply: func(c *call) error {
			return updated(c.admin.UpdatePartitions(c.Context(), int(total), t.Topic))
		},
	}, nil
}

// deleteRecords deletes the records before a timestamp, or all records.
func deleteRecords(c *call) (*change, error) {
	params, err := decodeParams[struct {
		Name string
		Time input
		All  bool // replaces Time
	}](c)
	if err != nil {
		return nil, err
	}
	timeMs, err := params.Time.timeMs("time")
	if err != nil && !params.All {
		return nil, err
	}
	t, err := c.authorizedTopic(params.Name, kmsg.ACLOperationDelete)
	if err != nil {
		return nil, err
	}
	// Ignore the error: if the user may not read the configuration, the broker checks
	// cleanup.policy when the change is applied.
	settings, _ := c.settings(kmsg.ConfigResourceTypeTopic, t.Topic)
	if slices.ContainsFunc(settings, func(s setting) bool { return s.Key == "cleanup.policy" && !strings.Contains(s.Value, "delete") }) {
		return nil, httpError(http.StatusConflict, "The topic is only compacted. To delete records, add delete to its cleanup.policy.")
	}
	if slices.ContainsFunc(settings, func(s setting) bool { return s.Key == config.DeletionProtection && s.Value == "true" }) {
		return nil, httpError(http.StatusConflict, "The topic is protected. To delete records, first remove "+config.DeletionProtection+".")
	}
	starts, err := c.admin.ListStartOffsets(c.Context(), t.Topic)
	if err != nil {
		return nil, err
	}
	before, err := c.admin.ListEndOffsets(c.Context(), t.Topic)
	title := "Delete all records of topic " + t.Topic
	if err == nil && !params.All {
		before, err = c.admin.ListOffsetsAfterMilli(c.Context(), timeMs, t.Topic)
		title = "Delete the records of topic " + t.Topic + " before " + timeText(timeMs)
	}
	if err != nil {
		return nil, err
	}
	// Newer records don't outdate the preview, because only the offsets that it shows are deleted.
	planned := &change{Title: title, Confirm: "Delete", Destroys: true, Topic: t.Topic, Warnings: internalWarnings(t), basis: fmt.Sprint(t.ID)}
	offsets := kadm.Offsets{}
	for _, p := range t.Partitions.Sorted() {
		start, known := starts.Lookup(t.Topic, p.Partition)
		end, alsoKnown := before.Lookup(t.Topic, p.Partition)
		if !known || !alsoKnown || start.Err != nil || end.Err != nil {
			return nil, httpError(http.StatusConflict, fmt.Sprintf("Partition %d is unavailable. Try again when it has a leader.", p.Partition))
		}
		if end.Offset > start.Offset {
			offsets.AddOffset(t.Topic, p.Partition, end.Offset, -1)
			planned.Effects = append(planned.Effects, effect{
				What: fmt.Sprintf("Partition %d", p.Partition), Before: fmt.Sprintf("starts at offset %d", start.Offset),
				After: fmt.Sprintf("starts at offset %d: %s deleted", end.Offset, english.Plural(int(end.Offset-start.Offset), "record", "")),
			})
		}
	}
	if len(offsets) == 0 {
		return nil, httpError(http.StatusConflict, "There are no records to delete.")
	}
	planned.apply = func(c *call) error {
		responses, err := c.admin.DeleteRecords(c.Context(), offsets)
		responses.Each(func(each kadm.DeleteRecordsResponse) {
			if err == nil {
				err = each.Err
			}
		})
		return err
	}
	return planned, nil
}
