package commitlog

import (
	"fmt"
	"slices"
	"sort"
)

// abortedBlockSize is the number of aborted transactions that are read at a time.
const abortedBlockSize = 64

// abortedSummary is an in-memory index over a segment's aborted transactions, which it divides into
// blocks. It finds the blocks that overlap a range of offsets, so that only those are read. It
// takes 24 bytes per block, and stays in memory after the transactions are unloaded.
//
// Kafka instead scans the entries until one has a last stable offset past the range. If one
// transaction stays open for long, that scan visits every abort during its lifetime.
//
// Invariant: the summary describes segment.index.aborted, or the segment's transaction index file
// if the index is not in memory.
type abortedSummary struct {
	count  int
	blocks []abortedBlock
	firsts minTree // the lowest first offset in each block
}

// abortedBlock describes up to abortedBlockSize consecutive aborted transactions.
type abortedBlock struct {
	lastOffset int64
	checksum   uint64 // detects a file that was damaged or replaced since
}

func (b *abortedBlock) add(a AbortedTxn) {
	const fnvPrime = 1099511628211
	b.lastOffset = a.LastOffset
	for _, field := range [...]int64{a.ProducerID, a.FirstOffset, a.LastOffset, a.LastStableOffset} {
		b.checksum = (b.checksum ^ uint64(field)) * fnvPrime
	}
}

func summarizeAborted(all []AbortedTxn) (m abortedSummary) {
	for _, a := range all {
		m.add(a)
	}
	return m
}

func (m *abortedSummary) add(a AbortedTxn) {
	if m.count%abortedBlockSize == 0 {
		m.blocks = append(m.blocks, abortedBlock{})
		m.firsts.push(a.FirstOffset)
	}
	m.count++
	m.blocks[len(m.blocks)-1].add(a)
	m.firsts.lowerLast(a.FirstOffset)
}

// describes reports whether m is the summary of all.
func (m *abortedSummary) describes(all []AbortedTxn) bool {
	return slices.Equal(m.blocks, summarizeAborted(all).blocks)
}

// abortedRange is a block together with its position in the segment's list of aborted transactions:
// the entries [start, end).
type abortedRange struct {
	abortedBlock
	start, end int
}

// overlapping returns the blocks that may contain a transaction with a marker at or after offset
// from and a record before offset end.
func (m *abortedSummary) overlapping(from, end int64) (ranges []abortedRange) {
	i := sort.Search(len(m.blocks), func(i int) bool { return m.blocks[i].lastOffset >= from })
	for i, found := m.firsts.next(i, end); found; i, found = m.firsts.next(i+1, end) {
		ranges = append(ranges, abortedRange{m.blocks[i], i * abortedBlockSize, min((i+1)*abortedBlockSize, m.count)})
	}
	return ranges
}

// readAbortedBlocks reads blocks from the file of the segment at base, and passes each to visit.
func (d *directory) readAbortedBlocks(base int64, ranges []abortedRange, visit func([]AbortedTxn)) error {
	if len(ranges) == 0 {
		return nil
	}
	f, err := d.disk.Open(d.path(segmentName(base, txnIndexSuffix)), 0)
	if err != nil {
		return err
	}
	defer f.Close()
	buffer := make([]byte, abortedBlockSize*abortedEntrySize)
	for _, r := range ranges {
		content := buffer[:(r.end-r.start)*abortedEntrySize]
		if err := readFull(f, content, int64(r.start)*abortedEntrySize); err != nil {
			return err
		}
		entries, err := DecodeTxnIndex(content, base)
		if err != nil {
			return err
		}
		var read abortedBlock
		for _, a := range entries {
			read.add(a)
		}
		if read != r.abortedBlock {
			return fmt.Errorf("%w: aborted transactions %d to %d have changed", errIndexDamaged, r.start, r.end-1)
		}
		visit(entries)
	}
	return nil
}
