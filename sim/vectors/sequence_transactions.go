package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

// Identities that a transactional producer may claim.
var (
	transactionNames = []string{"x0", "x1"}
	claimNames       = []string{"its own", "another producer id", "an old epoch", "an epoch of the future", "unknown transactional id", "empty transactional id"}
)

var transactionMoves = []Kind{
	{"init producer", kmsg.InitProducerID, dims("transaction", []string{"x0", "x1", "none", ""}, "timeout", []string{"60000", "0", "-1", "900001"}, "resumes", []string{"no", "its own", "an old epoch", "an epoch of the future", "another producer id"}), (*sequencer).initProducer},
	{"add partition", kmsg.AddPartitionsToTxn, dims("transaction", transactionNames, "claims", claimNames, "topic", topicNames, "partition", partitionNames), (*sequencer).addPartition},
	{"add group", kmsg.AddOffsetsToTxn, dims("transaction", transactionNames, "claims", claimNames, "group", groupNames), (*sequencer).addOffsetsToTxn},
	{"produce in transaction", kmsg.Produce, dims("transaction", transactionNames, "topic", topicNames, "partition", partitionNames, "sequence", sequenceNames, "epoch", []string{"0", "1", "-1"}, "attribute", []string{"yes", "no"}), (*sequencer).produceInTransaction},
	{"commit offset in transaction", kmsg.TxnOffsetCommit, dims("transaction", transactionNames, "claims", claimNames, "group", ownGroupNames, "topic", topicNames, "partition", partitionNames, "member", []string{"nobody", "current", "stranger"}, "generation", []string{"-1", "current", "after"}), (*sequencer).commitInTransaction},
	{"end transaction", kmsg.EndTxn, dims("transaction", transactionNames, "claims", claimNames, "commits", []string{"yes", "no"}), (*sequencer).endTransaction},
	{"write a marker", kmsg.WriteTxnMarkers, dims("transaction", transactionNames, "topic", topicNames, "partition", partitionNames, "epoch", []string{"0", "1", "-1"}, "coordinator", []string{"0", "5", "-1"}, "commits", yesNo), (*sequencer).writeMarker},
	{"describe transaction", kmsg.DescribeTransactions, dims("transaction", []string{"x0", "x1", "x2", ""}), (*sequencer).describeTransaction},
}

// transaction returns the producer of a transactional ID, and initializes it on first use.
func (s *sequencer) transaction(name string) *sequenceProducer {
	return s.producer(name, func(p *sequenceProducer) { p.init("drawn: a transactional producer", 5, nil) })
}

// claim changes the producer identity in a request as the move's options specify.
func (p *sequenceProducer) claim(with options, id *string, producer *int64, epoch *int16) {
	for name, change := range p.invalidIdentities() {
		if name == with["claims"] || name == with["resumes"] {
			change(id, producer, epoch)
		}
	}
}

func (s *sequencer) initProducer(version int16, with options) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionTimeoutMillis = int32(with.number("timeout"))
	name := with["transaction"]
	if name == "none" || name == "" {
		if name == "" {
			req.TransactionalID = &name
		}
		s.sendMove(version, req)
		return
	}
	p := s.transaction(name)
	id := p.id
	req.TransactionalID = &id
	if with["resumes"] != "no" {
		p.resumes(req)
		p.claim(with, &id, &req.ProducerID, &req.ProducerEpoch)
	}
	resp, _ := s.sendMove(version, req).(*kmsg.InitProducerIDResponse)
	if resp != nil && resp.ErrorCode == 0 {
		p.producer, p.epoch = resp.ProducerID, resp.ProducerEpoch
		clear(p.next)
	}
	p.awaitMarkers()
}

func (s *sequencer) addPartition(version int16, with options) {
	p := s.transaction(with["transaction"])
	req := p.addPartitionsRequest(s.topic(with["topic"]), with.partition())
	p.claim(with, &req.TransactionalID, &req.ProducerID, &req.ProducerEpoch)
	each := kmsg.NewAddPartitionsToTxnRequestTransaction()
	each.TransactionalID, each.ProducerID, each.ProducerEpoch = req.TransactionalID, req.ProducerID, req.ProducerEpoch
	each.Topics = []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: req.Topics[0].Topic, Partitions: req.Topics[0].Partitions}}
	req.Transactions = append(req.Transactions, each)
	s.sendMove(version, req)
}

func (s *sequencer) addOffsetsToTxn(version int16, with options) {
	p := s.transaction(with["transaction"])
	req := kmsg.NewPtrAddOffsetsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = p.id, p.producer, p.epoch, s.group(with["group"])
	p.claim(with, &req.TransactionalID, &req.ProducerID, &req.ProducerEpoch)
	s.sendMove(version, req)
}

func (s *sequencer) produceInTransaction(version int16, with options) {
	p := s.transaction(with["transaction"])
	b := plain(2)
	if with["attribute"] == "yes" {
		b.attributes = 1 << 4
	}
	s.produceAs(p, version, with, b, &p.id)
}

func (s *sequencer) commitInTransaction(version int16, with options) {
	p := s.transaction(with["transaction"])
	p.byID = version >= 6
	req := p.txnCommitRequest(s.group(with["group"]), s.topic(with["topic"]), 5, with.partition())
	p.claim(with, &req.TransactionalID, &req.ProducerID, &req.ProducerEpoch)
	req.MemberID, req.Generation = s.memberOf(with, s.classic)
	s.sendMove(version, req)
}

func (s *sequencer) endTransaction(version int16, with options) {
	p := s.transaction(with["transaction"])
	before := p.epoch
	p.end(s.stepName, version, with["commits"] == "yes", func(req *kmsg.EndTxnRequest) {
		p.claim(with, &req.TransactionalID, &req.ProducerID, &req.ProducerEpoch)
	})
	if p.epoch != before {
		clear(p.next)
	}
}

func (s *sequencer) writeMarker(version int16, with options) {
	p := s.transaction(with["transaction"])
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	m := kmsg.NewWriteTxnMarkersRequestMarker()
	m.ProducerID, m.ProducerEpoch, m.CoordinatorEpoch = p.producer, p.epoch+int16(with.number("epoch")), int32(with.number("coordinator"))
	m.Committed = with["commits"] == "yes"
	m.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: s.topic(with["topic"]), Partitions: []int32{with.partition()}}}
	req.Markers = append(req.Markers, m)
	s.sendMove(version, req)
}

func (s *sequencer) describeTransaction(version int16, with options) {
	(&txnProducer{player: s.player, id: s.topic(with["transaction"])}).describe(s.stepName)
}
