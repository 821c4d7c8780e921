package config

import "strings"

// The keys of dead-letter queues (KIP-1191) that other packages name.
const (
	// DeadLetterTopic is the group key that names the dead-letter topic.
	DeadLetterTopic = "errors.deadletterqueue.topic.name"
	// DeadLetterOwner is the group key in which brokers record who has configured the queue.
	DeadLetterOwner = "internal.deadletterqueue.owner"
	// AcceptsDeadLetters is the topic key that lets groups use a topic as their queue.
	AcceptsDeadLetters = "errors.deadletterqueue.group.enable"
)

// DeadLetters is the configuration of a share group's dead-letter queue.
type DeadLetters struct {
	Topic       string // empty if the group has no queue
	CopyRecord  bool
	CopyHeaders bool
	Owner       string // empty if the queue was configured without ACLs
	// These come from the broker's configuration.
	Prefix     string
	AutoCreate bool
}

var deadLetterKeys = table(func(d *DeadLetters) []Key {
	return []Key{
		{Name: "errors.deadletterqueue.auto.create.topics.enable", Field: &d.AutoCreate, Type: Boolean, Default: "false", Importance: Medium, Agreement: OfLeader, Dynamic: true, WhenSet: true,
			Doc: "Creates a share group's dead-letter topic when it is first needed."},
		{Name: "errors.deadletterqueue.topic.name.prefix", Field: &d.Prefix, Type: String, Default: "dlq.", Importance: Medium, Agreement: OfLeader, Dynamic: true, WhenSet: true,
			Doc: "Dead letters are written only to topics whose name starts with this text, which may be empty."},
	}
})

var deadLetterGroupKeys = table(func(d *DeadLetters) []Key {
	return []Key{
		{Name: DeadLetterTopic, Field: &d.Topic, Type: String, Default: "", Rule: notInternal, Importance: Medium, Dynamic: true, WhenSet: true,
			Doc: "Topic that gets a dead letter for each record that a share group rejects, or that reaches the delivery limit. Empty for none."},
		{Name: "errors.deadletterqueue.copy.record.enable", Field: &d.CopyRecord, Type: Boolean, Default: "false", Importance: Medium, Dynamic: true, WhenSet: true,
			Doc: "Copies a record's key and value to its dead letter."},
		{Name: "errors.deadletterqueue.copy.headers.enable", Field: &d.CopyHeaders, Type: Boolean, Default: "false", Importance: Medium, Dynamic: true, WhenSet: true,
			Doc: "Copies a record's headers to its dead letter. Not one of Kafka's keys."},
		{Name: DeadLetterOwner, Field: &d.Owner, Type: String, Default: "", Importance: Low, Dynamic: true, Internal: true,
			Doc: "The user who last configured the dead-letter queue, and whose permissions limit it."},
	}
})

var notInternal = Rule{"a name that does not start with __", func(value any) string {
	if strings.HasPrefix(value.(string), "__") {
		return "DLQ topic name must not start with '__'"
	}
	return ""
}}

// DeadLetters returns the configuration of a group's dead-letter queue, given the group's settings.
func (l Layers) DeadLetters(group map[string]string) (d DeadLetters) {
	fill(&d, deadLetterKeys, l.brokerValue)
	fill(&d, deadLetterGroupKeys, l.ofGroup(group))
	return d
}
