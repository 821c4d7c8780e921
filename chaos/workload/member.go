package workload

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/linearizability/history"
)

const (
	// memberSettles is the length of the final period of a run in which group members behave well,
	// so that they can catch up. They no longer leave, rejoin or disconnect, and they do not pause
	// while there is more to read.
	memberSettles = 12 * time.Second
	// settledPause is the longest pause between polls of a member that has caught up, during the
	// final memberSettles of a run. The pause lets records accumulate.
	settledPause  = 100 * time.Millisecond
	leaveTimeout  = 2 * time.Second
	commitTimeout = 5 * time.Second
	groupMaxWait  = 500 * time.Millisecond
)

// Member runs a group member until ctx is done. It reads its assigned partitions, commits its
// positions, leaves, and rejoins as a new client. seed determines the timing.
func Member(ctx context.Context, p *Process, plan chaos.Group, seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 2))
	until := p.until(ctx)
	return runIncarnations(ctx, p.withProfile(plan.Profile), random, plan.Stay, plan.Away, func(ctx context.Context, each *Process, l *dialer) error {
		m := &member{Process: each, instance: p.Name, plan: plan, random: random, dialer: l, until: until, owned: map[topicPartition]int64{}, uncommitted: map[topicPartition]kgo.EpochOffset{}}
		if plan.Protocol == chaos.StreamsProtocol {
			return (&streamThread{member: m}).run(ctx)
		}
		return m.run(ctx)
	})
}

// member is one incarnation of a group member.
type member struct {
	*Process
	instance   string // instance ID, shared by all incarnations
	plan       chaos.Group
	random     *rand.Rand
	dialer     *dialer
	until      time.Time // planned end of the last incarnation
	client     *kgo.Client
	abort      context.CancelFunc // cancels all requests of the client
	membership membership
	invalid    bool // its positions are unreliable, which ends the incarnation

	mu    sync.Mutex
	owned map[topicPartition]int64 // values are the IDs of the Own operations
	// owner is the member ID that the member had when it received the oldest of the partitions in
	// owned.
	owner string
	// uncommitted holds the positions in owned partitions that are not known to be committed.
	uncommitted map[topicPartition]kgo.EpochOffset
}

// membership hides the group protocol from a member. It provides the member's ID and generation,
// and commits offsets.
type membership interface {
	// memberID returns the current member ID.
	memberID() string
	// generation returns the generation or epoch to use in commits.
	generation() int32
	// send commits offsets in the given generation. It returns the coordinator's result if that is
	// the same for every partition, and a generic error otherwise.
	send(ctx context.Context, offsets map[string]map[int32]kgo.EpochOffset, generation int32) error
}

// libraryMembership is a membership that franz-go manages.
type libraryMembership struct {
	client *kgo.Client
	strays *strayCounter
}

func (s libraryMembership) memberID() string {
	id, _ := s.client.GroupMetadata()
	return id
}

func (s libraryMembership) generation() int32 {
	_, generation := s.client.GroupMetadata()
	return max(generation, 0)
}

func (s libraryMembership) send(ctx context.Context, offsets map[string]map[int32]kgo.EpochOffset, generation int32) error {
	outcome := errors.New("no response")
	s.client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		outcome = commitOutcome(req, resp, err, generation)
	})
	if s.strays.commits.Swap(0) > 0 && commitRejected(outcome) {
		return errors.New("an earlier attempt got no response, and the last was rejected: " + outcome.Error())
	}
	return outcome
}

// balancers maps the plan's balancer names to their implementations.
var balancers = map[string]kgo.GroupBalancer{
	"range": kgo.RangeBalancer(), "cooperative-sticky": kgo.CooperativeStickyBalancer(), "uniform": kgo.StickyBalancer(),
}

// groupOptions returns the client options for the member's protocol and balancer.
func (m *member) groupOptions() []kgo.Opt {
	opts := []kgo.Opt{kgo.Balancers(balancers[m.plan.Balancer])}
	if m.plan.Protocol == chaos.ConsumerProtocol {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	if m.plan.Static {
		opts = append(opts, kgo.InstanceID(m.instance))
	}
	return opts
}

func (m *member) run(ctx context.Context) (err error) {
	session := m.plan.Session.D()
	var requests context.Context
	requests, m.abort = context.WithCancel(context.Background())
	strays := &strayCounter{}
	m.client, err = m.Process.client(append(m.groupOptions(), kgo.WithContext(requests), kgo.WithHooks(strays),
		kgo.ConsumerGroup(m.plan.Name), kgo.ConsumeTopics(m.plan.Topics...),
		kgo.SessionTimeout(session), kgo.HeartbeatInterval(session/3), kgo.RebalanceTimeout(cmp.Or(m.plan.Rebalance.D(), session)),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxWait(groupMaxWait),
		kgo.OnPartitionsAssigned(func(_ context.Context, client *kgo.Client, assigned map[string][]int32) {
			current := libraryMembership{client: client}
			m.onAssigned(current.memberID(), current.generation(), assigned)
		}),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, revoked map[string][]int32) { m.onRevoked(revoked) }),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, revoked map[string][]int32) { m.onRevoked(revoked) }),
	)...)
	if err != nil {
		return err
	}
	m.membership = libraryMembership{m.client, strays}
	for ctx.Err() == nil && !m.invalid {
		m.poll(ctx)
	}
	if m.plan.Static && !m.invalid && time.Until(m.until) > memberSettles && m.random.Float64() < m.plan.Vanish {
		m.random = rand.New(rand.NewPCG(m.random.Uint64(), 4)) // the zombie needs its own generator
		go m.runAsZombie()
		return nil
	}
	m.leave()
	return nil
}

// runAsZombie keeps a static member running after a new member has joined with the same instance
// ID. From then on, the coordinator must reject the zombie's commits.
func (m *member) runAsZombie() {
	ctx, cancel := context.WithTimeout(context.Background(), m.plan.Session.D())
	defer cancel()
	for ctx.Err() == nil && !m.invalid {
		m.poll(ctx)
	}
	m.dialer.cut()
	m.close()
}

// leave ends the incarnation. It notifies the coordinator, except for a fraction of incarnations
// that disappear like a crashed process.
func (m *member) leave() {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	if m.random.Float64() < m.plan.Vanish {
		m.dialer.cut()
		cancel()
	}
	if m.plan.Quit {
		m.quit()
	} else {
		_ = m.client.LeaveGroupContext(ctx) // no check depends on the result
	}
	m.close()
}

// close stops the client immediately, as the exit of its process would. Close alone would wait for
// a join that is in progress, and then abandon the new generation. A member that was stopped during
// the faults could thus stall its group long after them.
func (m *member) close() {
	m.abort()
	_ = m.client.LeaveGroupContext(context.Background()) // sends nothing, but waits for onRevoked
	m.client.Close()
}

// quit retries LeaveGroup until it succeeds. Otherwise the member's partitions would stay
// unassigned until its long session expires. Each new coordinator restarts that session, so the
// member keeps trying until its planned end.
func (m *member) quit() {
	ctx, cancel := context.WithTimeout(context.Background(), max(m.plan.Session.D(), time.Until(m.until)))
	defer cancel()
	leaving := kmsg.NewLeaveGroupRequestMember()
	leaving.MemberID, _ = m.client.GroupMetadata()
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID, req.Members = m.plan.Name, leaving.MemberID, []kmsg.LeaveGroupRequestMember{leaving}
	for err := m.client.LeaveGroupContext(ctx); err != nil && leaving.MemberID != "" && pause.For(ctx, retryBackoffMin); {
		var resp *kmsg.LeaveGroupResponse
		if resp, err = req.RequestWith(ctx, m.client); err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
	}
}

// sortedPartitions returns the partitions in a deterministic order.
func sortedPartitions(partitions map[string][]int32) (all []topicPartition) {
	for _, topic := range slices.Sorted(maps.Keys(partitions)) {
		for _, partition := range slices.Sorted(slices.Values(partitions[topic])) {
			all = append(all, topicPartition{topic, partition})
		}
	}
	return all
}

// onAssigned records newly assigned partitions. The library determines their start offsets.
func (m *member) onAssigned(memberID string, generation int32, partitions map[string][]int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.owned) == 0 {
		m.owner = memberID
	}
	for _, at := range sortedPartitions(partitions) {
		m.owned[at] = m.invoke(history.Event{Op: history.Own, Group: m.plan.Name, Generation: generation, Topic: at.topic, Partition: at.partition})
	}
	m.recordAssignment(maps.Keys(m.owned))
}

// onRevoked records that the member has lost partitions.
func (m *member) onRevoked(partitions map[string][]int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, at := range sortedPartitions(partitions) {
		if id, ok := m.owned[at]; ok {
			m.end(id, history.Own, history.OK, history.Event{})
			delete(m.owned, at)
		}
		delete(m.uncommitted, at)
	}
	m.recordAssignment(maps.Keys(m.owned))
}

// recordAssignment records a group member's partitions in the history, with unknown positions.
func (p *Process) recordAssignment(partitions iter.Seq[topicPartition]) {
	event := history.Event{Op: history.Assign, Positions: []history.Position{}}
	for _, at := range slices.SortedFunc(partitions, topicPartition.compare) {
		event.Positions = append(event.Positions, history.Position{Topic: at.topic, Partition: at.partition, Offset: history.PositionLatest})
	}
	p.end(p.invoke(event), history.Assign, history.OK, history.Event{})
}

// poll polls once, and commits all positions that are not known to be committed. No partition is
// revoked in between.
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
			m.uncommitted[topicPartition{fetched.Topic, fetched.Partition}] = kgo.EpochOffset{Epoch: last.LeaderEpoch, Offset: last.Offset + 1}
		}
	})
	due := maps.Clone(m.uncommitted)
	m.mu.Unlock()
	m.end(id, history.Poll, history.OK, history.Event{Runs: runs})
	m.invalid = fetchFailed(limited, fetches)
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
		// Disconnect until the session has expired. The member does not notice, and then commits
		// what it has processed.
		m.dialer.cutFor(ctx, m.plan.Session.D()+time.Duration(m.random.ExpFloat64()*float64(m.plan.Session)))
	}
	if len(due) > 0 {
		m.commit(due)
	}
}

// hang sleeps, with the given probability, for longer than the rebalance timeout. Heartbeats
// continue.
func (m *member) hang(ctx context.Context, share float64) {
	if share > 0 && m.random.Float64() < share && time.Until(m.until) > memberSettles {
		pause.For(ctx, time.Duration((1+m.random.ExpFloat64())*float64(cmp.Or(m.plan.Rebalance, m.plan.Session))))
	}
}

// replaced reports whether franz-go has rejoined the group under a new member ID while keeping its
// partitions. It does that silently when JoinGroup returns UNKNOWN_MEMBER_ID. The member must not
// commit then: other members may have advanced these partitions meanwhile, and a classic
// coordinator accepts any offset from a member of the current generation.
func (m *member) replaced() bool {
	id := m.membership.memberID()
	m.mu.Lock()
	defer m.mu.Unlock()
	return id != m.owner
}

// commit commits the offsets in due and waits for the response. If the member ID has changed since
// the partitions were assigned (see replaced), it ends this incarnation instead.
func (m *member) commit(due map[topicPartition]kgo.EpochOffset) {
	event := history.Event{Op: history.Commit, Group: m.plan.Name, Generation: m.membership.generation(), Positions: []history.Position{}}
	if m.replaced() { // checked after reading the generation, which a later join changes
		m.invalid = true
		return
	}
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for _, at := range slices.SortedFunc(maps.Keys(due), topicPartition.compare) {
		event.Positions = append(event.Positions, history.Position{Topic: at.topic, Partition: at.partition, Offset: due[at].Offset})
		if offsets[at.topic] == nil {
			offsets[at.topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[at.topic][at.partition] = due[at]
	}
	id := m.invoke(event)
	ctx, cancel := context.WithTimeout(context.Background(), commitTimeout)
	defer cancel()
	outcome := m.membership.send(ctx, offsets, event.Generation)
	switch {
	case outcome == nil:
		m.end(id, history.Commit, history.OK, history.Event{})
		m.mu.Lock()
		maps.DeleteFunc(m.uncommitted, func(at topicPartition, offset kgo.EpochOffset) bool { return due[at] == offset })
		m.mu.Unlock()
	case commitRejected(outcome):
		m.end(id, history.Commit, history.Fail, history.Event{Error: outcome.Error()})
	default:
		m.end(id, history.Commit, history.Info, history.Event{Error: outcome.Error()})
	}
}

var errOtherGeneration = errors.New(history.OtherGeneration)

// commitOutcome returns the result of a commit, or an error if it differs between partitions.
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

// commitRejected reports whether err means that the coordinator has stored nothing of the commit.
func commitRejected(err error) bool {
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
