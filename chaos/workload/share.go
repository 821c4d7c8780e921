package workload

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/chaos"
)

const (
	shareWaitMs     = 300
	shareBusyWaitMs = 5 // long enough for a download of tiered records
	shareRecordsMax = 50
	shareBytesMax   = 1 << 20
	requestTimeout  = 3 * time.Second
	shareTimeout    = 7 * time.Second // long enough for a paused leader to respond after its replacement
)

// The acknowledgement types of KIP-932.
const (
	ackGap     int8 = 0 // the offset has no record
	ackAccept  int8 = 1
	ackRelease int8 = 2
	ackReject  int8 = 3
)

// ShareMember runs a share group member until ctx is done. It acquires records, acknowledges most
// of them, leaves, and rejoins as a new member. It implements the protocol itself, because the
// checks need to know when a record was acquired, which a prefetching library does not reveal.
func ShareMember(ctx context.Context, p *Process, plan chaos.ShareGroup, seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 3))
	until := p.until(ctx)
	return runIncarnations(ctx, p, random, plan.Stay, plan.Away, func(ctx context.Context, each *Process, l *dialer) error {
		m := &shareMember{Process: each, plan: plan, random: random, dialer: l, until: until, sessions: map[int32]*shareSession{}, names: map[[16]byte]string{}}
		return m.run(ctx)
	})
}

// shareMember is one incarnation of a share group member.
type shareMember struct {
	*Process
	plan   chaos.ShareGroup
	random *rand.Rand
	dialer *dialer
	until  time.Time // planned end of the last incarnation
	client *kgo.Client

	id               string
	epoch            int32
	coordinator      coordinator
	nextHeartbeat    time.Time
	assigned         []sharePartition
	leaders          map[sharePartition]shareLeader
	leadersFetchedAt time.Time // when the leaders were last looked up
	names            map[[16]byte]string
	sessions         map[int32]*shareSession // by node
	// busy is set if the last round returned records. Fetches then hardly wait, because another
	// node may have more.
	busy bool
}

// sharePartition identifies a partition by topic ID.
type sharePartition struct {
	topic     [16]byte
	partition int32
}

// shareSession is a share session with a leader (KIP-932).
type shareSession struct {
	epoch      int32
	partitions []sharePartition
	acks       map[sharePartition][]acknowledgement // sent with the next request
	served     bool                                 // the last fetch returned records
}

// acknowledgement is a pending acknowledgement of one record.
type acknowledgement struct {
	offset int64
	kind   int8
}

func (m *shareMember) run(ctx context.Context) (err error) {
	if m.client, err = m.Process.client(); err != nil {
		return err
	}
	defer m.client.Close()
	var id [16]byte
	binary.BigEndian.PutUint64(id[:], m.random.Uint64())
	binary.BigEndian.PutUint64(id[8:], m.random.Uint64())
	m.id = base64.RawURLEncoding.EncodeToString(id[:])
	m.coordinator = coordinator{m.client, m.plan.Name, -1}
	for ctx.Err() == nil && !m.configure(ctx) {
		pause.For(ctx, retryBackoffMax)
	}
	for ctx.Err() == nil {
		m.heartbeat(ctx)
		m.findLeaders(ctx)
		if !m.round(ctx) {
			pause.For(ctx, retryBackoffMin)
		}
	}
	m.leave()
	return nil
}

// round fetches once from every leader. It returns false if there is no leader or any fetch failed.
func (m *shareMember) round(ctx context.Context) bool {
	nodes := m.leaderNodes()
	succeeded, brought := len(nodes) > 0, false
	for _, node := range nodes {
		s := m.sessions[node]
		if s == nil {
			s = &shareSession{acks: map[sharePartition][]acknowledgement{}}
			m.sessions[node] = s
		}
		records, ok := m.fetch(ctx, node, s)
		succeeded, brought, s.served = succeeded && ok, brought || records, records
		if ctx.Err() != nil {
			return false
		}
	}
	m.busy = brought
	return succeeded
}

// leave ends the incarnation, with or without notifying the coordinator. The records that it still
// holds are redelivered when its sessions end.
func (m *shareMember) leave() {
	if m.random.Float64() < m.plan.Vanish {
		m.dialer.cut()
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.MemberEpoch = m.plan.Name, m.id, -1
	_, _ = m.coordinator.request(ctx, req) // no check depends on the result
}

// chooseAckType returns the acknowledgement type for a record, or 0 to send none. poisoned is set if
// the record was acquired together with a poison record.
func (m *shareMember) chooseAckType(poisoned bool) int8 {
	u := m.random.Float64()
	if time.Until(m.until) < memberSettles {
		return ackAccept
	}
	switch {
	case poisoned || u < m.plan.Release:
		return ackRelease
	case u < m.plan.Release+m.plan.Reject:
		return ackReject
	case u < m.plan.Release+m.plan.Reject+m.plan.Forget:
		return 0
	}
	return ackAccept
}
