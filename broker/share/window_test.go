package share

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/config"
	"odradek/broker/share/state"
)

var limits = config.ShareLimits{LockDuration: 10 * time.Second, DeliveriesMax: 3, InFlightMax: 30}

// model is a simple implementation of Window, with one entry per offset.
type model struct {
	state      map[int64]int8
	deliveries map[int64]int16
	holder     map[int64]string
	until      map[int64]time.Time
	end        int64
}

func (m *model) check(t *rapid.T, w *Window, stored []state.Batch) {
	start := w.Start()
	for offset := range m.end {
		done := m.state[offset] == acknowledged || m.state[offset] == archived
		if offset < start && !done {
			t.Fatalf("offset %d is before the start offset %d but not complete", offset, start)
		}
		if offset == start && done {
			t.Fatalf("the start offset %d is complete, want the window to have advanced", start)
		}
	}
	for _, s := range w.spans {
		for offset := s.first; offset <= s.last; offset++ {
			if s.state != m.state[offset] || s.deliveries != m.deliveries[offset] || s.member != m.holder[offset] {
				t.Fatalf("offset %d is %+v, want state %d, %d deliveries and member %q", offset, s, m.state[offset], m.deliveries[offset], m.holder[offset])
			}
		}
	}
	// A window loaded from the stored state must have all complete records, and no higher delivery
	// counts.
	reloaded := NewWindow(start, stored, limits)
	for _, s := range reloaded.spans {
		for offset := s.first; offset <= s.last; offset++ {
			done := m.state[offset] == acknowledged || m.state[offset] == archived
			if (s.state == acknowledged || s.state == archived) != done && offset < m.end && m.state[offset] != archived {
				t.Fatalf("offset %d has stored state %d, want %d", offset, s.state, m.state[offset])
			}
			if s.deliveries > m.deliveries[offset] {
				t.Fatalf("offset %d has stored delivery count %d, want at most %d", offset, s.deliveries, m.deliveries[offset])
			}
		}
	}
}

// TestWindowMatchesModel compares a Window with the model after random operations.
func TestWindowMatchesModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := NewWindow(0, nil, limits)
		m := &model{state: map[int64]int8{}, deliveries: map[int64]int16{}, holder: map[int64]string{}, until: map[int64]time.Time{}}
		now := time.UnixMilli(0)
		stored := map[int64]state.Batch{}
		remember := func(changes []state.Batch) {
			for _, c := range changes {
				for offset := c.First; offset <= c.Last; offset++ {
					stored[offset] = state.Batch{First: offset, Last: offset, State: c.State, DeliveryCount: c.DeliveryCount}
				}
			}
		}
		all := func() (batches []state.Batch) {
			for offset := int64(0); offset < w.end; offset++ {
				if b, ok := stored[offset]; ok && offset >= w.Start() {
					batches = append(batches, b)
				}
			}
			return batches
		}
		back := func(offset int64) {
			m.holder[offset] = ""
			m.state[offset] = available
			if m.deliveries[offset] >= limits.DeliveriesMax {
				m.state[offset] = archived
			}
		}
		member := func() string { return rapid.SampledFrom([]string{"a", "b"}).Draw(t, "member") }
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) { m.check(t, w, all()) },
			"acquire": func(t *rapid.T) {
				next, ok := w.Next()
				if !ok {
					if int(w.end-w.start) < limits.InFlightMax {
						t.Fatalf("Next is blocked with only %d records in flight", w.end-w.start)
					}
					t.Skip()
				}
				first := next + int64(rapid.IntRange(-3, 2).Draw(t, "batch begins"))
				last := max(first, next) + int64(rapid.IntRange(0, 8).Draw(t, "batch"))
				gap := int64(rapid.IntRange(0, 2).Draw(t, "gap"))
				batches := []Range{{first, last}, {last + 1 + gap, last + 3 + gap}}
				records, strict, who := rapid.IntRange(1, 12).Draw(t, "records"), rapid.Bool().Draw(t, "strict"), member()
				piece := rapid.IntRange(0, 6).Draw(t, "piece")
				withheld := int64(rapid.IntRange(0, 3).Draw(t, "withheld"))
				acquisitions := w.Acquire(who, Range{next, batches[1].Last + withheld}, batches, Portion{records, strict, piece}, now)
				archiveGap := func(from, to int64) { // archives the offsets that no member has acquired
					for offset := from; offset <= to; offset++ {
						if m.state[offset] == available {
							m.state[offset] = archived
						}
					}
				}
				archiveGap(next, first-1)
				total, ofFirst := 0, 0
				for _, g := range acquisitions {
					if second := batches[1].First; !strict && g.First < second && g.Last >= second && second-g.First >= int64(piece) {
						t.Fatalf("range %v continues into the batch at %d, want a new range after %d records", g.Range, second, piece)
					}
					for offset := g.First; offset <= g.Last; offset++ {
						if offset < m.end && m.state[offset] != available {
							t.Fatalf("offset %d was acquired in state %d, want only available records", offset, m.state[offset])
						}
						m.state[offset], m.holder[offset], m.until[offset] = acquired, who, now.Add(limits.LockDuration)
						m.deliveries[offset]++
						if g.Deliveries != m.deliveries[offset] {
							t.Fatalf("offset %d has delivery count %d, want %d", offset, g.Deliveries, m.deliveries[offset])
						}
						total++
						if offset <= last {
							ofFirst++
						}
					}
				}
				if total == 0 && first <= next || strict && total > records {
					t.Fatalf("acquired %d records with a limit of %d", total, records)
				}
				if ofFirst < records { // Acquire reached the second batch
					archiveGap(last+1, last+gap)
					archiveGap(batches[1].Last+1, batches[1].Last+withheld)
				}
				m.end = max(m.end, w.end)
			},
			"acknowledge": func(t *rapid.T) {
				if m.end == 0 {
					t.Skip()
				}
				who := member()
				first := rapid.Int64Range(max(0, w.start-2), m.end).Draw(t, "first")
				last := first + rapid.Int64Range(0, 4).Draw(t, "last")
				types := []int8{rapid.Int8Range(0, 4).Draw(t, "type")}
				if rapid.Bool().Draw(t, "one each") {
					for int64(len(types)) < last-first+1 {
						types = append(types, rapid.Int8Range(0, 4).Draw(t, "type"))
					}
				}
				changes, err := w.Acknowledge(who, []Ack{{Range{first, last}, types}}, now)
				valid := last < m.end
				start := w.start
				for offset := first; offset <= last; offset++ {
					if offset >= start && (m.state[offset] != acquired || m.holder[offset] != who) && err == nil && !(m.state[offset] == acquired) {
						valid = false
					}
				}
				if err == nil && !valid {
					t.Fatal("Acknowledge accepted records that the member had not acquired")
				}
				if err != nil {
					if err != kerr.InvalidRecordState && (err != kerr.InvalidRequest || last < m.end) {
						t.Fatal(err)
					}
					return
				}
				remember(changes)
				for offset := first; offset <= last; offset++ {
					if m.state[offset] != acquired {
						continue
					}
					kind := types[0]
					if len(types) > 1 {
						kind = types[offset-first]
					}
					switch kind {
					case AckRenew:
						m.until[offset] = now.Add(limits.LockDuration)
					case AckAccept:
						m.state[offset], m.holder[offset] = acknowledged, ""
					case AckGap, AckReject:
						m.state[offset], m.holder[offset] = archived, ""
					default:
						back(offset)
					}
				}
			},
			"wait": func(t *rapid.T) {
				now = now.Add(time.Duration(rapid.IntRange(1, 8).Draw(t, "seconds")) * time.Second)
				remember(w.Expire(now))
				for offset := range m.end {
					if m.state[offset] == acquired && !m.until[offset].After(now) {
						back(offset)
					}
				}
				if next := w.Expires(); !next.IsZero() && !next.After(now) {
					t.Fatal("an expired acquisition lock remains after Expire")
				}
			},
			"trim": func(t *rapid.T) {
				logStart := rapid.Int64Range(0, m.end+2).Draw(t, "log start")
				w.TrimTo(logStart)
				for offset := range logStart {
					m.state[offset], m.holder[offset] = archived, ""
				}
				m.end = max(m.end, logStart)
			},
			"leave": func(t *rapid.T) {
				who := member()
				remember(w.Release(who))
				for offset := range m.end {
					if m.state[offset] == acquired && m.holder[offset] == who {
						back(offset)
					}
				}
			},
			"is not sent": func(t *rapid.T) {
				who := member()
				first := rapid.Int64Range(0, m.end+1).Draw(t, "first")
				last := first + rapid.Int64Range(0, 6).Draw(t, "last")
				remember(w.TakeBack(who, Range{first, last}))
				for offset := first; offset <= last; offset++ {
					if m.state[offset] == acquired && m.holder[offset] == who {
						m.state[offset], m.holder[offset] = available, ""
						m.deliveries[offset]-- // the delivery does not count
					}
				}
			},
		})
	})
}

func TestWindowFromStoredState(t *testing.T) {
	w := NewWindow(10, []state.Batch{{First: 10, Last: 12, State: acknowledged, DeliveryCount: 1}, {First: 15, Last: 16, State: acquired, DeliveryCount: 2}}, limits)
	if w.Start() != 13 {
		t.Fatalf("Start() = %d, want 13", w.Start())
	}
	acquisitions := w.Acquire("a", Range{13, 20}, []Range{{13, 20}}, Portion{Records: 100, Piece: 100}, time.UnixMilli(0))
	want := []Acquired{{Range{13, 14}, 1}, {Range{15, 16}, 3}, {Range{17, 20}, 1}}
	if !slices.Equal(acquisitions, want) {
		t.Errorf("acquired %v, want %v", acquisitions, want)
	}
	w.TrimTo(18)
	if _, err := w.Acknowledge("a", []Ack{{Range{13, 20}, []int8{AckAccept}}}, time.UnixMilli(0)); err != nil || w.Start() != 21 {
		t.Errorf("after Acknowledge: Start() = %d with error %v, want 21", w.Start(), err)
	}
}

// TestWindowSkipsCompactedRecords checks that released records that compaction has removed are
// archived when a fetch reads past them. They must block neither the start offset nor later reads.
func TestWindowSkipsCompactedRecords(t *testing.T) {
	now := time.UnixMilli(0)
	w := NewWindow(0, nil, limits)
	w.Acquire("a", Range{0, 19}, []Range{{0, 9}, {10, 19}}, Portion{Records: 100, Piece: 100}, now)
	w.TakeBack("a", Range{0, 19})
	if acquisitions := w.Acquire("a", Range{0, 19}, []Range{{10, 19}}, Portion{Records: 100, Piece: 100}, now); len(acquisitions) != 1 || acquisitions[0] != (Acquired{Range{10, 19}, 1}) {
		t.Errorf("acquired %v, want the first delivery of offsets 10 to 19", acquisitions)
	}
	if next, _ := w.Next(); next != 20 || w.Start() != 10 {
		t.Errorf("Start() = %d and Next() = %d, want 10 and 20", w.Start(), next)
	}
	if _, err := w.Acknowledge("a", []Ack{{Range{10, 19}, []int8{AckAccept}}}, now); err != nil || w.Start() != 20 {
		t.Errorf("after Acknowledge: Start() = %d with error %v, want 20", w.Start(), err)
	}
}

// TestUnsentRecordsDoNotCountAsDelivered checks that a record stays available even if more
// connections close before it is sent than the delivery limit allows.
func TestUnsentRecordsDoNotCountAsDelivered(t *testing.T) {
	w := NewWindow(0, nil, limits)
	for range limits.DeliveriesMax + 2 {
		if acquisitions := w.Acquire("a", Range{0, 0}, []Range{{0, 0}}, Portion{Records: 1, Strict: true}, time.UnixMilli(0)); len(acquisitions) != 1 || acquisitions[0].Deliveries != 1 {
			t.Fatalf("acquired %v, want one range with delivery count 1", acquisitions)
		}
		if changes := w.TakeBack("a", Range{0, 5}); len(changes) != 1 || changes[0].DeliveryCount != 0 || changes[0].State != available {
			t.Fatalf("TakeBack returned %v, want one available batch with delivery count 0", changes)
		}
	}
}

// TestAcquireSplitsRangesAtBatchBoundaries checks that acquired ranges consist of complete batches
// and have about the requested size.
func TestAcquireSplitsRangesAtBatchBoundaries(t *testing.T) {
	batches := []Range{{0, 4}, {5, 9}, {10, 14}}
	for _, test := range []struct {
		portion Portion
		want    []int64 // the first offset of each range
	}{
		{Portion{Records: 100, Piece: 15}, []int64{0}},
		{Portion{Records: 100, Piece: 11}, []int64{0}},
		{Portion{Records: 100, Piece: 10}, []int64{0, 10}},
		{Portion{Records: 100, Piece: 6}, []int64{0, 10}},
		{Portion{Records: 100, Piece: 5}, []int64{0, 5, 10}},
		{Portion{Records: 100}, []int64{0, 5, 10}},
		{Portion{Records: 100, Piece: 5, Strict: true}, []int64{0}},
	} {
		w := NewWindow(0, nil, config.ShareLimits{LockDuration: time.Second, DeliveriesMax: 5, InFlightMax: 100})
		var got []int64
		for _, g := range w.Acquire("a", Range{0, 14}, batches, test.portion, time.UnixMilli(0)) {
			got = append(got, g.First)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%+v: ranges start at %v, want %v", test.portion, got, test.want)
		}
	}
}

func TestRetentionKeepsRecordsThatNeedDeadLetters(t *testing.T) {
	stored := []state.Batch{{First: 1, Last: 1, State: archiving, DeliveryCount: 1}}
	w := NewWindow(0, stored, config.ShareLimits{DeliveriesMax: 5, InFlightMax: 10, DeadLetters: true})
	w.TrimTo(20)
	if _, ok := w.Next(); ok || w.Start() != 1 {
		t.Errorf("got the window %v, want a full one that starts at 1", w)
	}
	w.archive(w.pendingLetters())
	if next, ok := w.Next(); !ok || next != 20 || w.Start() != 20 {
		t.Errorf("got the window %v after the letter, want an empty one at 20", w)
	}
}
