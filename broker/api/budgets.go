package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/group"
	"odradek/broker/internal/budget"
	"odradek/broker/record"
)

// errOverBudget is a coordinator's response to a request for new state that package budget rejects.
// All clients retry it after a pause, and without looking for another coordinator.
var errOverBudget = kerr.CoordinatorLoadInProgress

func (c call) budgetClient() budget.Client {
	return budget.Client{User: c.peer.Principal.Name, ID: c.ClientID, Host: c.peer.Host}
}

// admit charges the new state of a request to its client: all of it, or none. After a rejection, it
// delays the connection.
func (h *Handler) admit(c call, added budget.Usage) error {
	var charges [len(added)]budget.Charge
	for kind, amount := range added {
		if amount.Count == 0 {
			continue
		}
		var err error
		if charges[kind], err = h.State.Admit(budget.Kind(kind), c.budgetClient(), amount, time.Now()); err != nil {
			for _, charge := range charges {
				charge.Refund()
			}
			c.Mute(budget.Backoff)
			return err
		}
	}
	return nil
}

// AddUsage adds the fetch sessions, and the partitions that are being created, to u.
func (h *Handler) AddUsage(u *budget.Usage) {
	u[budget.Partitions].Add(int(h.pendingReplicas.Load()), 0)
	h.sessions.mu.Lock()
	defer h.sessions.mu.Unlock()
	u[budget.FetchSessions].Add(h.sessions.partitions, 0)
}

// admitProducer admits the first batch of an idempotent producer in a partition. A transactional one
// was admitted with its ID, and its markers would create the state anyway.
func (h *Handler) admitProducer(c call, partition Partition, batch record.Batch) error {
	if c.peer.Admission == nil || batch.BaseSequence() != 0 || batch.ProducerID() < 0 || batch.IsTransactional() {
		return nil
	}
	if log, ok := partition.(interface{ IsNewProducer(int64) bool }); !ok || !log.IsNewProducer(batch.ProducerID()) {
		return nil
	}
	return h.admit(c, budget.Usage{budget.Producers: {Count: 1}})
}

// admitFetchSession turns a consumer's request for a new session into one without a session, if the
// session is not admitted.
func (h *Handler) admitFetchSession(c call, req *kmsg.FetchRequest, now time.Time) {
	if req.SessionEpoch != epochNewSession || c.Version < 7 {
		return
	}
	var size budget.Amount
	for i := range req.Topics {
		size.Add(len(req.Topics[i].Partitions), 0)
	}
	if _, err := h.State.Admit(budget.FetchSessions, c.budgetClient(), size, now); err != nil {
		req.SessionEpoch = epochNoSession
	}
}

// admitToGroup admits new state of a group, and the group itself if it is new. If it returns false, it
// has called reject.
func (h *Handler) admitToGroup(c call, reject func(*kerr.Error), m *group.Machine, id string, added budget.Usage) bool {
	if added == (budget.Usage{}) {
		return true
	}
	if !m.HasGroup(id) {
		added[budget.Groups].Add(1, len(id))
	}
	err := h.admit(c, added)
	if err != nil {
		reject(errOverBudget)
	}
	return err == nil
}

// newMember returns the state that a heartbeat with a member epoch adds.
func newMember(epoch int32) (added budget.Usage) {
	if epoch == 0 {
		added[budget.Members].Add(1, 0)
	}
	return added
}

// newClassicMember returns the state that a JoinGroup request adds.
func newClassicMember(req *kmsg.JoinGroupRequest) (added budget.Usage) {
	if req.MemberID == "" {
		added[budget.Members].Add(1, 0)
		for _, p := range req.Protocols {
			added[budget.Members].Add(0, len(p.Metadata))
		}
	}
	return added
}

// newShareMember is like newMember, and includes the share-partitions that a new group will
// create.
func (h *Handler) newShareMember(m *group.Machine, req *kmsg.ShareGroupHeartbeatRequest) budget.Usage {
	added := newMember(req.MemberEpoch)
	if req.MemberEpoch == 0 && !m.HasGroup(req.GroupID) {
		for _, name := range req.SubscribedTopicNames {
			if topic := h.Controller.Image().Topic(name); topic != nil {
				added[budget.SharePartitions].Add(len(topic.Partitions), 0)
			}
		}
	}
	return added
}

// newOffsets returns the state that a commit adds.
func newOffsets(m *group.Machine, req *kmsg.OffsetCommitRequest) (added budget.Usage) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			addOffset(&added, m.HasOffset(req.Group, t.Topic, p.Partition), p.Metadata)
		}
	}
	return added
}

// newTxnOffsets is newOffsets for a commit in a transaction.
func newTxnOffsets(m *group.Machine, req *kmsg.TxnOffsetCommitRequest) (added budget.Usage) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			addOffset(&added, m.HasOffset(req.Group, t.Topic, p.Partition), p.Metadata)
		}
	}
	return added
}

func addOffset(added *budget.Usage, exists bool, metadata *string) {
	switch {
	case exists:
	case metadata == nil:
		added[budget.Offsets].Add(1, 0)
	default:
		added[budget.Offsets].Add(1, len(*metadata))
	}
}
