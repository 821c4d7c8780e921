package preflight

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/mirror"
	"odradek/internal/mirror/follow"
)

// listTopics finds the brokers and the selected topics.
func (c *checker) listTopics(ctx context.Context) error {
	var metadata *kmsg.MetadataResponse
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		metadata, err = kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.Client)
		return err
	})
	if err != nil {
		return fmt.Errorf("list the topics: %w", err)
	}
	for _, broker := range metadata.Brokers {
		c.brokers = append(c.brokers, broker.NodeID)
	}
	var reserved []string
	for _, topic := range metadata.Topics {
		c.hasSchemasTopic = c.hasSchemasTopic || topic.Topic != nil && *topic.Topic == "_schemas"
		switch {
		case topic.Topic == nil || topic.IsInternal:
		case c.Selection.Topic(*topic.Topic):
			c.topics = append(c.topics, *topic.Topic)
		case strings.HasPrefix(*topic.Topic, "__"):
			reserved = append(reserved, *topic.Topic)
		}
	}
	slices.Sort(c.brokers)
	slices.Sort(c.topics)
	slices.Sort(reserved)
	if len(reserved) > 0 {
		c.add(Task, "topics whose names start with two underscores are not copied", "If an application needs their records, copy them with a consumer and a producer", reserved...)
	}
	return c.Selection.CheckSource(c.topics)
}

// absentTopic is a topic that neither exists nor has ACLs, so only a user with a permission for all topics
// may describe it.
const absentTopic = "absent-topic-of-odradek-mirror-check"

// checkVisibility reports if topics may be missing from the list, from which Kafka silently omits those
// that the user may not describe.
func (c *checker) checkVisibility(ctx context.Context) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: new(absentTopic)}}
	err := c.retry(ctx, func(ctx context.Context) error {
		response, err := request.RequestWith(ctx, c.Client)
		if err == nil && len(response.Topics) > 0 && response.Topics[0].ErrorCode == kerr.TopicAuthorizationFailed.Code {
			return kerr.TopicAuthorizationFailed
		}
		return err
	})
	c.Client.PurgeTopicsFromClient(absentTopic) // The cached error would fail later listings.
	if err != nil {
		c.addUnchecked("the complete list of topics", "Describe on the topic *", err)
	}
}

func (c *checker) checkTopicSettings(ctx context.Context) {
	const what, permission = "the settings of topics", "DescribeConfigs on the topics"
	var forecasts map[string]mirror.SettingsForecast
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		forecasts, err = mirror.ForecastSettings(ctx, c.Client, c.topics)
		return err
	})
	if err != nil {
		c.addUnchecked(what, permission, err)
	}
	for _, topic := range c.topics {
		f, subject := forecasts[topic], "topic "+topic
		if f.Err != nil {
			c.addUnchecked(what, permission, f.Err, subject)
		}
		for _, text := range f.Rejected {
			c.add(Obstacle, text, capitalize(mirror.RejectedSettingRemedy), subject)
		}
		for _, text := range f.Omitted {
			c.add(Note, text, "", subject)
		}
		if major, minor, ok := parseVersion(f.FormatVersion); ok && major == 0 && minor < 11 && !c.ignoresFormatVersion {
			c.add(Obstacle, "new records are stored in the format of Kafka 0.10 or earlier, which can't be copied",
				"Raise the topic's message.format.version, or the brokers' log.message.format.version, to 0.11.0 or later", subject)
		}
	}
}

func (c *checker) checkRecords(ctx context.Context) {
	const what, permission = "the format of records", "Read on the topics"
	var old []follow.Partition
	var unread map[follow.Partition]error
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		old, unread, err = mirror.FindOldRecords(ctx, c.Client, c.topics, nil)
		return err
	})
	if err != nil {
		c.addUnchecked(what, permission, err)
	}
	for _, p := range old {
		c.add(Obstacle, "records in the format of Kafka 0.10 or earlier can't be copied", capitalize(mirror.OldRecordsRemedy), "partition "+p.String())
	}
	for _, p := range slices.SortedFunc(maps.Keys(unread), follow.Compare) {
		c.addUnchecked(what, permission, unread[p], "topic "+p.Topic)
	}
}
