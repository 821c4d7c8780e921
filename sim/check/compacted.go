package check

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"odradek/chaos/oracle"
	"odradek/linearizability/history"
)

// scanCompaction finds a compacted log that exceeds its topic's dirty ratio. It infers the dirty part
// from the keys: that part starts at the first segment that repeats a key of an earlier segment.
func (s *storageScan) scanCompaction(node string, p history.Partition, segments []namedFile) {
	policy, ok := s.configured(p.Topic).Cleans(p.Topic)
	if !ok || s.unstable[p] {
		return
	}
	s.scanEmptyBatches(node, p, segments)
	// Retention deletes clean segments, which raises the dirty ratio of the rest.
	if _, shrinks := s.configured(p.Topic).Retains(p.Topic); shrinks || s.Plan.TrimsLocally(p.Topic) {
		return
	}
	owner := map[string]string{} // for each key, the segment that has it
	size, dirty, first, cleanable := 0, 0, "", s.cleanableEnd(p, segments)
	for i, segment := range segments[:len(segments)-1] {
		// A segment becomes eligible for compaction only when it is rolled, which is when the first
		// batch of the next segment is written.
		_, closer, _, _ := splitBatch(segments[i+1].content)
		if newest := newestRecord(segment.content); newest < 0 || max(newest+policy.Lag, newestRecord(closer)) > s.horizon {
			break
		}
		if baseOffset(segments[i+1]) > cleanable {
			s.View.Ledger.Excuse("not-compacted", oracle.NotYetTiered, p.String())
			break
		}
		if s.keepsCommits(p) && newestRecord(segment.content) >= newestRecord(segments[len(segments)-2].content) {
			s.View.Ledger.Excuse("not-compacted", oracle.KeptForUndo, p.String())
			break
		}
		s.View.Ledger.Examined("not-compacted")
		in, err := readContents(segment.content)
		if err != nil {
			return // The comparison of the replicas reports damage that is not repaired.
		}
		for _, key := range in.order {
			if before := owner[key]; before != "" && first == "" {
				first = fmt.Sprintf("%s has key %q, which %s has too", segment.name, key, before)
			}
			owner[key] = segment.name
		}
		size += len(segment.content)
		if first != "" {
			dirty += len(segment.content)
		}
	}
	if 1000*dirty > policy.Dirty*size {
		s.add(oracle.Item{Check: "not-compacted", Partition: p, Subject: node, Progress: int64(size), Wait: policy.Backoff, Backlog: true},
			"%s has not compacted %s: %s; %d of %d bytes are dirty, and min.cleanable.dirty.ratio is %d/1000", node, p, first, dirty, size, policy.Dirty)
	}
}

// keepsCommits reports whether undo may need the newest closed segment of a partition.
func (s *storageScan) keepsCommits(p history.Partition) bool {
	size, err := strconv.Atoi(s.Plan.Cluster.Config["offsets.topic.segment.bytes"])
	return p.Topic == "__consumer_offsets" && (err != nil || size >= 100<<20)
}

// cleanableEnd returns the offset before which a log may be compacted. A tiered partition compacts only
// records that are uploaded, along with their transactions' markers.
func (s *storageScan) cleanableEnd(p history.Partition, segments []namedFile) int64 {
	if !s.Plan.Tiers(p.Topic) {
		return math.MaxInt64
	}
	var end int64
	if t := s.tierOf(p); t != nil {
		end = t.current().End
	}
	uploaded := slices.Clone(segments)
	for i := range uploaded {
		uploaded[i].content, _ = splitAt(uploaded[i].content, end)
	}
	open := openTransactions(uploaded)
	for _, producer := range slices.Sorted(maps.Keys(open)) {
		end = min(end, int64(binary.BigEndian.Uint64(open[producer])))
	}
	return end
}

// emptyEpochsMax is the number of a producer's epochs of which a log may have empty batches. A round of
// compaction keeps only those of the current epoch. An interrupted round, and a follower that has copied
// a log between rounds, combine the results of several.
const emptyEpochsMax = 3

// scanEmptyBatches finds batches without records that accumulate. Compaction also keeps the last batch
// of a segment and the first of a leader epoch, so those do not count.
func (s *storageScan) scanEmptyBatches(node string, p history.Partition, segments []namedFile) {
	epochs, leaderEpoch := map[int64][]uint16{}, ""
	for _, segment := range segments {
		rest := len(segment.content)
		for _, batch := range batches(segment.content) {
			previous := leaderEpoch
			leaderEpoch, rest = string(batch[epochAt:magicAt]), rest-len(batch)
			producer := int64(binary.BigEndian.Uint64(batch[producerAt:]))
			if producer >= 0 && rest > 0 && leaderEpoch == previous && binary.BigEndian.Uint32(batch[countAt:]) == 0 {
				s.View.Ledger.Examined("empty-batches-kept")
				epochs[producer] = append(epochs[producer], binary.BigEndian.Uint16(batch[producerEpochAt:]))
			}
		}
	}
	for _, producer := range slices.Sorted(maps.Keys(epochs)) {
		if kept := slices.Compact(epochs[producer]); len(kept) > emptyEpochsMax {
			s.add(oracle.Item{Check: "empty-batches-kept", Partition: p, Subject: node}, "%s keeps empty batches of %d epochs of producer %d in %s", node, len(kept), producer, p)
		}
	}
}
