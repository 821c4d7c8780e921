package answers

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/requests"
)

// producers checks producer ids. Each is given to one producer, or to one transactional id; there, each producer that begins is given a later epoch
// than those before, by which they are fenced.
type producers struct {
	*Answers
	owners   map[int64]string // transactional ids; "" for a producer without
	epochs   map[identity]*told
	mayLose  bool
	mayReuse bool          // the faults may erase an allocated ID from every node
	longest  time.Duration // of the time-outs of transactions
}

// TransactionMax is the longest time-out that a transactional producer has asked for.
func (a *Answers) TransactionMax() time.Duration { return a.producers.longest }

// identity is a producer id that belongs to a transactional id.
type identity struct {
	transactional string
	producer      int64
}

func newProducers(a *Answers) producers {
	_, rollback := a.Plan.MetadataRollback()
	return producers{
		Answers: a, owners: map[int64]string{}, epochs: map[identity]*told{}, mayLose: a.Plan.InternalMayBeLost(),
		mayReuse: rollback && len(a.Plan.Promises().MayLoseAcksAll) > 0,
	}
}

func (p *producers) began(e *requests.Exchange, resp *kmsg.InitProducerIDResponse) {
	req := e.Kept.(*kmsg.InitProducerIDRequest)
	id := ""
	if req.TransactionalID != nil {
		id = *req.TransactionalID
		p.tenures.answered(e, id, req.ProducerID, req.ProducerEpoch, resp.ErrorCode)
	}
	if resp.ErrorCode != 0 {
		return
	}
	owner, taken := p.owners[resp.ProducerID]
	if taken && !p.mayReuse && (id == "" || owner != id) {
		p.violate("producer-id-twice", e.Answered, "%s gave %s producer id %d, which was given to another producer before", e.Server.Host, e.Client.Host, resp.ProducerID)
	}
	p.owners[resp.ProducerID] = id
	if id == "" {
		return
	}
	delete(p.commits.open, id) // if that transaction was committed after all, nobody was told
	p.tenures.begins(e, id, resp.ProducerID, resp.ProducerEpoch)
	p.longest = max(p.longest, time.Duration(req.TransactionTimeoutMillis)*time.Millisecond)
	epochs := at(p.epochs, identity{id, resp.ProducerID})
	resumes := req.ProducerID >= 0 // and may ask again, as it has not heard the answer
	if was, ok := epochs.before(e.Sent); ok && int64(resp.ProducerEpoch) <= was.value && !resumes && !p.mayLose {
		p.violate("producer-epoch-twice", e.Answered, "%s gave %s, with transactional id %s, epoch %d of producer id %d; epoch %d had been given at %v",
			e.Server.Host, e.Client.Host, id, resp.ProducerEpoch, resp.ProducerID, was.value, moment(was.at))
	}
	epochs.add(e.Answered, int64(resp.ProducerEpoch))
}

// ended takes the epoch with which a producer goes on after a transaction.
func (p *producers) ended(e *requests.Exchange, resp *kmsg.EndTxnResponse) {
	const bumping = 5 // the version from which on each transaction has an epoch of its own (KIP-890)
	req := e.Kept.(*kmsg.EndTxnRequest)
	id := req.TransactionalID
	p.unstable.ends(id) // from here on, or from the next attempt on, package commits knows what counts
	if resp.ErrorCode != 0 {
		p.tenures.answered(e, id, req.ProducerID, req.ProducerEpoch, resp.ErrorCode)
		return
	}
	p.commits.ended(e, id, req.Commit)
	if e.Version < bumping || resp.ProducerID < 0 {
		p.tenures.begins(e, id, req.ProducerID, req.ProducerEpoch)
		return
	}
	p.tenures.begins(e, id, resp.ProducerID, resp.ProducerEpoch)
	p.owners[resp.ProducerID] = id
	at(p.epochs, identity{id, resp.ProducerID}).add(e.Answered, int64(resp.ProducerEpoch))
}
