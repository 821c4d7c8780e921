package kafkaenv

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TopicsVariable lists the topics that wurstmeister's image creates at each start.
const TopicsVariable = "KAFKA_CREATE_TOPICS"

// topics parses TopicsVariable. As in wurstmeister's image, an invalid entry stops neither the node
// nor the creation of the other topics.
func (t *translation) topics() (topics []kmsg.CreateTopicsRequestTopic, warnings []string) {
	separators := cmp.Or(t.take(TopicsVariable+"_SEPARATOR"), ",")
	if separators == `$'\n'` { // Compose files write a line end in Bash's notation.
		separators = "\n"
	}
	entries := strings.FieldsFunc(t.take(TopicsVariable), func(r rune) bool { return strings.ContainsRune(separators+"\" \t\r\n", r) })
	for i, entry := range entries {
		var fields [4]string
		copy(fields[:], strings.SplitN(entry, ":", len(fields)))
		partitions, partitionsErr := strconv.ParseInt(fields[1], 10, 32)
		replicas, replicasErr := strconv.ParseInt(fields[2], 10, 16)
		if fields[0] == "" || partitionsErr != nil || replicasErr != nil {
			warnings = append(warnings, fmt.Sprintf("%s: entry %d is skipped: expected NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY]", origin(TopicsVariable), i+1))
			continue
		}
		topic := kmsg.CreateTopicsRequestTopic{Topic: fields[0], NumPartitions: int32(partitions), ReplicationFactor: int16(replicas)}
		if fields[3] != "" {
			topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "cleanup.policy", Value: &fields[3]}}
		}
		topics = append(topics, topic)
	}
	return topics, warnings
}
