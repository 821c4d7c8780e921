package wire

import "github.com/twmb/franz-go/pkg/kmsg"

// topicIDTag is a tagged field that Kafka does not define. Nodes that do not know it ignore it.
const topicIDTag = 0x746964

// SetTopicID attaches a topic's ID to a message between nodes in which Kafka's schema has only its name.
func SetTopicID(tags *kmsg.Tags, id [16]byte) { tags.Set(topicIDTag, id[:]) }

// TopicID returns the ID attached by SetTopicID, if there is one.
func TopicID(tags *kmsg.Tags) (id [16]byte, ok bool) {
	tags.Each(func(tag uint32, content []byte) {
		if tag == topicIDTag && len(content) == len(id) {
			id, ok = [16]byte(content), true
		}
	})
	return id, ok
}
