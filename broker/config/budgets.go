package config

// Budgets limits the state that clients accumulate on a node. A value that is not positive selects
// the default, which follows from the limits of the process.
type Budgets struct {
	StateBytesMax int64
	PartitionsMax int32
}

var budgetKeys = table(func(b *Budgets) []Key {
	return []Key{
		{Name: "client.state.max.bytes", Field: &b.StateBytesMax, Type: Long, Default: "-1", Rule: atLeast(-1), Importance: Medium, Agreement: Own, Dynamic: true, WhenSet: true,
			Doc: "Estimated memory of producers, groups, offsets, transactional IDs, sessions, partitions and connections beyond which a node throttles the clients that create more. -1 or 0 means 40% of GOMEMLIMIT, which defaults to half of the machine's or container's memory."},
		{Name: "max.broker.partitions", Field: &b.PartitionsMax, Type: Int, Default: "-1", Rule: atLeast(-1), Importance: Medium, Agreement: Own, Dynamic: true, WhenSet: true,
			Doc: "Replicas per broker beyond which a node throttles the clients that create more partitions. At a seventh more, it rejects all. -1 or 0 means about 80% of the file descriptors that connections leave."},
	}
})

// Budgets returns the node's current budgets.
func (l Layers) Budgets() (b Budgets) {
	fill(&b, budgetKeys, l.brokerValue)
	return b
}
