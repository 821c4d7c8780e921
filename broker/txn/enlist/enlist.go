// Package enlist asks transaction coordinators whether partitions are part of a transaction, or
// adds them to it. Partition leaders use it before they accept the first records of a transaction
// (KIP-890).
package enlist

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/env"
	"odradek/broker/env/buggify"
	"odradek/broker/metadata"
	"odradek/broker/txn"
	"odradek/broker/txn/courier"
	"odradek/broker/wire"
)

// Config configures a Client.
type Config struct {
	NodeID   int32
	Net      env.Net
	ClientID string
	Image    func() *metadata.Image
	// Topic is the name of the transaction state topic.
	Topic string
	// Local gives access to the coordinator shards on this node.
	Local Coordinators
}

// Coordinators gives access to the transaction coordinator's shards on this node. coord.Runtime
// implements it.
type Coordinators interface {
	Do(id string, caller coord.Caller, decide func(m *txn.Machine, now time.Time) coord.Effects)
}

// Request adds partitions to a producer's transaction, or verifies them.
type Request struct {
	txn.Claim
	// Verify, if set, checks that the producer has already added the partitions, instead of adding
	// them.
	Verify     bool
	Partitions []txn.Partition
}

const (
	// requestVersion is the AddPartitionsToTxn version used between nodes.
	requestVersion = 5
	// timeout limits a request. A producer is waiting for its result.
	timeout = 5 * time.Second
	// requestsMax limits the number of transactions in one request.
	requestsMax = 100
)

// Client sends requests to transaction coordinators. The caller must Close it.
type Client struct {
	cfg     Config
	courier *courier.Courier[*call]
}

// call is a request in flight.
type call struct {
	Request
	result chan []*kerr.Error // buffers the single result
}

// New returns a Client.
func New(cfg Config) *Client {
	c := &Client{cfg: cfg}
	c.courier = courier.New(courier.Config[*call]{
		Net: cfg.Net, ClientID: cfg.ClientID, Timeout: timeout, ItemsMax: requestsMax, Carry: send, Failed: failAll,
	})
	return c
}

// Close cancels the requests in flight.
func (c *Client) Close() { c.courier.Close() }

// Ask sends r to the coordinator and returns one error per partition, which is nil if the partition
// is part of the transaction. The errors are those of AddPartitionsToTxn, or
// COORDINATOR_NOT_AVAILABLE if the coordinator could not be reached.
func (c *Client) Ask(ctx context.Context, r Request) []*kerr.Error {
	a := &call{r, make(chan []*kerr.Error, 1)}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	buggify.Rest(buggify.LateRequest)
	if err := c.post(a); err != nil {
		return a.all(err)
	}
	select {
	case result := <-a.result:
		buggify.Rest(buggify.LateResponse)
		if buggify.Fires(buggify.FailVerification) {
			return a.all(kerr.CoordinatorNotAvailable)
		}
		return result
	case <-ctx.Done():
		return a.all(kerr.CoordinatorNotAvailable)
	}
}

func (c *Client) post(a *call) *kerr.Error {
	img := c.cfg.Image()
	topic := img.Topic(c.cfg.Topic)
	if topic == nil {
		return kerr.CoordinatorNotAvailable
	}
	leader := topic.Partitions[coord.PartitionFor(a.TransactionalID, int32(len(topic.Partitions)))].Leader
	switch {
	case leader == c.cfg.NodeID:
		c.cfg.Local.Do(a.TransactionalID, local{a}, func(m *txn.Machine, now time.Time) coord.Effects {
			if a.Verify {
				return m.Verify(local{a}, a.Claim, a.Partitions)
			}
			return m.Add(local{a}, a.Claim, a.Partitions, epochBumpVersion, now)
		})
	case !img.Alive(leader):
		return kerr.CoordinatorNotAvailable
	default:
		c.courier.Post(img.Brokers[leader], a)
	}
	return nil
}

// epochBumpVersion is the transaction version (KIP-890) in which the partition leader, not the
// producer, adds partitions to a transaction.
const epochBumpVersion = 2

// all returns a result that has err for every partition.
func (a *call) all(err *kerr.Error) []*kerr.Error {
	all := make([]*kerr.Error, len(a.Partitions))
	for i := range all {
		all[i] = err
	}
	return all
}

// complete delivers the result, unless the call already has one.
func (a *call) complete(result []*kerr.Error) {
	select {
	case a.result <- result:
	default:
	}
}

// local is the coord.Caller for requests to a coordinator on this node.
type local struct{ *call }

func (l local) Answer(response any) {
	switch txnResponse := response.(type) {
	case []*kerr.Error:
		l.complete(txnResponse)
	case *kerr.Error:
		l.complete(l.all(txnResponse))
	}
}

func (l local) Refuse(err *kerr.Error) { l.complete(l.all(err)) }

func failAll(requests []*call, _ error) {
	for _, a := range requests {
		a.complete(a.all(kerr.CoordinatorNotAvailable))
	}
}

// errResponseMismatch means that a response does not match its request.
var errResponseMismatch = errors.New("enlist: response lacks a requested transaction")

func send(ctx context.Context, conn *wire.Conn, requests []*call) error {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Version = requestVersion
	// The response identifies transactions by ID, so two calls for the same ID cannot share a
	// request.
	batch, rest := unique(requests)
	for _, a := range batch {
		req.Transactions = append(req.Transactions, a.encode())
	}
	if err := checkRequest(req, batch); err != nil {
		return err
	}
	resp, err := conn.Do(ctx, req)
	if err != nil {
		return err
	}
	response := resp.(*kmsg.AddPartitionsToTxnResponse)
	byID := map[string]*kmsg.AddPartitionsToTxnResponseTransaction{}
	for i := range response.Transactions {
		byID[response.Transactions[i].TransactionalID] = &response.Transactions[i]
	}
	for _, a := range batch {
		switch txnResponse := byID[a.TransactionalID]; {
		case response.ErrorCode != 0:
			a.complete(a.all(asError(response.ErrorCode)))
		case txnResponse == nil:
			return errResponseMismatch
		default:
			a.complete(a.decode(txnResponse))
		}
	}
	if len(rest) > 0 {
		return send(ctx, conn, rest)
	}
	return nil
}

func unique(requests []*call) (batch, rest []*call) {
	seen := map[string]bool{}
	for _, a := range requests {
		if seen[a.TransactionalID] {
			rest = append(rest, a)
			continue
		}
		seen[a.TransactionalID] = true
		batch = append(batch, a)
	}
	return batch, rest
}

func (a *call) encode() kmsg.AddPartitionsToTxnRequestTransaction {
	one := kmsg.NewAddPartitionsToTxnRequestTransaction()
	one.TransactionalID, one.ProducerID, one.ProducerEpoch, one.VerifyOnly = a.TransactionalID, a.ProducerID, a.ProducerEpoch, a.Verify
	for _, p := range a.Partitions {
		if n := len(one.Topics); n == 0 || one.Topics[n-1].Topic != p.Topic {
			one.Topics = append(one.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: p.Topic})
		}
		last := &one.Topics[len(one.Topics)-1]
		last.Partitions = append(last.Partitions, p.Index)
	}
	return one
}

func (a *call) decode(txnResponse *kmsg.AddPartitionsToTxnResponseTransaction) []*kerr.Error {
	codes := map[txn.Partition]*kerr.Error{}
	for _, topic := range txnResponse.Topics {
		for _, part := range topic.Partitions {
			codes[txn.Partition{Topic: topic.Topic, Index: part.Partition}] = asError(part.ErrorCode)
		}
	}
	all := make([]*kerr.Error, len(a.Partitions))
	for i, p := range a.Partitions {
		var ok bool
		if all[i], ok = codes[p]; !ok {
			all[i] = kerr.UnknownServerError
		}
	}
	return all
}

func asError(code int16) *kerr.Error {
	known, _ := errors.AsType[*kerr.Error](kerr.ErrorForCode(code))
	return known
}
