package vectors

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	transactionTimeoutMax = time.Minute
	transactionalIDExpiry = 1700 * time.Millisecond
)

var transactionSettings = map[string]string{
	"transaction.max.timeout.ms": millisText(transactionTimeoutMax), "transactional.id.expiration.ms": millisText(transactionalIDExpiry),
	"transaction.remove.expired.transaction.cleanup.interval.ms": millisText(checkInterval),
}

func transactionBoundaries(p *player) {
	p.awaitGroupCoordinator()
	p.newTxnProducer("timeout").timeOut()
	p.newTxnProducer("idle").expire()
	p.newTxnProducer("open").commitAfterRestart()
	p.newTxnProducer("abandoned").timeOutAfterRestart()
	voterChanges(p)
}

func (t *txnProducer) state() any {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{t.id}
	return first(call[*kmsg.DescribeTransactionsResponse](t.player, 0, req).TransactionStates).State
}

func (t *txnProducer) initWith(timeout time.Duration, want error) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &t.id, millis(timeout)
	resp := call[*kmsg.InitProducerIDResponse](t.player, 5, req)
	t.expectCode("InitProducerId with a timeout of "+timeout.String(), resp.ErrorCode, want)
	t.producer, t.epoch = resp.ProducerID, resp.ProducerEpoch
}

// open starts a transaction that writes offset 0 of the topic, and commits an offset of the group,
// that have the name of the transactional ID.
func (t *txnProducer) open(timeout time.Duration) {
	t.createTopic(t.id, 2)
	t.initWith(timeout, nil)
	t.add(t.id, 0)
	written := first(first(call[*kmsg.ProduceResponse](t.player, 9, t.txnProduceRequest(t.id, 0, 0)).Topics).Partitions)
	t.expectCode("a write in a transaction", written.ErrorCode, nil)
	t.addGroup(t.id)
	committed := first(first(call[*kmsg.TxnOffsetCommitResponse](t.player, 3, t.txnCommitRequest(t.id, t.id, 7, 0)).Topics).Partitions)
	t.expectCode("a commit in a transaction", committed.ErrorCode, nil)
}

func (t *txnProducer) commit(want error) {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = t.id, t.producer, t.epoch, true
	t.expectCode("commit the transaction of "+t.id, call[*kmsg.EndTxnResponse](t.player, 3, req).ErrorCode, want)
}

func (t *txnProducer) stableOffset() any { return t.offset(t.id, latestOffset) }

func (t *txnProducer) expectAborted() {
	fetch := t.fetchRequest(0, -1, fetchPart{t.id, 0, 0})
	fetch.IsolationLevel = 1
	aborted := first(first(call[*kmsg.FetchResponse](t.player, 12, fetch).Topics).Partitions).AbortedTransactions
	t.expect("the aborted transactions", []int64{int64(len(aborted)), first(aborted).ProducerID, first(aborted).FirstOffset}, []int64{1, t.producer, 0})
	t.expectSoon("the topics with offsets after an abort", func() any { return len(t.committedOffsets(t.id)) }, 0)
}

func (t *txnProducer) timeOut() {
	const timeout = 900 * time.Millisecond
	t.initWith(transactionTimeoutMax+time.Millisecond, kerr.InvalidTransactionTimeout)
	t.open(timeout)
	start := time.Now()
	active := first(t.producersOf(t.id, 0))
	t.expect("the described producer's ID, epoch, sequence and transaction start",
		[]any{active.ProducerID, active.ProducerEpoch, active.LastSequence, active.CurrentTxnStartOffset}, []any{t.producer, t.epoch, 0, 0})
	t.expect("the listed producer ID", first(t.allTransactions().TransactionStates).ProducerID, t.producer)
	outside := batch{records: 1, producer: t.producer, epoch: t.epoch, sequence: 1}
	t.expectCode("a write outside the open transaction", t.write(t.id, outside).ErrorCode, kerr.InvalidTxnState)
	time.Sleep(timeout / 2)
	t.add(t.id, 1) // does not extend the timeout
	t.expectChange("a transaction times out", start.Add(timeout), t.stableOffset, 0, 2)
	t.expectAborted()
	t.commit(kerr.ProducerFenced)
}

func (t *txnProducer) expire() {
	time.Sleep(transactionalIDExpiry / 2)
	t.open(transactionTimeoutMax)
	t.commit(nil)
	t.expectChange("a transactional ID expires", time.Now().Add(transactionalIDExpiry), t.state, "CompleteCommit", "")
	t.commit(kerr.InvalidProducerIDMapping)
	expired := t.producer
	t.initWith(time.Second, nil)
	t.expect("whether an expired transactional ID gets a new producer ID and epoch", t.producer != expired && t.epoch == 0, true)
}

func (t *txnProducer) commitAfterRestart() {
	t.open(transactionTimeoutMax)
	time.Sleep(transactionalIDExpiry + timingMargin) // an ID with an open transaction does not expire
	compareAcrossRestart(t.player)
	t.expect("the last stable offset during a transaction", t.stableOffset(), 0)
	t.commit(nil)
	t.expectSoon("the last stable offset after a commit", t.stableOffset, 2)
	t.expectSoon("the committed offset", func() any { return first(first(t.committedOffsets(t.id)).Partitions).Offset }, 7)
}

func (t *txnProducer) timeOutAfterRestart() {
	const timeout = 3 * time.Second
	t.open(timeout)
	start := time.Now()
	time.Sleep(timeout / 6)
	t.restart()
	t.expectChange("a transaction times out after a restart", start.Add(timeout), t.stableOffset, 0, 2)
	t.expectAborted()
}

// voterChanges sends the requests to change the quorum's voters that a single node must reject.
func voterChanges(p *player) {
	describe := kmsg.NewPtrDescribeQuorumRequest()
	describe.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	own := first(first(first(call[*kmsg.DescribeQuorumResponse](p, 2, describe).Topics).Partitions).CurrentVoters).ReplicaDirectoryID
	for _, c := range []struct {
		what        string
		cluster     *string
		node        int32
		directory   [16]byte
		add, remove error
	}{
		{"the only voter", nil, 1, own, kerr.DuplicateVoter, kerr.InvalidRequest},
		{"a voter with an unknown directory", nil, 1, [16]byte{1}, kerr.DuplicateVoter, kerr.VoterNotFound},
		{"a voter with another node's directory", nil, 2, own, kerr.RequestTimedOut, kerr.VoterNotFound},
		{"a voter without a directory", nil, 1, [16]byte{}, kerr.InvalidRequest, kerr.InvalidRequest},
		{"a voter of another cluster", text("other"), 1, own, kerr.InconsistentClusterID, kerr.InconsistentClusterID},
	} {
		add := kmsg.NewPtrAddRaftVoterRequest()
		add.ClusterID, add.VoterID, add.VoterDirectoryID, add.TimeoutMillis = c.cluster, c.node, c.directory, millis(checkInterval)
		p.expectCode("add "+c.what, call[*kmsg.AddRaftVoterResponse](p, 0, add).ErrorCode, c.add)
		remove := kmsg.NewPtrRemoveRaftVoterRequest()
		remove.ClusterID, remove.VoterID, remove.VoterDirectoryID = c.cluster, c.node, c.directory
		p.expectCode("remove "+c.what, call[*kmsg.RemoveRaftVoterResponse](p, 0, remove).ErrorCode, c.remove)
	}
}
