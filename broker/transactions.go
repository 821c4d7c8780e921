package broker

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/api"
	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/protocol/private"
	"odradek/broker/record"
	"odradek/broker/txn"
	"odradek/broker/txn/enlist"
	"odradek/broker/txn/markers"
)

// transactions is this node's transaction coordinator. It consists of the shards of the transaction
// topic that this node leads, the sender of their transaction markers, and a client for the
// coordinators on other nodes.
type transactions struct {
	*coord.Runtime[*txn.Machine]
	sender *markers.Sender
	client *enlist.Client
	kept   keptNames
}

func (b *Broker) openTransactions() {
	c := b.node.Transactions
	t := &transactions{}
	cfg := txn.ConfigOf(c)
	t.Runtime = coord.New(coord.Config[*txn.Machine]{
		NodeID: b.node.ID, Topic: api.TransactionTopic,
		Partition: func(topicID metadata.UUID, index int32) (coord.Partition, error) {
			return b.replicas.Partition(topicID, index)
		},
		New:       func() *txn.Machine { return txn.New(cfg) },
		LoadBytes: int(c.LoadBytes), CommitTimeout: b.node.Groups.CommitTimeout, Codec: record.None,
		Logger: b.loggers.Logger("transactions"),
	})
	clientID := private.Transactions.ClientID(b.node.ID)
	t.sender = markers.New(markers.Config{
		NodeID: b.node.ID, Net: b.nodesNet, ClientID: clientID, Image: b.controller.Image,
		// b.handler is created later, but before any transaction can end.
		Local: func(req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse)) {
			b.handler.WriteMarkers(req, done)
		},
		Current: b.isCoordinatorOf,
		Ended: func(e txn.Ending) {
			if b.storeOutcome(&t.kept, e) != nil {
				t.sender.Unsure(e)
				return
			}
			t.Do(e.TransactionalID, ignoreResponse{}, func(m *txn.Machine, now time.Time) coord.Effects { return m.Ended(e, now) })
		},
		Undelivered: func(e txn.Ending) {
			t.Do(e.TransactionalID, ignoreResponse{}, func(m *txn.Machine, now time.Time) coord.Effects { return m.Undelivered(e, now) })
		},
		Logger: b.loggers.Logger("markers"),
	})
	cfg.Sender = t.sender
	t.client = enlist.New(enlist.Config{
		NodeID: b.node.ID, Net: b.nodesNet, ClientID: clientID, Image: b.controller.Image, Topic: api.TransactionTopic, Local: t.Runtime,
	})
	b.transactions = t
}

// isCoordinatorOf reports whether this node still coordinates a transaction that is ending, and
// must therefore write its markers.
func (b *Broker) isCoordinatorOf(e txn.Ending) bool {
	topic := b.controller.Image().Topic(api.TransactionTopic)
	if topic == nil {
		return false
	}
	p := topic.Partitions[coord.PartitionFor(e.TransactionalID, int32(len(topic.Partitions)))]
	return p.Leader == b.node.ID && p.LeaderEpoch >= e.CoordinatorEpoch
}

// Close stops the coordinator and cancels the requests in flight.
func (t *transactions) Close() {
	t.client.Close()
	t.sender.Close()
	t.Runtime.Close()
}

// ignoreResponse is a coord.Caller that discards the response.
type ignoreResponse struct{}

func (ignoreResponse) Answer(any)         {}
func (ignoreResponse) Refuse(*kerr.Error) {}
