package answers

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/requests"
)

// producers checks producer IDs. Each is given to only one producer, or to one transactional ID.
// Within a transactional ID, each new producer gets a higher epoch than its predecessors, which
// fences them.
type producers struct {
	*Answers
	owners      map[int64]string // transactional ID of each producer ID; "" if it has none
	epochs      map[identity]*maxHistory
	mayLose     bool
	mayReuse    bool          // the faults may erase an allocated ID from every node
	longest     time.Duration // the longest transaction timeout
	timeoutByID map[int64]time.Duration
}

// TransactionMax returns the longest transaction timeout that any producer has requested.
func (a *Answers) TransactionMax() time.Duration { return a.producers.longest }

// TransactionTimeouts returns a map that always has the longest timeout of each producer ID.
func (a *Answers) TransactionTimeouts() map[int64]time.Duration { return a.producers.timeoutByID }

// identity is a producer ID and the transactional ID that it belongs to.
type identity struct {
	transactional string
	producer      int64
}

func newProducers(a *Answers) producers {
	_, rollback := a.Plan.MetadataRollback()
	return producers{
		Answers: a, timeoutByID: map[int64]time.Duration{}, owners: map[int64]string{}, epochs: map[identity]*maxHistory{}, mayLose: a.Plan.InternalMayBeLost(),
		mayReuse: rollback && len(a.Plan.Promises().MayLoseAcksAll) > 0,
	}
}

func (p *producers) onInitResponse(e *requests.Exchange, resp *kmsg.InitProducerIDResponse) {
	req := e.Kept.(*kmsg.InitProducerIDRequest)
	id := ""
	if req.TransactionalID != nil {
		id = *req.TransactionalID
		p.ownerships.onResponse(e, id, req.ProducerID, req.ProducerEpoch, resp.ErrorCode)
	}
	if resp.ErrorCode != 0 {
		return
	}
	owner, taken := p.owners[resp.ProducerID]
	if taken && !p.mayReuse && (id == "" || owner != id) {
		p.violate("producer-id-twice", e.Answered, "%s gave %s producer ID %d, which another producer already had", e.Server.Host, e.Client.Host, resp.ProducerID)
	}
	p.owners[resp.ProducerID] = id
	if id == "" {
		return
	}
	// Forget the offsets of the previous producer's open transaction. It may have been committed,
	// but no response confirmed that.
	delete(p.commits.open, id)
	p.ownerships.grant(e, id, resp.ProducerID, resp.ProducerEpoch)
	timeout := time.Duration(req.TransactionTimeoutMillis) * time.Millisecond
	p.longest, p.timeoutByID[resp.ProducerID] = max(p.longest, timeout), max(p.timeoutByID[resp.ProducerID], timeout)
	epochs := entry(p.epochs, identity{id, resp.ProducerID})
	resumes := req.ProducerID >= 0 // it may be retrying after a lost response
	if was, ok := epochs.before(e.Sent); ok && int64(resp.ProducerEpoch) <= was.value && !resumes && !p.mayLose {
		p.violate("producer-epoch-twice", e.Answered, "%s gave %s (transactional ID %s) epoch %d of producer ID %d, but epoch %d had been given out at %v",
			e.Server.Host, e.Client.Host, id, resp.ProducerEpoch, resp.ProducerID, was.value, sinceStart(was.at))
	}
	epochs.add(e.Answered, int64(resp.ProducerEpoch))
}

// ended records the epoch with which a producer continues after a transaction.
func (p *producers) ended(e *requests.Exchange, resp *kmsg.EndTxnResponse) {
	const bumping = 5 // from this version on, every transaction bumps the epoch (KIP-890)
	req := e.Kept.(*kmsg.EndTxnRequest)
	id := req.TransactionalID
	// The transaction is no longer pending. The commits check covers its offsets from this response
	// on or, if it is an error, from the response to the retry.
	p.unstable.ends(id)
	if resp.ErrorCode != 0 {
		p.ownerships.onResponse(e, id, req.ProducerID, req.ProducerEpoch, resp.ErrorCode)
		return
	}
	p.commits.ended(e, id, req.Commit)
	if e.Version < bumping || resp.ProducerID < 0 {
		p.ownerships.grant(e, id, req.ProducerID, req.ProducerEpoch)
		return
	}
	p.ownerships.grant(e, id, resp.ProducerID, resp.ProducerEpoch)
	p.owners[resp.ProducerID] = id
	entry(p.epochs, identity{id, resp.ProducerID}).add(e.Answered, int64(resp.ProducerEpoch))
}
