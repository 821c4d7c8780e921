package model

import (
	"cmp"
	"math"
	"slices"

	"odradek/linearizability/history"
)

// never is the return time of an operation without a completion.
const never = math.MaxInt64

// op is an append or a read, positioned in a partition's log.
type op struct {
	offset int64 // an append's offset, or the log end at which a read takes effect
	read   bool
	call   int64 // nanoseconds
	ret    int64 // or never
	send   int   // of an append: index into Sends
	step   int   // of a read: index into Reads

	from  int64  // append: the log end before it; below offset if there is a gap
	token uint64 // append: the value's token
	shift uint64 // append: base^(offset+1-from)
	want  uint64 // read: the expected hash at offset
	clash bool   // append: a reader saw another record at its offset
	maybe bool   // an append that may not have happened, at an unknown offset
}

// partitionLog is the log of one partition as reconstructed from the history, together with the
// appends and reads to check against it.
type partitionLog struct {
	// start is the highest log start offset that any client saw. An idempotent record below it may
	// legitimately appear again at a later offset.
	start int64
	name  history.Partition
	// agreed holds the token of the record at each known offset. It comes from the first read of
	// the offset or, if the offset was never read, from an acknowledgement.
	agreed         map[int64]uint64
	offsetsByValue map[history.ValueID][]int64
	frontier       int64   // the furthest position of any read
	known          []int64 // keys of agreed, ascending
	// chain[i] is the hash of the log that consists of the offsets known[:i].
	chain   []uint64
	appends []op  // sorted by offset after link
	reads   []op  // sorted by offset after link
	maybes  []int // sends with an unknown outcome that no reader saw
	// loose is set if offsets beyond the frontier may hold records that can't be identified, such
	// as duplicates from retries, transaction markers, or records for another topic with the same name.
	loose bool
	// unexplained counts the offsets beyond the frontier that precede a known append but have no
	// known record.
	unexplained int
}

// build constructs the log of one partition from the history.
func build(t *history.Table, p history.Promises, name history.Partition, start int64, ops *partitionOps, seen []bool) *partitionLog {
	l := &partitionLog{name: name, start: start, agreed: map[int64]uint64{}, offsetsByValue: map[history.ValueID][]int64{}}
	l.loose = slices.Contains(t.DeletedTopics, name.Topic) || slices.Contains(p.Renewed, name.Topic)
	for _, r := range ops.reads {
		l.addRead(t, &t.Reads[r])
	}
	for _, i := range ops.sends {
		l.addSend(t, p, i, seen)
	}
	for _, a := range l.appends {
		if _, ok := l.agreed[a.offset]; !ok {
			l.agreed[a.offset] = a.token
		}
	}
	l.index()
	l.addReads(t, ops.reads)
	l.link()
	return l
}

// addRead adds the records that a poll returned to agreed. If polls disagree about an offset, the
// first one wins, and the others fail the later comparison with the log's hash.
func (l *partitionLog) addRead(t *history.Table, step *history.ReadStep) {
	for k, v := range step.Values {
		offset := step.Offset + int64(k)
		if _, ok := l.agreed[offset]; !ok {
			l.agreed[offset] = token(t.Value(v))
			l.offsetsByValue[v] = append(l.offsetsByValue[v], offset)
		}
	}
	l.frontier = max(l.frontier, step.After)
}

// firstUnexplained returns the index of the first append beyond the frontier that follows a gap,
// that is, offsets without a known record. It returns -1 if there is none.
func (l *partitionLog) firstUnexplained() int {
	return slices.IndexFunc(l.appends, func(a op) bool { return a.offset > l.frontier && a.from < a.offset })
}

// addSend adds the append operations for the send with index i: one at its acknowledged offset, and
// one at each other offset where a reader saw its record.
func (l *partitionLog) addSend(t *history.Table, p history.Promises, i int, seenAnywhere []bool) {
	s := &t.Sends[i]
	l.loose = l.loose || s.Txn >= 0
	if s.Outcome == history.Fail {
		return
	}
	seen := l.offsetsByValue[s.Value]
	acked := s.Acknowledged() && s.Offset >= 0
	if acked && !slices.Contains(seen, s.Offset) && p.MayLose(s.Asked.Topic, s.Acks) {
		// No reader saw the record at its acknowledged offset, and the promises allow its loss.
		// Ignore the acknowledgement.
		acked = false
		l.loose = l.loose || s.Offset >= l.frontier
	}
	if acked {
		l.append(t, i, s.Offset, s.Done)
	}
	for n, offset := range seen {
		switch {
		case acked && offset == s.Offset:
		case s.Idempotent && (acked || n > 0) && min(offset, seen[0]) >= l.start:
			// An idempotent record must not appear twice. Add no append for the second copy, so
			// that checkOrphans reports it.
		case s.Acknowledged() && s.Offset < 0 && n == 0:
			l.append(t, i, offset, s.Done)
		default:
			l.append(t, i, offset, never)
		}
	}
	if !s.Idempotent {
		l.loose = true
	}
	if !acked && !seenAnywhere[s.Value] {
		l.maybes = append(l.maybes, i)
	}
}

func (l *partitionLog) append(t *history.Table, i int, offset, ret int64) {
	s := &t.Sends[i]
	l.appends = append(l.appends, op{offset: offset, call: s.Invoked, ret: ret, send: i, token: token(t.Value(s.Value))})
}

// index sorts the known offsets and computes their chained hashes.
func (l *partitionLog) index() {
	l.known = make([]int64, 0, len(l.agreed))
	for offset := range l.agreed {
		l.known = append(l.known, offset)
	}
	slices.Sort(l.known)
	l.chain = make([]uint64, 1, len(l.known)+1)
	end := int64(0)
	for i, offset := range l.known {
		l.chain = append(l.chain, add(mul(l.chain[i], power(offset+1-end)), l.agreed[offset]))
		end = offset + 1
	}
}

// before returns the end of the known log below an offset, and its hash.
func (l *partitionLog) before(offset int64) (end int64, chain uint64) {
	i, _ := slices.BinarySearch(l.known, offset)
	if i == 0 {
		return 0, 0
	}
	return l.known[i-1] + 1, l.chain[i]
}

// addReads adds a read operation for each poll that reached further into the log than all polls
// that returned before it, or whose records differ from the log's.
func (l *partitionLog) addReads(t *history.Table, reads []int) {
	ordered := slices.Clone(reads)
	slices.SortStableFunc(ordered, func(a, b int) int { return cmp.Compare(t.Reads[a].Done, t.Reads[b].Done) })
	reached := int64(0)
	for _, r := range ordered {
		step := &t.Reads[r]
		if step.Assign || len(step.Values) == 0 {
			continue
		}
		end, chain := l.before(step.Offset)
		want := mul(chain, power(step.Offset-end))
		for _, v := range step.Values {
			want = add(mul(want, base), token(t.Value(v)))
		}
		o := op{offset: step.Offset + int64(len(step.Values)), read: true, ret: step.Done, step: r, want: want}
		// Skip a read that an earlier, longer read already covers, provided that its records match
		// the log.
		if _, chain := l.before(o.offset); o.offset <= reached && chain == want {
			continue
		}
		reached = max(reached, o.offset)
		l.reads = append(l.reads, o)
	}
}

// link sorts the operations by offset and fills in the fields that depend on their neighbours: the
// log end before each append, the earliest time at which each read can take effect, and the latest
// time at which each append without a completion can take effect.
func (l *partitionLog) link() {
	slices.SortStableFunc(l.appends, func(a, b op) int { return cmp.Compare(a.offset, b.offset) })
	slices.SortStableFunc(l.reads, func(a, b op) int { return cmp.Compare(a.offset, b.offset) })
	for i := range l.appends {
		a := &l.appends[i]
		a.from, _ = l.before(a.offset)
		a.shift = power(a.offset + 1 - a.from)
		a.clash = a.token != l.agreed[a.offset]
		if a.offset > l.frontier {
			l.unexplained += int(min(a.offset-max(a.from, l.frontier), math.MaxInt32))
		}
	}
	next := 0
	for i := range l.reads {
		r := &l.reads[i]
		for next < len(l.appends) && l.appends[next].offset < r.offset {
			next++
		}
		r.call = r.ret
		for _, k := range []int{next - 1, next} {
			if k >= 0 && k < len(l.appends) {
				r.call = min(r.call, l.appends[k].call)
			}
		}
	}
	l.closeOpen()
}

// closeOpen sets the return time of each append that has no completion. Offsets define the order of
// operations, so the append must have taken effect before any operation at a later offset returned.
func (l *partitionLog) closeOpen() {
	read, earliest := len(l.reads), int64(never)
	for i := len(l.appends) - 1; i >= 0; i-- {
		a := &l.appends[i]
		for read > 0 && l.reads[read-1].offset > a.offset {
			read--
			earliest = min(earliest, l.reads[read].ret)
		}
		if a.ret == never {
			a.ret = max(earliest, a.call)
		}
		earliest = min(earliest, a.ret)
	}
}
