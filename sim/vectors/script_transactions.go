package vectors

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// txnProducer is a script's transactional producer.
type txnProducer struct {
	*player
	id       string
	producer int64
	epoch    int16
	byID     bool // its offset commits have topic IDs
}

// newTxnProducer returns a transactional producer with an initialized producer ID.
func (p *player) newTxnProducer(id string) *txnProducer {
	t := &txnProducer{player: p, id: id, producer: -1, epoch: -1}
	p.awaitTransactionCoordinator()
	p.awaitProducerIDs()
	t.init("initial producer", 5, nil)
	return t
}

// awaitTransactionCoordinator waits until every shard of the transaction coordinator has loaded. The
// first request triggers the creation of its topic.
func (p *player) awaitTransactionCoordinator() {
	describe := kmsg.NewPtrDescribeTransactionsRequest()
	describe.TransactionalIDs = keysOfAllShards()
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.Version, find.CoordinatorType, find.CoordinatorKeys = 4, 1, describe.TransactionalIDs[:1]
	p.await("the transaction coordinator", func() (bool, error) {
		resp, err := p.client.roundTrip(find, find.Version)
		if err != nil || resp.(*kmsg.FindCoordinatorResponse).Coordinators[0].ErrorCode != 0 {
			return false, err
		}
		resp, err = p.client.roundTrip(describe, 0)
		return err == nil && !slices.ContainsFunc(resp.(*kmsg.DescribeTransactionsResponse).TransactionStates, func(s kmsg.DescribeTransactionsResponseTransactionState) bool {
			return s.ErrorCode != kerr.TransactionalIDNotFound.Code
		}), err
	})
}

// init sends InitProducerId, and adopts the returned ID and epoch.
func (t *txnProducer) init(name string, version int16, change func(*kmsg.InitProducerIDRequest)) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &t.id, 60_000
	if change != nil {
		change(req)
	}
	resp, _ := t.do(name, version, req).(*kmsg.InitProducerIDResponse)
	if resp != nil && resp.ErrorCode == 0 {
		t.producer, t.epoch = resp.ProducerID, resp.ProducerEpoch
	}
}

func (t *txnProducer) resumes(req *kmsg.InitProducerIDRequest) {
	req.ProducerID, req.ProducerEpoch = t.producer, t.epoch
}

// awaitMarkers waits, without recording steps, until the transaction's markers are written.
func (t *txnProducer) awaitMarkers() {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{t.id}
	t.await("the markers of "+t.id, func() (bool, error) {
		resp, err := t.client.roundTrip(req, 0)
		if err != nil {
			return false, err
		}
		state := resp.(*kmsg.DescribeTransactionsResponse).TransactionStates[0].State
		return state != "PrepareCommit" && state != "PrepareAbort", nil
	})
}

func (t *txnProducer) addPartitionsRequest(topic string, partitions ...int32) *kmsg.AddPartitionsToTxnRequest {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = t.id, t.producer, t.epoch
	req.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: partitions}}
	return req
}

func (t *txnProducer) add(topic string, partitions ...int32) {
	t.do("add", 3, t.addPartitionsRequest(topic, partitions...))
}

// end commits or aborts the transaction, and waits until it has completed.
func (t *txnProducer) end(name string, version int16, commit bool, change func(*kmsg.EndTxnRequest)) {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = t.id, t.producer, t.epoch, commit
	if change != nil {
		change(req)
	}
	resp, _ := t.do(name, version, req).(*kmsg.EndTxnResponse)
	if version >= 5 && resp != nil && resp.ErrorCode == 0 {
		t.producer, t.epoch = resp.ProducerID, resp.ProducerEpoch
	}
	t.awaitMarkers()
}

func (t *txnProducer) describe(name string) {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{t.id}
	t.do(name, 0, req)
}

func (t *txnProducer) records(sequence int32, records int) []byte {
	return batch{records: records, producer: t.producer, epoch: t.epoch, sequence: sequence, attributes: 1 << 4}.bytes()
}

func (t *txnProducer) txnProduceRequest(topic string, partition, sequence int32) *kmsg.ProduceRequest {
	req := t.produceRequest(-1, part{topic, partition, t.records(sequence, 1)})
	req.TransactionID = &t.id
	return req
}

func initTransactionalID(p *player) {
	p.setUpTopic("init-t", 1)
	for v := int16(0); v <= 5; v++ {
		t := p.newTxnProducer(fmt.Sprint("init-", v))
		t.init("again", v, nil)
		for name, ms := range ordered("zero timeout", 0, "negative timeout", -1, "maximum timeout", 900_000, "timeout too long", 900_001) {
			t.init(name, v, func(req *kmsg.InitProducerIDRequest) { req.TransactionTimeoutMillis = int32(ms) })
		}
		if v >= 3 {
			first := *t
			t.init("resumes", v, t.resumes)
			t.init("resumes with the previous epoch, as a retry", v, first.resumes)
			t.init("resumes again", v, t.resumes)
			t.init("resumes with an old epoch", v, first.resumes)
			t.init("another producer's ID", v, func(req *kmsg.InitProducerIDRequest) {
				req.ProducerID, req.ProducerEpoch = t.producer+1_000_000, t.epoch
			})
			t.init("epoch too high", v, func(req *kmsg.InitProducerIDRequest) { req.ProducerID, req.ProducerEpoch = t.producer, t.epoch+1 })
			other := &txnProducer{player: p, id: fmt.Sprint("init-unknown-", v), producer: 7, epoch: 3}
			other.init("unknown, with an id", v, other.resumes)
		}
		t.add("init-t", 0)
		t.init("in a transaction", v, nil)
		t.awaitMarkers()
		t.describe("aborted by the initialization")
		t.init("after the transaction", v, nil)
		if v >= 3 {
			t.add("init-t", 0)
			t.init("in a transaction, resuming", v, t.resumes)
			t.awaitMarkers()
			t.init("after the transaction, resuming", v, t.resumes)
		}
		t.describe("final state")
		t.do("in a transaction of version 2", 12, t.txnProduceRequest("init-t", 0, 0))
		t.init("in a transaction of version 2", v, nil)
		t.awaitMarkers()
		t.describe("aborted by the initialization, in version 2")
		t.end("commit the aborted transaction", 5, true, nil)
		t.end("abort the aborted transaction", 5, false, nil)
		t.init("after the transaction of version 2", v, nil)
	}
}

func addPartitions(p *player) {
	p.setUpTopic("add-t", 3)
	for v := int16(0); v <= 3; v++ {
		t := p.newTxnProducer(fmt.Sprint("add-", v))
		t.do("add", v, t.addPartitionsRequest("add-t", 0, 1))
		t.do("again", v, t.addPartitionsRequest("add-t", 0))
		t.do("unknown topic", v, t.addPartitionsRequest("add-unknown", 0))
		t.do("unknown partition", v, t.addPartitionsRequest("add-t", 2, 9))
		t.do("internal topic", v, t.addPartitionsRequest("__consumer_offsets", 0))
		none := t.addPartitionsRequest("add-t")
		none.Topics = nil
		t.do("nothing", v, none)
		for name, change := range t.invalidIdentities() {
			req := t.addPartitionsRequest("add-t", 2)
			change(&req.TransactionalID, &req.ProducerID, &req.ProducerEpoch)
			t.do(name, v, req)
		}
		t.describe("added partitions")
		t.end("commit", 3, true, nil)
	}
	for v := int16(4); v <= 5; v++ {
		addInBatches(p, v)
	}
}

// invalidIdentities yields named functions, each of which makes a request's transactional ID,
// producer ID or epoch invalid.
func (t *txnProducer) invalidIdentities() func(yield func(string, func(id *string, producer *int64, epoch *int16)) bool) {
	return func(yield func(string, func(id *string, producer *int64, epoch *int16)) bool) {
		_ = yield("another producer id", func(_ *string, producer *int64, _ *int16) { *producer += 1_000_000 }) &&
			yield("an old epoch", func(_ *string, _ *int64, epoch *int16) { *epoch-- }) &&
			yield("an epoch of the future", func(_ *string, _ *int64, epoch *int16) { *epoch++ }) &&
			yield("unknown transactional id", func(id *string, _ *int64, _ *int16) { *id = "unknown-" + *id }) &&
			yield("empty transactional id", func(id *string, _ *int64, _ *int16) { *id = "" })
	}
}

func addInBatches(p *player, v int16) {
	one, two := p.newTxnProducer(fmt.Sprint("add-one-", v)), p.newTxnProducer(fmt.Sprint("add-two-", v))
	two.add("add-t", 1)
	of := func(t *txnProducer, verify bool, topic string, partitions ...int32) kmsg.AddPartitionsToTxnRequestTransaction {
		each := kmsg.NewAddPartitionsToTxnRequestTransaction()
		each.TransactionalID, each.ProducerID, each.ProducerEpoch, each.VerifyOnly = t.id, t.producer, t.epoch, verify
		each.Topics = []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: topic, Partitions: partitions}}
		return each
	}
	send := func(name string, transactions ...kmsg.AddPartitionsToTxnRequestTransaction) {
		req := kmsg.NewPtrAddPartitionsToTxnRequest()
		req.Transactions = transactions
		p.do(name, v, req)
	}
	send("verify without a transaction", of(one, true, "add-t", 0))
	send("add one, verify two", of(one, false, "add-t", 0), of(two, true, "add-t", 0, 1))
	send("verify both", of(one, true, "add-t", 0), of(two, true, "add-t", 1))
	send("unknown topic", of(one, false, "add-unknown", 0))
	send("unknown partition", of(one, false, "add-t", 0, 9))
	send("verify unknown topic", of(one, true, "add-unknown", 0))
	for name, change := range one.invalidIdentities() {
		for _, verify := range []bool{false, true} {
			each := of(one, verify, "add-t", 0)
			change(&each.TransactionalID, &each.ProducerID, &each.ProducerEpoch)
			send(name, each, of(two, false, "add-t", 2))
		}
	}
	one.end("commit", 5, true, nil)
	send("verify a completed transaction", of(one, true, "add-t", 0))
	two.end("abort", 3, false, nil)
	send("verify a completed transaction", of(two, true, "add-t", 1))
}

func addOffsets(p *player) {
	p.setUpTopic("offsets-t", 1)
	p.awaitGroupCoordinator()
	for v := int16(0); v <= 4; v++ {
		t := p.newTxnProducer(fmt.Sprint("offsets-", v))
		request := func(group string) *kmsg.AddOffsetsToTxnRequest {
			req := kmsg.NewPtrAddOffsetsToTxnRequest()
			req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = t.id, t.producer, t.epoch, group
			return req
		}
		t.do("add", v, request("offsets-group"))
		t.do("again", v, request("offsets-group"))
		t.do("no group", v, request(""))
		for name, change := range t.invalidIdentities() {
			req := request("offsets-group")
			change(&req.TransactionalID, &req.ProducerID, &req.ProducerEpoch)
			t.do(name, v, req)
		}
		t.end("abort", 3, false, nil)
	}
}

func endTxn(p *player) {
	p.setUpTopic("end-t", 2)
	for v := int16(0); v <= 5; v++ {
		t := p.newTxnProducer(fmt.Sprint("end-", v))
		t.end("commit nothing", v, true, nil)
		t.end("abort nothing", v, false, nil)
		t.describe("nothing")
		for _, commit := range []bool{true, false} {
			t.add("end-t", 0, 1)
			for name, change := range t.invalidIdentities() {
				t.end(name, v, commit, func(req *kmsg.EndTxnRequest) { change(&req.TransactionalID, &req.ProducerID, &req.ProducerEpoch) })
			}
			before := *t
			t.end("end", v, commit, nil)
			t.describe("ended")
			again := before
			again.end("end again", v, commit, nil)
			again = before
			again.end("end with the opposite result", v, !commit, nil)
			t.end("end without a transaction", v, commit, nil)
			t.end("end with the opposite result without a transaction", v, !commit, nil)
			if v < 5 {
				t.init("initialized", 5, nil)
				t.end("end after the initialization", v, commit, nil)
			}
		}
		t.describe("final state")
	}
}

func produceTransactional(p *player) {
	p.setUpTopic("txn-t", 2)
	for v := int16(3); v <= 13; v++ {
		t := p.newTxnProducer(fmt.Sprint("produce-", v))
		next := int32(0)
		send := func(name string, partition int32, sequence int32) bool {
			resp, _ := t.do(name, v, t.txnProduceRequest("txn-t", partition, sequence)).(*kmsg.ProduceResponse)
			return resp != nil && resp.Topics[0].Partitions[0].ErrorCode == 0
		}
		if send("without a transaction", 0, 0) {
			next++
		}
		t.describe("state after the first produce")
		t.add("txn-t", 0)
		send("in a transaction", 0, next)
		send("repeated", 0, next)
		send("next", 0, next+1)
		send("gap", 0, next+9)
		send("a partition that was not added", 1, 0)
		next += 2
		for name, change := range t.invalidIdentities() {
			other := *t
			change(&other.id, &other.producer, &other.epoch)
			resp, _ := t.do(name, v, other.txnProduceRequest("txn-t", 0, next)).(*kmsg.ProduceResponse)
			if resp != nil && resp.Topics[0].Partitions[0].ErrorCode == 0 {
				next++
			}
			t.do(name+", another partition", v, other.txnProduceRequest("txn-t", 1, 5))
		}
		req := t.txnProduceRequest("txn-t", 0, next)
		req.TransactionID = nil
		t.do("without the transactional id", v, req)
		req = t.produceRequest(-1, part{"txn-t", 0, plain(1).bytes()})
		req.TransactionID = &t.id
		t.do("with a non-transactional batch", v, req)
		req = t.produceRequest(-1, part{"txn-t", 0, batch{records: 1, producer: t.producer, epoch: t.epoch, sequence: next}.bytes()})
		t.do("outside of the transaction", v, req)
		t.end("commit", 3, true, nil)
		if send("after the end", 0, next) {
			next++
		}
		send("repeated after the end", 0, next-1)
		if v >= 12 {
			t.end("abort", 5, false, nil)
			send("in the next epoch", 0, 0)
			t.end("commit", 5, true, nil)
		}
	}
}

func fetchCommitted(p *player) {
	p.setUpTopic("committed-t", 1)
	one, two := p.newTxnProducer("committed-one"), p.newTxnProducer("committed-two")
	list := func(name string, offset int64) {
		for _, v := range []int16{4, 11, 12, 18} {
			req := p.fetchRequest(0, -1, fetchPart{"committed-t", 0, offset})
			req.IsolationLevel, req.MaxWaitMillis = 1, 0
			p.do("committed: "+name, v, req)
		}
		req := kmsg.NewPtrListOffsetsRequest()
		req.ReplicaID, req.IsolationLevel, req.TimeoutMillis = -1, 1, listOffsetsTimeoutMs
		q := kmsg.NewListOffsetsRequestTopicPartition()
		q.Partition, q.Timestamp = 0, -1
		req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "committed-t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{q}}}
		p.do("committed: latest, "+name, 7, req)
		producers := kmsg.NewPtrDescribeProducersRequest()
		producers.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "committed-t", Partitions: []int32{0, 5}}, {Topic: "committed-unknown", Partitions: []int32{0}}}
		p.do("producers: "+name, 0, producers)
	}
	list("empty", 0)
	one.add("committed-t", 0)
	two.add("committed-t", 0)
	one.do("produce", 9, one.txnProduceRequest("committed-t", 0, 0)) // offset 0
	two.do("produce", 9, two.txnProduceRequest("committed-t", 0, 0)) // offset 1
	one.do("produce", 9, one.txnProduceRequest("committed-t", 0, 1)) // offset 2
	list("both open", 0)
	two.end("abort", 3, false, nil) // offset 3
	list("the second aborted", 0)
	one.end("abort", 3, false, nil) // offset 4
	list("both aborted", 0)
	one.add("committed-t", 0)
	one.do("produce", 9, one.txnProduceRequest("committed-t", 0, 2)) // offset 5
	one.end("commit", 3, true, nil)                                  // offset 6
	list("one committed", 0)
	list("after the aborted records", 3)
	list("after the aborted markers", 5)
}

func describeTransactions(p *player) {
	p.setUpTopic("known-t", 2)
	t := p.newTxnProducer("known")
	t.describe("empty")
	t.add("known-t", 0, 1)
	t.describe("ongoing")
	other := p.newTxnProducer("known-other")
	time.Sleep(pollInterval) // ensures that the transaction is at least 1 ms old
	list := func(name string, v int16, change func(*kmsg.ListTransactionsRequest)) {
		req := kmsg.NewPtrListTransactionsRequest()
		req.DurationFilterMillis = -1
		req.ProducerIDFilters = []int64{t.producer, other.producer}
		change(req)
		p.do(name, v, req)
	}
	for v := int16(0); v <= 2; v++ {
		list("list", v, func(*kmsg.ListTransactionsRequest) {})
		list("list ongoing", v, func(req *kmsg.ListTransactionsRequest) { req.StateFilters = []string{"Ongoing"} })
		list("list unknown states", v, func(req *kmsg.ListTransactionsRequest) { req.StateFilters = []string{"Empty", "Wild", "ongoing"} })
		if v >= 1 {
			list("list old", v, func(req *kmsg.ListTransactionsRequest) { req.DurationFilterMillis = 1_000_000 })
			// An in-memory broker may get here within a millisecond, and the age must exceed 0.
			time.Sleep(5 * time.Millisecond)
			list("list of any age", v, func(req *kmsg.ListTransactionsRequest) { req.DurationFilterMillis = 0 })
		}
		if v >= 2 {
			list("list by pattern", v, func(req *kmsg.ListTransactionsRequest) { req.TransactionalIDPattern = text("known-.*") })
			list("list by an invalid pattern", v, func(req *kmsg.ListTransactionsRequest) { req.TransactionalIDPattern = text("(") })
			list("list by an empty pattern", v, func(req *kmsg.ListTransactionsRequest) { req.TransactionalIDPattern = text("") })
		}
	}
	t.end("commit", 3, true, nil)
	t.describe("committed")
	t.add("known-t", 0)
	t.end("abort", 3, false, nil)
	t.describe("aborted")
	(&txnProducer{player: p, id: "known-to-nobody"}).describe("unknown")
	(&txnProducer{player: p, id: ""}).describe("no id")
}
