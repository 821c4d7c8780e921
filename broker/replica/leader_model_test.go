package replica

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/metadata"
)

const modelLagMax = 10 * time.Second

// leaderMachine applies the same events to node 1's leaderState and to the reference model.
type leaderMachine struct {
	state     *leaderState
	model     *isrModel
	reg       metadata.Partition
	now       time.Time
	end, mark int64
	fenced    map[int32]bool
	// endAt has the leader's end offset after each event, for the definition of lag.
	endAt []modelFetch
	// reached has the highest offset that each follower has fetched at, and graceAt the last time at
	// which it counted as caught up without fetching.
	reached map[int32]int64
	graceAt map[int32]time.Time
}

func (m *leaderMachine) eligible(id int32, _ int64) bool { return !m.fenced[id] }

func (m *leaderMachine) anyFollower(t *rapid.T) *progress {
	return m.state.followers[rapid.IntRange(0, len(m.state.followers)-1).Draw(t, "follower")]
}

// changeMetadata makes the controller change the replicas, and remove members from the ISR.
func (m *leaderMachine) changeMetadata(t *rapid.T) *metadata.Partition {
	m.reg.PartitionEpoch++
	m.reg.Replicas = rapid.SampledFrom([][]int32{{1, 2, 3}, {1, 2, 3}, {3, 1, 2, 4}, {1, 2}}).Draw(t, "replicas")
	removed := rapid.Int32Range(2, 6).Draw(t, "removed")
	m.reg.ISR = slices.DeleteFunc(slices.Clone(m.reg.ISR), func(id int32) bool { return id == removed || !slices.Contains(m.reg.Replicas, id) })
	reg := m.reg
	return &reg
}

func (m *leaderMachine) elect(t *rapid.T) {
	m.reg.LeaderEpoch++
	reg := m.changeMetadata(t)
	if m.state == nil || rapid.Bool().Draw(t, "after another leader") {
		m.state, m.model = nil, nil
	}
	m.state = newLeaderState(1, reg, m.end, rapid.IntRange(1, 3).Draw(t, "minISR"), m.state, m.now)
	m.model = newISRModel(reg, m.end, m.model, m.now)
	for _, id := range reg.ISR {
		m.graceAt[id] = m.now
	}
}

func (m *leaderMachine) fetch(t *rapid.T) {
	f := m.anyFollower(t)
	offset := max(m.end-rapid.Int64Range(0, 6).Draw(t, "behind"), 0)
	f.fetched(offset, 0, m.end, 1, m.now)
	m.model.fetched(f.id, offset, m.end, m.now)
	m.reached[f.id] = max(m.reached[f.id], offset)
}

func (m *leaderMachine) fetchParked(t *rapid.T) {
	if f := m.anyFollower(t); f.logEndOffset == m.end && slices.Contains(m.reg.ISR, f.id) {
		f.fetchedIdle(m.now)
		m.model.fetchedIdle(f.id, m.now)
	}
}

func (m *leaderMachine) expand(t *rapid.T) {
	f := m.anyFollower(t)
	want := m.state.isr.pending == nil && !m.fenced[f.id] && m.model.mayJoin(f.id, m.mark)
	change := m.state.proposeExpand(f, m.mark, m.eligible)
	if (change != nil) != want || want && !slices.Equal(change.isr, append(slices.Clone(m.reg.ISR), f.id)) {
		t.Fatalf("proposed %+v for follower %+v and ISR %v, want it to join: %t", change, *f, m.reg.ISR, want)
	}
}

func (m *leaderMachine) shrink(t *rapid.T) {
	blocked := m.state.isr.pending != nil
	want := slices.DeleteFunc(slices.Clone(m.reg.ISR), func(id int32) bool { return !blocked && m.model.mustLeave(id, m.end, m.now, modelLagMax) })
	got := m.reg.ISR
	if change := m.state.proposeShrink(m.end, m.now, modelLagMax); change != nil {
		got = change.isr
	}
	if !slices.Equal(got, want) {
		t.Fatalf("ISR %v becomes %v, want %v", m.reg.ISR, got, want)
	}
	// Whatever the model says, a member has what the leader had the maximum lag ago.
	since := m.now.Add(-modelLagMax)
	i := slices.IndexFunc(m.endAt, func(e modelFetch) bool { return !e.at.Before(since) })
	for _, id := range got {
		if needed := m.endAt[max(i-1, 0)].leaderEnd; id != 1 && !blocked && m.graceAt[id].Before(since) && m.reached[id] < needed {
			t.Fatalf("follower %d stays in the ISR at offset %d, want it removed for lacking offset %d", id, m.reached[id], needed-1)
		}
	}
}

func (m *leaderMachine) respond(t *rapid.T) {
	change := m.state.isr.pending
	switch {
	case change == nil:
	case rapid.IntRange(0, 3).Draw(t, "rejected") == 3:
		m.state.rejected(change)
	default:
		m.reg.ISR, m.reg.PartitionEpoch = change.isr, m.reg.PartitionEpoch+1
		m.state.accepted(change, change.isr, m.reg.PartitionEpoch)
		m.model.commit(change.isr)
	}
}

func (m *leaderMachine) check(t *rapid.T) {
	m.endAt = append(m.endAt, modelFetch{at: m.now, leaderEnd: m.end})
	if err := m.model.compare(m.state); err != nil {
		t.Fatal(err)
	}
	want := m.state.committable(m.end, func(f *progress) bool {
		return !m.fenced[f.id] && m.now.Sub(m.model.follower(f.id).caughtUpAt()) <= modelLagMax
	})
	got, commits := m.state.highWatermark(m.end, m.now, modelLagMax, m.eligible)
	if !commits {
		got = -1
	}
	if got != want {
		t.Fatalf("high watermark = %d, want %d", got, want)
	}
	m.mark = max(m.mark, got)
	for _, f := range m.state.followers {
		if m.state.isr.inMaximal(f.id) && m.reached[f.id] < m.mark {
			t.Fatalf("follower %d may be elected with offset %d, want at least the high watermark %d", f.id, m.reached[f.id], m.mark)
		}
	}
}

func TestLeaderStateMatchesModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &leaderMachine{
			reg: metadata.Partition{ISR: []int32{1, 2, 3}, Leader: 1}, now: time.Unix(1000, 0),
			fenced: map[int32]bool{}, reached: map[int32]int64{}, graceAt: map[int32]time.Time{},
		}
		m.elect(t)
		// Metadata changes are rare, so that followers have time to fall behind and to catch up.
		events := []func(*rapid.T){
			m.fetch, m.fetch, m.fetch, m.fetchParked, m.expand, m.shrink, m.respond,
			func(t *rapid.T) { m.end += rapid.Int64Range(1, 5).Draw(t, "appended") },
			func(t *rapid.T) {
				m.now = m.now.Add(time.Duration(rapid.IntRange(1, 6).Draw(t, "seconds")) * time.Second)
			},
		}
		t.Repeat(map[string]func(*rapid.T){
			"elect": m.elect,
			"adopt": func(t *rapid.T) {
				reg := m.changeMetadata(t)
				m.state.adopt(reg)
				m.model.adopt(reg)
			},
			"fence": func(t *rapid.T) { m.fenced[m.anyFollower(t).id] = rapid.Bool().Draw(t, "fenced") },
			"replicate": func(t *rapid.T) {
				for range 40 {
					events[rapid.IntRange(0, len(events)-1).Draw(t, "event")](t)
					m.check(t)
				}
			},
			"": m.check,
		})
	})
}
