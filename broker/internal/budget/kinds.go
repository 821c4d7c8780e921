package budget

import "odradek/broker/protocol/clientload"

// Kind is a kind of state that clients create.
type Kind int

// The kinds of state.
const (
	Producers Kind = iota // one for each partition that a producer has written to
	TransactionalIDs
	Groups
	Members
	Offsets
	SharePartitions
	FetchSessions // one for each partition in a session
	Partitions    // replicas
	Connections
	kindCount
)

var kinds = [kindCount]struct {
	name string
	// itemBytes is the approximate live heap of one item, without the data that its client chooses.
	itemBytes int64
	// The memory budget does not restrict a kind that takes less than 1/minorShare of it. Connections
	// and partitions get more: all clients reconnect after a restart, and operators create topics.
	minorShare int64
}{
	Producers:        {"producers", 200, 16},
	TransactionalIDs: {"transactional_ids", 550, 16},
	Groups:           {"groups", 1500, 16},
	Members:          {"members", 2000, 16},
	Offsets:          {"offsets", 130, 16},
	SharePartitions:  {"share_partitions", 300, 16},
	FetchSessions:    {"fetch_session_partitions", 300, 16},
	Partitions:       {"partitions", 8 << 10, 4},
	Connections:      {"connections", 16 << 10, 4},
}

// String returns the kind's name in metrics and reports.
func (k Kind) String() string { return kinds[k].name }

// Amount is a quantity of one kind of state.
type Amount struct {
	Count int
	// DataBytes is the size of the names and metadata that clients have chosen.
	DataBytes int
}

// Add adds count items with a total of dataBytes.
func (a *Amount) Add(count, dataBytes int) {
	a.Count += count
	a.DataBytes += dataBytes
}

func (k Kind) bytes(a Amount) int64 { return int64(a.Count)*kinds[k].itemBytes + int64(a.DataBytes) }

// Usage holds the amount of each kind.
type Usage [kindCount]Amount

// Limits are the sizes of the budgets. Zero means no limit.
type Limits struct {
	MemoryBytes, Partitions, Connections int64
	// Descriptors is the number of file descriptors that partitions and connections share. It lowers
	// Connections to what the partitions leave, and is the source of the default for Partitions.
	Descriptors int
}

// Partitions leave 1/spareShare of the descriptors to further connections and to reads of old segments.
const spareShare = 16

func (l Limits) partitions(u *Usage) int64 {
	if l.Partitions > 0 || l.Descriptors == 0 {
		return l.Partitions
	}
	return Within(max(l.Descriptors-l.Descriptors/spareShare-u[Connections].Count, l.Descriptors/2))
}

func (l Limits) connections(u *Usage) int64 {
	if l.Descriptors == 0 {
		return l.Connections
	}
	return min(l.Connections, Within(max(l.Descriptors-u[Partitions].Count, l.Descriptors/spareShare)))
}

// budget is one of the Limits.
type budget struct {
	name    string
	setting string // what raises the limit
	limit   func(Limits, *Usage) int64
	// only is the kind whose items the budget counts, or allKinds if it counts bytes.
	only Kind
	// The reserve is 1/reserveShare of the limit.
	reserveShare int64
}

const allKinds Kind = -1

var budgets = []budget{
	{clientload.MemoryBudget, "client.state.max.bytes", func(l Limits, _ *Usage) int64 { return l.MemoryBytes }, allKinds, 4},
	{"partitions", "the limit of open files (ulimit -n) or max.broker.partitions", Limits.partitions, Partitions, descriptorsReserveShare},
	{"connections", "the limit of open files (ulimit -n)", Limits.connections, Connections, descriptorsReserveShare},
}

const descriptorsReserveShare = 7

// Within returns the limit on partitions or connections whose reserve ends at a hard limit.
func Within(hardLimit int) int64 {
	return int64(hardLimit - hardLimit/(descriptorsReserveShare+1))
}

// cost returns how much of the budget an amount takes.
func (b *budget) cost(kind Kind, a Amount) int64 {
	switch b.only {
	case allKinds:
		return kind.bytes(a)
	case kind:
		return int64(a.Count)
	}
	return 0
}

func (b *budget) used(u *Usage) (sum int64) {
	for kind, a := range u {
		sum += b.cost(Kind(kind), a)
	}
	return sum
}

// reserveItemsMin makes a client's share of a small reserve enough for one command.
const reserveItemsMin = 64

// excess returns the fraction of the remaining reserve that an amount would take, or 0 if it fits in
// the limit. File descriptors run out at the end of the reserve. Memory does not, so a node that has
// inherited too much state still lets applications start.
func (b *budget) excess(limits Limits, u *Usage, kind Kind, a Amount) float64 {
	limit, used, cost := b.limit(limits, u), b.used(u), b.cost(kind, a)
	beyond, reserve := min(cost, used+cost-limit), limit/b.reserveShare
	left := reserve - max(used-limit, 0)
	switch {
	case limit == 0 || beyond <= 0:
		return 0
	case b.only != allKinds && beyond > left:
		return 1
	case b.only != allKinds:
		return float64(beyond) / float64(max(left, reserveItemsMin))
	case kind.bytes(u[kind])+cost < limit/kinds[kind].minorShare:
		return 0
	}
	return float64(beyond) / float64(max(left, reserve/4, beyond))
}
