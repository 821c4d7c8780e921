package metadata

// Topics that hold the state of the cluster's own services.
const (
	GroupTopic       = "__consumer_offsets"
	TransactionTopic = "__transaction_state"
	ShareTopic       = "__share_group_state"
	// SchemasTopic belongs to the schema registry. Unlike the others, clients may write to it.
	SchemasTopic = "_schemas"
)

// HoldsGroupState reports whether groups have to write to a topic in order to consume others.
func HoldsGroupState(topic string) bool { return topic == GroupTopic || topic == ShareTopic }
