package broker

import (
	"odradek/broker/base/unread"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/wire"
)

// requestShare sets the default limit on the memory that client requests may hold. The limit is the
// process's memory divided by this number.
const requestShare = 2

// unreadBytesMin is the lowest limit on unread responses, which is otherwise half of the limit on
// requests. It exceeds the default of fetch.max.bytes.
const unreadBytesMin = 64 << 20

// tierCacheShare limits the default size of the tier's cache to the process's memory divided by this
// number. Reads can need three times the cache's size, which must fit alongside the requests.
const tierCacheShare = 8

// tierCacheBytes returns the size of the tier's cache: the configured one, or else as much of the
// default as the machine's memory allows.
func tierCacheBytes(static *config.Static, disk env.Disk) int64 {
	size := static.Node().Tiering.CacheBytes
	if machine, known := disk.(env.MemoryLimiter); known && static.Values()["remote.log.cache.bytes"] == "" {
		return min(size, machine.MemoryMax()/tierCacheShare)
	}
	return size
}

// budgets limit the memory that requests and unread responses hold. Other nodes have separate
// budgets, so that they never wait for clients.
type budgets struct {
	clients, nodes             *wire.Budget
	clientsUnread, nodesUnread *unread.Table
}

// newBudgets creates the memory budgets. It uses the configured limit if there is one,
// and otherwise derives the limit from the machine's memory. If the machine's memory is unknown
// too, there is no limit.
func newBudgets(node *config.Node, disk env.Disk) budgets {
	limit := node.QueuedBytesMax
	if limit <= 0 {
		machine, known := disk.(env.MemoryLimiter)
		if !known {
			return budgets{}
		}
		limit = max(machine.MemoryMax()/requestShare, int64(node.RequestBytesMax))
	}
	unreadLimit := max(limit/2, unreadBytesMin)
	return budgets{
		clients: wire.NewBudget(limit), nodes: wire.NewBudget(limit),
		clientsUnread: unread.NewTable(unreadLimit), nodesUnread: unread.NewTable(unreadLimit),
	}
}

// unreadFor returns the limit for a listener's unread responses. The budget of a request does not
// depend on its listener: clients also use the inter-broker listener, and their requests may wait for
// those of nodes.
func (b budgets) unreadFor(interBrokerOnly bool) *unread.Table {
	if interBrokerOnly {
		return b.nodesUnread
	}
	return b.clientsUnread
}
