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
	// deletionLagMs allows for leaders that still accept records after a deletion, and for clock
	// skew. It applies only to transactions that their producer epoch identifies.
	deletionLagMs = 2000
)

// keptNames indexes the kept topics of the latest image by name.
type keptNames struct {
	mu     sync.Mutex
	image  *metadata.Image
	byName map[string][]kept.Topic
}

func (k *keptNames) of(img *metadata.Image) map[string][]kept.Topic {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.image != img {
		k.image, k.byName = img, map[string][]kept.Topic{}
		for t := range kept.All(img) {
			k.byName[t.Name()] = append(k.byName[t.Name()], t)
		}
	}
	return k.byName
}

// storeOutcome stores how a transaction has ended with the deleted topics in which it may be open.
// After a restore, their leaders write the markers.
func (b *Broker) storeOutcome(names *keptNames, e txn.Ending) error {
	outcome, startMs := kept.Outcome{ProducerID: e.ProducerID, Epoch: e.ProducerEpoch, Committed: e.Committed}, e.StartMs
	if e.Bumped {
		outcome.Epoch, startMs = outcome.Epoch-1, startMs-deletionLagMs
	}
	byName := names.of(b.controller.Image())
	for i, partition := range e.Partitions {
		if i > 0 && partition.Topic == e.Partitions[i-1].Topic {
			continue
		}
		for _, t := range byName[partition.Topic] {
			if startMs > t.DeletedMs() || t.OutcomeRecord(outcome) == nil {
				continue
			}
			ctx, cancel := context.WithTimeout(context.Background(), outcomeTimeout)
			err := (&history.Request{TopicID: t.ID, Outcome: new(outcome)}).Send(ctx, b.controller)
			if cancel(); err != nil {
				return err
			}
		}
	}
	return nil
}
