package workload

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/internal/pause"
	"odradek/linearizability/history"
)

const (
	// memberSettles is how long before its time is up a member no longer comes and goes, nor is cut off, nor takes its time while there is more to read.
	memberSettles = 12 * time.Second
	// settledPause is what a member that has settled takes, at most, when it has read all that there is: records come together meanwhile.
	settledPause  = 100 * time.Millisecond
	leaveTimeout  = 2 * time.Second
	commitTimeout = 5 * time.Second
	groupMaxWait  = 500 * time.Millisecond
)

// Member is a member of a group until ctx ends: it reads the partitions that it is assigned, commits what it has read,
// leaves, and comes back as a new client. seed decides when.
func Member(ctx context.Context, p *Process, plan chaos.Group, seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 2))
	until := p.until(ctx)
	return lives(ctx, p, random, plan.Stay, plan.Away, func(ctx context.Context, each *Process, l *line) error {
		m := &member{Process: each, instance: p.Name, plan: plan, random: random, line: l, until: until, owned: map[place]int64{}, due: map[place]kgo.EpochOffset{}}
		if plan.Protocol == chaos.StreamsProtocol {
			return (&thread{member: m}).live(ctx)
		}
		return m.live(ctx)
	})
}

// member is one life of a member.
type member struct {
	*Process
	instance string // who it is over all its lives
	plan     chaos.Group
	random   *rand.Rand
	line     *line
	until    time.Time // of the last life
	client   *kgo.Client
	seat     seat
	spoiled  bool // its positions can't be trusted, which ends the life

	mu    sync.Mutex
	owned map[place]int64 // and the operation that says so
	// owner is the member id under which it got the oldest of these.
	owner string
	// due is how far the member is in what it owns, where that is not known to be committed.
	due map[place]kgo.EpochOffset
}

// seat is a member's place in its group.
type seat interface {
	// memberID is the member's id by now.
	memberID() string
	// generation is the member's, as it is to name it.
	generation() int32
	// send commits, in a generation. The error is the coordinator's answer if that is the same for each partition.
	send(ctx context.Context, offsets map[string]map[int32]kgo.EpochOffset, generation int32) error
}

// librarySeat is the place that the library keeps.
type librarySeat struct{ client *kgo.Client }

func (s librarySeat) memberID() string {
	id, _ := s.client.GroupMetadata()
	return id
}

func (s librarySeat) generation() int32 {
	_, generation := s.client.GroupMetadata()
	return max(generation, 0)
}

func (s librarySeat) send(ctx context.Context, offsets map[string]map[int32]kgo.EpochOffset, generation int32) error {
	outcome := errors.New("no answer")
	s.client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		outcome = commitOutcome(req, resp, err, generation)
	})
	return outcome
}

// balancers are a group's by the plan's names.
var balancers = map[string]kgo.GroupBalancer{
	"range": kgo.RangeBalancer(), "cooperative-sticky": kgo.CooperativeStickyBalancer(), "uniform": kgo.StickyBalancer(),
}

// kind is what sort of member it is.
func (m *member) kind() []kgo.Opt {
	opts := []kgo.Opt{kgo.Balancers(balancers[m.plan.Balancer])}
	if m.plan.Protocol == chaos.ConsumerProtocol {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	if m.plan.Static {
		opts = append(opts, kgo.InstanceID(m.instance))
	}
	return opts
}

func (m *member) live(ctx context.Context) (err error) {
	session := m.plan.Session.D()
	m.client, err = m.Process.client(append(m.kind(),
		kgo.ConsumerGroup(m.plan.Name), kgo.ConsumeTopics(m.plan.Topics...),
		kgo.SessionTimeout(session), kgo.HeartbeatInterval(session/3), kgo.RebalanceTimeout(cmp.Or(m.plan.Rebalance.D(), session)),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxWait(groupMaxWait),
		kgo.OnPartitionsAssigned(func(_ context.Context, client *kgo.Client, given map[string][]int32) {
			seat := librarySeat{client}
			m.given(seat.memberID(), seat.generation(), given)
		}),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, taken map[string][]int32) { m.taken(taken) }),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, taken map[string][]int32) { m.taken(taken) }),
	)...)
	if err != nil {
		return err
	}
	m.seat = librarySeat{m.client}
	for ctx.Err() == nil && !m.spoiled {
		m.poll(ctx)
	}
	if m.plan.Static && !m.spoiled && time.Until(m.until) > memberSettles && m.random.Float64() < m.plan.Vanish {
		m.random = rand.New(rand.NewPCG(m.random.Uint64(), 4)) // its own from here on
		go m.linger()
		return nil
	}
	m.leave()
	return nil
}

// linger lets a static member's life go on beside its next, which has its name: what it commits from then on has to be refused.
func (m *member) linger() {
	ctx, cancel := context.WithTimeout(context.Background(), m.plan.Session.D())
	defer cancel()
	for ctx.Err() == nil && !m.spoiled {
		m.poll(ctx)
	}
	m.line.cut()
	m.client.Close()
}

// leave ends the life: with a word to the coordinator, or, for a share of lives, without any, as a process that dies.
func (m *member) leave() {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	if m.random.Float64() < m.plan.Vanish {
		m.line.cut()
		cancel()
	}
	if m.plan.Quit {
		m.quit()
	} else {
		_ = m.client.LeaveGroupContext(ctx) // whether it was heard makes no difference to anybody
	}
	m.client.Close()
}

// quit tells the coordinator until it has heard: before the end of a long session nobody else takes the partitions of a member that is silent.
func (m *member) quit() {
	ctx, cancel := context.WithTimeout(context.Background(), m.plan.Session.D())
	defer cancel()
	leaving := kmsg.NewLeaveGroupRequestMember()
	leaving.MemberID, _ = m.client.GroupMetadata()
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.Members = m.plan.Name, []kmsg.LeaveGroupRequestMember{leaving}
	for err := m.client.LeaveGroupContext(ctx); err != nil && leaving.MemberID != "" && pause.For(ctx, retryBackoffMin); {
		var resp *kmsg.LeaveGroupResponse
		if resp, err = req.RequestWith(ctx, m.client); err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
	}
}

// places lists partitions in one order.
func places(partitions map[string][]int32) (all []place) {
	for _, topic := range slices.Sorted(maps.Keys(partitions)) {
		for _, partition := range slices.Sorted(slices.Values(partitions[topic])) {
			all = append(all, place{topic, partition})
		}
	}
	return all
}

// given is told of partitions that the member has now. Where it starts in them is for the library to find out.
func (m *member) given(memberID string, generation int32, partitions map[string][]int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.owned) == 0 {
		m.owner = memberID
	}
	for _, at := range places(partitions) {
		m.owned[at] = m.invoke(history.Event{Op: history.Own, Group: m.plan.Name, Generation: generation, Topic: at.topic, Partition: at.partition})
	}
	m.reassigned()
}

// taken is told of partitions that the member has no more.
func (m *member) taken(partitions map[string][]int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, at := range places(partitions) {
		if id, ok := m.owned[at]; ok {
			m.end(id, history.Own, history.OK, history.Event{})
			delete(m.owned, at)
		}
		delete(m.due, at)
	}
	m.reassigned()
}

// reassigned writes down what the member has: from here on, its positions are unknown.
func (m *member) reassigned() {
	event := history.Event{Op: history.Assign, Positions: []history.Position{}}
	for _, at := range slices.SortedFunc(maps.Keys(m.owned), place.compare) {
		event.Positions = append(event.Positions, history.Position{Topic: at.topic, Partition: at.partition, Offset: history.PositionLatest})
	}
	m.end(m.invoke(event), history.Assign, history.OK, history.Event{})
}

// poll is one poll, and a commit of what it returned and of what no commit is known to have kept. No partition is taken away in between.
func (m *member) poll(ctx context.Context) {
	id := m.invoke(history.Event{Op: history.Poll})
	limited, cancel := context.WithTimeout(ctx, pollTimeout)
	fetches := m.client.PollRecords(limited, pollRecordsMax)
	cancel()
	defer m.client.AllowRebalance()
	runs, more := []history.Run{}, false
	m.mu.Lock()
	fetches.EachPartition(func(fetched kgo.FetchTopicPartition) {
		runs = appendRuns(runs, fetched)
		if n := len(fetched.Records); n > 0 {
			last := fetched.Records[n-1]
			more = more || fetched.HighWatermark > last.Offset+1
			m.due[place{fetched.Topic, fetched.Partition}] = kgo.EpochOffset{Epoch: last.LeaderEpoch, Offset: last.Offset + 1}
		}
	})
	due := maps.Clone(m.due)
	m.mu.Unlock()
	m.end(id, history.Poll, history.OK, history.Event{Runs: runs})
	m.spoiled = misread(limited, fetches)
	switch {
	case m.plan.Pause == 0:
	case time.Until(m.until) > memberSettles:
		pause.For(ctx, m.plan.Pause.D())
	case !more:
		pause.For(ctx, min(m.plan.Pause.D(), settledPause))
	}
	if len(runs) > 0 {
		m.hang(ctx, m.plan.Hang)
	}
	if len(runs) > 0 && m.random.Float64() < m.plan.Zombie && time.Until(m.until) > memberSettles {
		// Thought dead by now, and told nothing, it commits what it has worked on.
		m.line.hold(ctx, m.plan.Session.D()+time.Duration(m.random.ExpFloat64()*float64(m.plan.Session)))
	}
	if len(due) > 0 {
		m.commit(due)
	}
}

// hang does nothing, in a share of the cases, for longer than a rebalance waits for a member. Heartbeats go on.
func (m *member) hang(ctx context.Context, share float64) {
	if share > 0 && m.random.Float64() < share && time.Until(m.until) > memberSettles {
		pause.For(ctx, time.Duration((1+m.random.ExpFloat64())*float64(cmp.Or(m.plan.Rebalance, m.plan.Session))))
	}
}

// replaced says that the library has joined under another id, and kept the partitions. It does so, and tells nobody, when a coordinator answers a join
// with UNKNOWN_MEMBER_ID. Others may have read on meanwhile, and a coordinator of classic groups takes any offset from a member of its generation.
func (m *member) replaced() bool {
	id := m.seat.memberID()
	m.mu.Lock()
	defer m.mu.Unlock()
	return id != m.owner
}

// commit commits and waits for the answer. A member that was replaced ends its life instead.
func (m *member) commit(due map[place]kgo.EpochOffset) {
	event := history.Event{Op: history.Commit, Group: m.plan.Name, Generation: m.seat.generation(), Positions: []history.Position{}}
	if m.replaced() { // after the generation was read: a later join shows as another generation
		m.spoiled = true
		return
	}
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for _, at := range slices.SortedFunc(maps.Keys(due), place.compare) {
		event.Positions = append(event.Positions, history.Position{Topic: at.topic, Partition: at.partition, Offset: due[at].Offset})
		if offsets[at.topic] == nil {
			offsets[at.topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[at.topic][at.partition] = due[at]
	}
	id := m.invoke(event)
	ctx, cancel := context.WithTimeout(context.Background(), commitTimeout)
	defer cancel()
	outcome := m.seat.send(ctx, offsets, event.Generation)
	switch {
	case outcome == nil:
		m.end(id, history.Commit, history.OK, history.Event{})
		m.mu.Lock()
		maps.DeleteFunc(m.due, func(at place, offset kgo.EpochOffset) bool { return due[at] == offset })
		m.mu.Unlock()
	case refusedCommit(outcome):
		m.end(id, history.Commit, history.Fail, history.Event{Error: outcome.Error()})
	default:
		m.end(id, history.Commit, history.Info, history.Event{Error: outcome.Error()})
	}
}

var errOtherGeneration = errors.New(history.OtherGeneration)

// commitOutcome is the answer to a commit, if it is the same for each partition.
func commitOutcome(req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error, generation int32) error {
	if err != nil {
		return err
	}
	if req.Generation != generation {
		return errOtherGeneration
	}
	var codes []int16
	for _, topic := range resp.Topics {
		for _, partition := range topic.Partitions {
			codes = append(codes, partition.ErrorCode)
		}
	}
	slices.Sort(codes)
	if codes = slices.Compact(codes); len(codes) != 1 {
		return errors.New("some partitions were committed and others not")
	}
	return kerr.ErrorForCode(codes[0])
}

// refusedCommit says that a coordinator has refused a commit and keeps nothing of it.
func refusedCommit(err error) bool {
	for _, refusal := range []error{
		kerr.IllegalGeneration, kerr.UnknownMemberID, kerr.RebalanceInProgress, kerr.FencedInstanceID, kerr.StaleMemberEpoch, kerr.FencedMemberEpoch,
		errNotAssigned,
	} {
		if errors.Is(err, refusal) {
			return true
		}
	}
	return false
}
