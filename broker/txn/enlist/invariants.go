package enlist

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/txn"
)

// checkRequest checks that req contains exactly the transactions and partitions of calls, and no
// transactional ID twice.
func checkRequest(req *kmsg.AddPartitionsToTxnRequest, calls []*call) error {
	if !invariant.Expensive() {
		return nil
	}
	if len(req.Transactions) != len(calls) {
		return invariant.Violated("txn/enlist-request", "%d transactions for %d calls", len(req.Transactions), len(calls))
	}
	seen := map[string]bool{}
	for i, sent := range req.Transactions {
		want, n := calls[i].Request, 0
		same := !seen[sent.TransactionalID] && sent.VerifyOnly == want.Verify &&
			want.Claim == txn.Claim{TransactionalID: sent.TransactionalID, ProducerID: sent.ProducerID, ProducerEpoch: sent.ProducerEpoch}
		seen[sent.TransactionalID] = true
		for _, topic := range sent.Topics {
			for _, index := range topic.Partitions {
				same = same && n < len(want.Partitions) && want.Partitions[n] == txn.Partition{Topic: topic.Topic, Index: index}
				n++
			}
		}
		if !same || n != len(want.Partitions) {
			return invariant.Violated("txn/enlist-request", "sending %+v for %+v", sent, want)
		}
	}
	return nil
}
