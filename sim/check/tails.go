package check

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"odradek/chaos/oracle"
	"odradek/linearizability/history"
)

// TransactionWaitMax is the longest time for which a run waits for a transaction's timeout.
const TransactionWaitMax = 20 * time.Second

// scanTails finds open transactions, and in-sync followers that lack the leader's last records.
func (s *storageScan) scanTails() {
	for _, p := range s.View.order {
		line := s.View.partitions[p].line
		if line.Leader < 1 || s.View.isDeleted(p) {
			continue
		}
		leader := s.localSegments(s.Brokers[line.Leader-1], p)
		for _, number := range line.ISR {
			n := s.Brokers[number-1]
			if end := logEnd(s.localSegments(n, p)); end < logEnd(leader) {
				s.add(oracle.Item{Check: "replicas-differ", Partition: p, Subject: n.Name(), Progress: end},
					"%s: the log of %s ends at offset %d, and the leader's at %d", p, n.Name(), end, logEnd(leader))
			}
		}
		s.scanTransactions(p, leader)
	}
}

func (s *storageScan) scanTransactions(p history.Partition, segments []namedFile) {
	open := openTransactions(segments)
	if s.unstable[p] = len(open) > 0; s.isCopy(p.Topic) {
		return
	}
	for _, producer := range slices.Sorted(maps.Keys(open)) {
		started, subject := max(newestRecord(open[producer]), 0), fmt.Sprint("producer ", producer)
		timeout := cmp.Or(s.TransactionTimeouts[producer], s.TransactionMax())
		if wait := max(started+timeout-s.horizon, 0); wait > TransactionWaitMax {
			s.View.Ledger.Excuse("transaction-not-ended", oracle.LongTransaction, subject)
		} else {
			s.add(oracle.Item{Check: "transaction-not-ended", Partition: p, Subject: subject, Wait: wait},
				"%s: the transaction that %s started at offset %d, at %v, has not ended; its timeout is %v", p, subject, binary.BigEndian.Uint64(open[producer]), started, timeout)
		}
	}
}

// openTransactions returns the first batch of each transaction without a marker, by producer ID.
func openTransactions(segments []namedFile) map[int64][]byte {
	open := map[int64][]byte{}
	for _, segment := range segments {
		for _, batch := range batches(segment.content) {
			producer := int64(binary.BigEndian.Uint64(batch[producerAt:]))
			if attributes := binary.BigEndian.Uint16(batch[attributesAt:]); attributes&controlFlag != 0 {
				delete(open, producer)
			} else if attributes&txnFlag != 0 && open[producer] == nil {
				open[producer] = batch
			}
		}
	}
	return open
}

// logEnd returns the log end offset, or 0 if there is no segment.
func logEnd(segments []namedFile) int64 {
	if len(segments) == 0 {
		return 0
	}
	last := segments[len(segments)-1]
	end := baseOffset(last)
	for base, batch := range batches(last.content) {
		end = lastOffset(base, batch) + 1
	}
	return end
}
