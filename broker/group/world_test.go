package group

import (
	"fmt"
	"sort"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	_ "odradek/broker/base/invariant/strict"
	"odradek/broker/config"
	"odradek/broker/coord"
	"odradek/broker/metadata"
)

// world is a machine's test environment: a log, a clock and a source of IDs. It performs effects as
// a shard does.
type world struct {
	machine *Machine
	cfg     Config
	now     time.Time
	log     []coord.Record
	ids     int
	image   *metadata.Image
	times   config.ConsumerTimes
	// standbys and initialDelay are the standby replica count and the initial rebalance delay of
	// streams groups.
	standbys     int
	initialDelay time.Duration
	// appendErr, if set, makes appends fail.
	appendErr *kerr.Error
	// shadow has only replayed the log. It is nil if the machine has changes that were not written.
	shadow *Machine
	// trace is called for each event.
	trace func(line string)
	// responseHook is called for each response.
	responseHook func(who string, response any)
}

func newWorld() *world {
	w := &world{now: time.UnixMilli(0), image: metadata.NewImage(), trace: func(string) {}, responseHook: func(string, any) {}}
	w.cfg = Config{
		InitialRebalanceDelay: 0, SessionTimeoutMin: time.Second, SessionTimeoutMax: time.Minute, SizeMax: 100,
		OffsetsRetention: time.Hour, ExpiryInterval: 10 * time.Minute, MetadataBytesMax: 16,
		Consumer: ConsumerConfig{
			SizeMax: 10, Assignors: []string{AssignorUniform, AssignorRange}, Migration: Migration{Upgrade: true, Downgrade: true},
			Times: func(string) config.ConsumerTimes { return w.times },
		},
		Image: func() *metadata.Image { return w.image },
		Share: ShareConfig{SizeMax: 10, Times: func(string) config.ConsumerTimes { return w.times }},
		Streams: StreamsConfig{SizeMax: 10, Times: func(string) config.StreamsGroup {
			return config.StreamsGroup{ConsumerTimes: w.times, Standbys: w.standbys, InitialDelay: w.initialDelay}
		}},
		NewID: func() string { w.ids++; return fmt.Sprint(w.ids) },
	}
	w.times = config.ConsumerTimes{SessionTimeout: 45 * time.Second, HeartbeatInterval: 5 * time.Second}
	w.machine, w.shadow = New(&w.cfg), New(&w.cfg)
	return w
}

// caller is a named coord.Caller.
type caller struct {
	world *world
	name  string
}

func (c caller) Answer(response any) {
	c.world.trace(c.name + " <- " + describeResponse(response))
	c.world.responseHook(c.name, response)
}

func (c caller) Refuse(err *kerr.Error) {
	c.world.trace(c.name + " <- rejected: " + err.Message)
	c.world.responseHook(c.name, err)
}

// perform performs the effects of one operation, and then checks the machine's state. Package strict
// turns unexpected violations into panics, so the checks' errors are not needed.
func (w *world) perform(all ...coord.Effects) {
	for _, e := range all {
		w.performOne(e)
	}
	_ = w.machine.CheckState(true, w.now)
	if w.shadow != nil {
		_ = w.machine.CheckReplayed(w.shadow)
	}
}

func (w *world) performOne(e coord.Effects) {
	if w.machine.CheckEffects(e) != nil {
		return
	}
	if len(e.Records) > 0 && w.appendErr != nil {
		if e.Applied {
			w.shadow = nil
		}
		w.trace("append rejected: " + w.appendErr.Message)
		if e.Refused == nil {
			for _, r := range append(e.Prompt, e.Replies...) {
				r.To.Refuse(w.appendErr)
			}
			return
		}
		refused := e.Refused(w.appendErr, w.now)
		w.performOne(refused)
		return
	}
	for _, r := range e.Records {
		w.log = append(w.log, r)
		w.trace("log: " + describeRecord(r))
		if !e.Applied {
			mustReplay(w.machine, e.Producer, r)
		}
		if w.shadow != nil {
			mustReplay(w.shadow, e.Producer, r)
		}
	}
	if e.Postcondition != nil && e.Postcondition() != nil {
		return
	}
	for _, r := range append(append([]coord.Reply(nil), e.Prompt...), e.Replies...) {
		r.To.Answer(r.Response)
	}
}

func mustReplay(m *Machine, producer *coord.Producer, r coord.Record) {
	var err error
	if producer != nil {
		err = m.ReplayPending(producer.ID, r)
	} else {
		err = m.Replay(r)
	}
	if err != nil {
		panic(err)
	}
}

// advance moves the clock forward and fires the timers in order.
func (w *world) advance(d time.Duration) {
	end := w.now.Add(d)
	for {
		next := w.machine.Next()
		if next.IsZero() || next.After(end) {
			break
		}
		if next.After(w.now) {
			w.now = next
		}
		w.perform(w.machine.Tick(w.now)...)
	}
	w.now = end
}

// reload replaces the machine with one loaded from records.
func (w *world) reload(records []coord.Record) {
	for _, waiting := range w.machine.Abandon() {
		waiting.Refuse(kerr.NotCoordinator)
	}
	w.machine, w.shadow = loaded(&w.cfg, records), loaded(&w.cfg, records)
	all := w.machine.Loaded(w.now)
	if len(w.machine.audit.damaged) > 0 {
		panic(fmt.Sprint("an intact log has contradictory records for the groups ", w.machine.audit.damaged))
	}
	w.perform(all...)
}

func loaded(cfg *Config, records []coord.Record) *Machine {
	m := New(cfg)
	for _, r := range records {
		mustReplay(m, nil, r)
	}
	return m
}

// compacted returns the last record of each key, as compaction would. It keeps tombstones only if
// tombstones is set.
func compacted(records []coord.Record, tombstones bool) []coord.Record {
	last := map[string]int{}
	for i, r := range records {
		last[string(r.Key)] = i
	}
	var kept []coord.Record
	for i, r := range records {
		if last[string(r.Key)] == i && (tombstones || r.Value != nil) {
			kept = append(kept, r)
		}
	}
	return kept
}

// offsetsOf formats all committed offsets.
func offsetsOf(m *Machine) string {
	var lines []string
	for _, id := range m.ids() {
		m.groups[id].eachOffset(func(topic string, index int32, o offset) {
			lines = append(lines, fmt.Sprintf("%s/%s/%d=%d,%d,%q", id, topic, index, o.offset, o.leaderEpoch, o.metadata))
		})
	}
	return strings.Join(lines, " ")
}

func describeRecord(r coord.Record) string {
	var group kmsg.GroupMetadataKey
	if group.ReadFrom(r.Key) == nil && group.Version == keyGroupMetadata {
		if r.Value == nil {
			return "group " + group.Group + " deleted"
		}
		var v kmsg.GroupMetadataValue
		if err := v.ReadFrom(r.Value); err != nil {
			return err.Error()
		}
		var members []string
		for _, m := range v.Members {
			text := fmt.Sprintf("%s:%s", m.MemberID, formatAssignment(m.Assignment))
			if m.SessionTimeoutMillis == 0 {
				text += "(removed)"
			}
			members = append(members, text)
		}
		return fmt.Sprintf("group %s generation=%d protocol=%s leader=%s [%s]", group.Group, v.Generation, or(v.Protocol), or(v.Leader), strings.Join(members, " "))
	}
	if text, ok := describeConsumerRecord(r); ok {
		return text
	}
	var key kmsg.OffsetCommitKey
	if err := key.ReadFrom(r.Key); err != nil {
		return err.Error()
	}
	name := fmt.Sprintf("offset %s/%s/%d", key.Group, key.Topic, key.Partition)
	if r.Value == nil {
		return name + " deleted"
	}
	var v kmsg.OffsetCommitValue
	if err := v.ReadFrom(r.Value); err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s = %d %q", name, v.Offset, v.Metadata)
}

func or(s *string) string {
	if s == nil {
		return "-"
	}
	return *s
}

func code(c int16) string {
	if err := kerr.ErrorForCode(c); err != nil {
		return err.(*kerr.Error).Message
	}
	return "ok"
}

func describeResponse(response any) string {
	switch r := response.(type) {
	case *kmsg.JoinGroupResponse:
		if r.ErrorCode != 0 {
			return fmt.Sprintf("join: %s id=%s", code(r.ErrorCode), r.MemberID)
		}
		text := fmt.Sprintf("join: id=%s generation=%d protocol=%s leader=%s", r.MemberID, r.Generation, or(r.Protocol), r.LeaderID)
		if r.SkipAssignment {
			text += " skip"
		}
		for _, m := range r.Members {
			text += fmt.Sprintf(" %s(%s)", m.MemberID, m.ProtocolMetadata)
		}
		return text
	case *kmsg.SyncGroupResponse:
		return fmt.Sprintf("sync: %s %s", code(r.ErrorCode), formatAssignment(r.MemberAssignment))
	case *kmsg.HeartbeatResponse:
		return "heartbeat: " + code(r.ErrorCode)
	case *kmsg.LeaveGroupResponse:
		text := "leave: " + code(r.ErrorCode)
		for _, m := range r.Members {
			text += fmt.Sprintf(" %s=%s", m.MemberID+or(m.InstanceID), code(m.ErrorCode))
		}
		return text
	case *kmsg.OffsetCommitResponse:
		text := "commit:"
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				text += fmt.Sprintf(" %s/%d=%s", t.Topic, p.Partition, code(p.ErrorCode))
			}
		}
		return text
	case kmsg.OffsetFetchResponseGroup:
		text := "offsets:"
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				text += fmt.Sprintf(" %s/%d=%d", t.Topic, p.Partition, p.Offset)
			}
		}
		return text
	case *kmsg.ShareGroupHeartbeatResponse:
		return describeShareBeat(r)
	case StreamsAnswer:
		return describeThread(r)
	case kmsg.StreamsGroupDescribeResponseGroup:
		return describeThreads(r)
	case kmsg.ShareGroupDescribeResponseGroup:
		return describeShareGroup(r)
	case ShareTopics:
		return describeShareTopics(r)
	case *kmsg.ConsumerGroupHeartbeatResponse:
		return describeBeat(r)
	case kmsg.ConsumerGroupDescribeResponseGroup:
		return describeConsumers(r)
	case kmsg.DescribeGroupsResponseGroup:
		var members []string
		for _, m := range r.Members {
			members = append(members, fmt.Sprintf("%s:%s", m.MemberID, formatAssignment(m.MemberAssignment)))
		}
		sort.Strings(members)
		return fmt.Sprintf("group: %s [%s]", r.State, strings.Join(members, " "))
	case kmsg.DeleteGroupsResponseGroup:
		return "delete: " + code(r.ErrorCode)
	case *kmsg.OffsetDeleteResponse:
		text := "delete offsets: " + code(r.ErrorCode)
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				text += fmt.Sprintf(" %s/%d=%s", t.Topic, p.Partition, code(p.ErrorCode))
			}
		}
		return text
	case []kmsg.ListGroupsResponseGroup:
		text := "groups:"
		for _, g := range r {
			text += fmt.Sprintf(" %s(%s,%s)", g.Group, g.GroupState, g.ProtocolType)
		}
		return text
	}
	return fmt.Sprintf("%T", response)
}
