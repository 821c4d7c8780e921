package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/transact"
)

// JournalTopic is the topic at the source in which switches record their steps.
const JournalTopic = transact.StatePrefix + "switch.journal"

const (
	journalReplicas = 3
	// entryBytesMax bounds an entry, which needs about 300 bytes per topic, and 25 per position.
	entryBytesMax = 8 << 20
)

// phase is the stage that a switch has reached. A phase is recorded before the switch acts on it.
//
//	stopping -> draining -> checking -> committed -> finished (-> released, topic by topic)
//	    \___________\___________\_____> aborted   -> undone
type phase string

const (
	stopping  phase = "stop"
	draining  phase = "drain"
	checking  phase = "check"
	committed phase = "commit"
	finished  phase = "finish"
	aborted   phase = "abort"
	undone    phase = "undone"
	// released records that a mirror in the opposite direction has removed the switch's ACLs.
	released phase = "release"
)

// undecided reports whether the switch can still be committed or aborted.
func (p phase) undecided() bool { return p == stopping || p == draining || p == checking }

// open reports whether the switch has yet to be finished or undone.
func (p phase) open() bool { return p != finished && p != undone }

// switchEntry is a record of the switch journal. switchHistory also keeps one entry per switch,
// updated to the switch's latest phase.
type switchEntry struct {
	Switch string `json:"switch"` // a random ID
	Phase  phase  `json:"phase"`
	// Target is the target's cluster ID. Placed reports whether the target keeps the source's
	// offsets.
	Target string       `json:"target,omitempty"`
	Placed bool         `json:"placed,omitempty"`
	Fence  fence        `json:"fence,omitempty"`
	Topics []movedTopic `json:"topics,omitempty"`
	// Groups holds the positions from before the fence, unless that is manual.
	Groups *savedGroups `json:"groups,omitempty"`
	// Unsettled lists the groups of an undone switch that must return to those positions. While
	// Unchecked is set, any group may have to. A later undone record replaces both.
	Unsettled []string `json:"unsettled,omitempty"`
	Unchecked bool     `json:"unchecked,omitempty"`
}

// movedTopic holds what is needed to undo or finish the switch of a topic.
type movedTopic struct {
	Name string `json:"name"`
	// Source and Target identify the topic in each cluster, in the format of SourceOf. End is the
	// sum of the source's end offsets. Target and End are set when the switch commits.
	Source string `json:"source"`
	Target string `json:"target,omitempty"`
	End    int64  `json:"end,omitempty"`
	// Saved is set if the switch sets sizeLimit. Ends then holds the terms of End.
	Saved *savedSettings `json:"saved,omitempty"`
	Ends  []int64        `json:"ends,omitempty"`
	// Previous is the source's mirror.source before the switch.
	Previous string `json:"previous,omitempty"`
	// Deny and Allow report whether the switch adds the denyWrites and allowAll ACLs for the topic.
	// They are false for an ACL that already existed.
	Deny     bool `json:"deny,omitempty"`
	Allow    bool `json:"allow,omitempty"`
	released bool
}

func (e *switchEntry) names() []string {
	names := make([]string, len(e.Topics))
	for i, topic := range e.Topics {
		names[i] = topic.Name
	}
	return names
}

// switchHistory is the result of replaying a switch journal.
//
// The order of the records decides all races. If a switch has both a commit and an abort record,
// the first one counts. A switch is ignored if it starts while another open switch includes any of
// its topics. A process that does not know whether its commit was written can therefore append an
// abort, and read the outcome.
type switchHistory struct {
	switches []*switchEntry // in the order in which they started
	claims   map[string]claim
	// moved holds the latest committed switch of each topic. The ACLs that this switch added remain
	// if a later switch is undone. If a later switch is committed, it takes them over.
	moved map[string]claim
}

// claim links a topic to the latest switch that includes it.
type claim struct {
	owner *switchEntry
	*movedTopic
}

func newHistory() *switchHistory {
	return &switchHistory{claims: map[string]claim{}, moved: map[string]claim{}}
}

// find returns the switch with an ID, or nil.
func (h *switchHistory) find(id string) *switchEntry {
	if i := slices.IndexFunc(h.switches, func(e *switchEntry) bool { return e.Switch == id }); i >= 0 {
		return h.switches[i]
	}
	return nil
}

// open returns the switches of selected topics that are neither finished nor undone.
func (h *switchHistory) open(selected func(string) bool) (open []*switchEntry) {
	for _, e := range h.switches {
		if e.Phase.open() && slices.ContainsFunc(e.names(), selected) {
			open = append(open, e)
		}
	}
	return open
}

// claimed returns the topics of a switch that are not part of any later switch.
func (h *switchHistory) claimed(e *switchEntry) []movedTopic {
	return slices.DeleteFunc(slices.Clone(e.Topics), func(t movedTopic) bool { return h.claims[t.Name].owner != e })
}

// apply replays a record. Repeated records, and those that lost a race, have no effect.
func (h *switchHistory) apply(value []byte) error {
	next := new(switchEntry)
	if err := json.Unmarshal(value, next); err != nil {
		return err
	}
	current := h.find(next.Switch)
	switch next.Phase {
	case stopping:
		if current == nil && len(h.open(nameFilter(next.names()...))) == 0 {
			h.switches = append(h.switches, next)
			h.claim(next)
		}
	case draining, checking, aborted:
		if current != nil && current.Phase.undecided() {
			current.Phase = next.Phase
		}
	case committed:
		if current != nil && current.Phase.undecided() && slices.Equal(current.names(), next.names()) {
			current.Phase, current.Topics = committed, next.Topics
			h.claim(current)
			h.inheritFences(current)
		}
	case finished:
		if current != nil && current.Phase == committed {
			current.Phase = finished
		}
	case undone:
		if current != nil && (current.Phase == aborted || current.Phase == undone) {
			current.Phase, current.Unsettled, current.Unchecked = undone, next.Unsettled, next.Unchecked
		}
	case released:
		for _, topic := range next.Topics {
			if c := h.moved[topic.Name]; current != nil && c.owner == current {
				c.released = true
			}
		}
	default:
		return fmt.Errorf("unknown phase %q: a newer release may have written it", next.Phase)
	}
	return nil
}

func (h *switchHistory) claim(e *switchEntry) {
	for i := range e.Topics {
		h.claims[e.Topics[i].Name] = claim{e, &e.Topics[i]}
	}
}

// inheritFences makes a committed switch the owner of the ACLs that earlier ones left on its topics.
func (h *switchHistory) inheritFences(e *switchEntry) {
	for i := range e.Topics {
		topic := &e.Topics[i]
		if earlier, known := h.moved[topic.Name]; known && !earlier.released {
			topic.Deny, topic.Allow = topic.Deny || earlier.Deny, topic.Allow || earlier.Allow
		}
		h.moved[topic.Name] = claim{e, topic}
	}
}

// switchLog reads and writes a cluster's JournalTopic. The journal is kept on the source so that a
// switch can be undone while the target is down.
type switchLog struct {
	client  *kgo.Client
	options []kgo.Opt // of the client
	timeout retryTimeout
}

// read replays the journal. A cluster without one has an empty history.
func (j switchLog) read(ctx context.Context) (*switchHistory, error) { return j.readUpTo(ctx, 0) }

// readUpTo is like read, but retries until the journal has at least the given number of records.
func (j switchLog) readUpTo(ctx context.Context, atLeast int64) (h *switchHistory, err error) {
	p := follow.Partition{Topic: JournalTopic}
	err = j.timeout.retry(ctx, func(ctx context.Context) error {
		h = newHistory()
		topics, err := j.describe(ctx)
		if err != nil {
			return err
		}
		ends, err := listOffsets(ctx, j.client, topics, highWatermark)
		if err != nil {
			return err
		}
		if ends[p] < atLeast {
			return kerr.OffsetNotAvailable
		}
		for batch, err := range follow.Scan(ctx, j.client, p, 0, ends[p]) {
			if err != nil {
				return err
			}
			for r, err := range batch.Records(2 * entryBytesMax) {
				if err == nil {
					err = h.apply(r.Value)
				}
				if err != nil {
					return permanentf("batch at offset %d: %w", batch.BaseOffset(), err)
				}
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read topic %s: %w", JournalTopic, err)
	}
	return h, nil
}

// describe returns a topicSet that contains the journal topic, or an empty set if the topic does
// not exist. It requests the topic by name, because a listing of all topics silently omits those
// that the user may not describe.
func (j switchLog) describe(ctx context.Context) (topicSet, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(JournalTopic)}}
	topics, err := requestTopics(ctx, j.client, request, nameFilter(JournalTopic))
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, nil
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		forgetTopic(j.client, JournalTopic)
	}
	return topics, err
}

// create creates the journal unless it exists.
func (j switchLog) create(ctx context.Context) error {
	admin := kadm.NewClient(j.client)
	configs := map[string]*string{
		"cleanup.policy": kadm.StringPtr("delete"), "retention.ms": kadm.StringPtr("-1"), "retention.bytes": kadm.StringPtr("-1"),
		"max.message.bytes": kadm.StringPtr(fmt.Sprint(entryBytesMax)), "flush.messages": kadm.StringPtr("1"),
	}
	err := j.timeout.retry(ctx, func(ctx context.Context) error {
		if topics, err := j.describe(ctx); err != nil || len(topics) > 0 {
			return err
		}
		brokers, err := admin.ListBrokers(ctx)
		if err != nil {
			return err
		}
		response, err := admin.CreateTopic(ctx, 1, int16(min(journalReplicas, len(brokers))), configs, JournalTopic)
		switch {
		case errors.Is(err, kerr.TopicAlreadyExists):
			return nil
		case errors.Is(err, kerr.PolicyViolation) && configs["flush.messages"] != nil:
			delete(configs, "flush.messages") // hosted services reserve this setting
			return errors.New(response.ErrMessage)
		}
		return withMessage(err, response.ErrMessage)
	})
	if err != nil {
		return fmt.Errorf("create topic %s: %w", JournalTopic, err)
	}
	return nil
}

// append writes an entry, and returns a history that includes it. After an error the entry may or
// may not have been written.
func (j switchLog) append(ctx context.Context, e switchEntry) (*switchHistory, error) {
	value, err := json.Marshal(e)
	if err != nil {
		return nil, err
	}
	if len(value) > entryBytesMax {
		return nil, fmt.Errorf("the topics and group offsets need %d bytes in topic %s, and at most %d fit: switch in stages with --topics", len(value), JournalTopic, entryBytesMax)
	}
	var offset int64
	err = j.timeout.retry(ctx, func(ctx context.Context) error {
		// Idempotence is disabled because an idempotent producer can't cancel a record in flight.
		// Duplicate journal records are harmless.
		producer, err := kgo.NewClient(append(slices.Clone(j.options), kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0),
			kgo.ProducerBatchMaxBytes(entryBytesMax), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		if err != nil {
			return err
		}
		defer producer.Close()
		defer context.AfterFunc(ctx, producer.Close)()
		r := &kgo.Record{Topic: JournalTopic, Key: []byte(e.Switch), Value: value}
		err = producer.ProduceSync(ctx, r).FirstErr()
		offset = r.Offset
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("record %q in topic %s: %w", e.Phase, JournalTopic, err)
	}
	return j.readUpTo(ctx, offset+1)
}
