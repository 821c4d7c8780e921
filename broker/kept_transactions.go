package broker

import (
	"context"
	"sync"
	"time"

	"odradek/broker/internal/history"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
	"odradek/broker/txn"
)

const (
	// outcomeTimeout limits one attempt to store a transaction's outcome.
	outcomeTimeout = 2 * time.Second
	// deletionLagMs allows for leaders that still accept records after a deletion. It applies only
	// to transactions that their producer epoch identifies.
	deletionLagMs = 2000
)

// deletion is a kept topic.
type deletion struct {
	kept.Topic
	// latestMs is not before the deletion on this node's clock, which may be ahead of the controller's.
	latestMs int64
}

// keptNames indexes the kept topics of the latest image by name.
type keptNames struct {
	mu     sync.Mutex
	image  *metadata.Image
	byName map[string][]deletion
}

func (k *keptNames) of(img *metadata.Image, now time.Time) map[string][]deletion {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.image == img {
		return k.byName
	}
	before := k.byName
	k.image, k.byName = img, map[string][]deletion{}
	for t := range kept.All(img) {
		d := deletion{t, max(t.DeletedMs(), now.UnixMilli())}
		for _, known := range before[t.Name()] {
			if known.ID == t.ID && known.DeletedMs() == t.DeletedMs() {
				d.latestMs = known.latestMs
			}
		}
		k.byName[t.Name()] = append(k.byName[t.Name()], d)
	}
	return k.byName
}

// outcomeRequests returns the requests that store how a transaction has ended with the deleted
// topics in which it may be open.
func (k *keptNames) outcomeRequests(img *metadata.Image, e txn.Ending, now time.Time) (requests []*history.Request) {
	outcome, startMs := kept.Outcome{ProducerID: e.ProducerID, Epoch: e.ProducerEpoch, Committed: e.Committed}, e.StartMs
	if e.Bumped {
		outcome.Epoch, startMs = outcome.Epoch-1, startMs-deletionLagMs
	}
	byName := k.of(img, now)
	for i, partition := range e.Partitions {
		if i > 0 && partition.Topic == e.Partitions[i-1].Topic {
			continue
		}
		for _, d := range byName[partition.Topic] {
			if startMs <= d.latestMs && d.OutcomeRecord(outcome) != nil {
				requests = append(requests, &history.Request{TopicID: d.ID, Outcome: new(outcome)})
			}
		}
	}
	return requests
}

// storeOutcome stores how a transaction has ended with its deleted topics. After a restore, their
// leaders write the markers.
func (b *Broker) storeOutcome(names *keptNames, e txn.Ending) error {
	for _, req := range names.outcomeRequests(b.controller.Image(), e, time.Now()) {
		ctx, cancel := context.WithTimeout(context.Background(), outcomeTimeout)
		err := req.Send(ctx, b.controller)
		if cancel(); err != nil {
			return err
		}
	}
	return nil
}
