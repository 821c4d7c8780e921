package controller

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/controller/decide"
	"odradek/broker/metadata"
)

// probation is the state with which the active controller handles metadata that was restored from a
// backup.
//
// Restored metadata may list replicas as in sync that have since fallen behind, and a single
// election from such an ISR loses records. Unless the restore was declared (restored.go), only a
// node with newer metadata can reveal it.
// So a controller whose process no earlier leader has registered first waits briefly for requests
// from the running brokers. If any broker has newer metadata, the controller clears the ISRs, and
// elects leaders by comparing the replicas' logs (decide.Plan.DistrustISRs).
//
// It never does that for a partition that may have acknowledged records since the restore, because a
// log from before the restore could overwrite them. That is the case if:
//
//   - this controller has made a newly registered process its leader;
//   - it has a leader after the probation period, when the sessions from the backup have expired;
//   - any broker has registered with an earlier controller since the restore. The metadata does not
//     show which partitions had a leader then, except that none has committed records while the node
//     with the newer metadata was absent and in its ELR.
type probation struct {
	until time.Time // the end of the probation period, or zero
	// first is the metadata with which this controller was elected, and lastRegistration is the version
	// of the last registration of a broker in it.
	first            *metadata.Image
	lastRegistration uint64
	// unused has the partitions that are not known to have had a leader since a restore.
	unused map[partitionKey]bool
	// rolledBack is set once it is known that the quorum has lost committed metadata.
	rolledBack bool
}

func newProbation(image *metadata.Image) probation {
	p := probation{first: image, unused: map[partitionKey]bool{}}
	for _, broker := range image.Brokers {
		if broker.Serves() {
			p.lastRegistration = max(p.lastRegistration, min(uint64(broker.Epoch), image.Version))
		}
	}
	for topic := range image.AllTopics() {
		for index := range topic.Partitions {
			p.unused[partitionKey{topic.ID, int32(index)}] = true
		}
	}
	return p
}

// observeLoss handles the history of a node that has had metadata which the quorum lacks.
func (p *probation) observeLoss(image *metadata.Image, node int32, lost metadata.History) {
	if p.rolledBack = true; len(p.unused) == 0 || !lost.Lacks(image, p.lastRegistration) {
		return
	}
	broker := p.first.Brokers[node]
	wasAbsent := broker != nil && !lost.Lacks(image, uint64(broker.Epoch))
	maps.DeleteFunc(p.unused, func(key partitionKey, _ bool) bool {
		return !wasAbsent || !slices.Contains(p.first.TopicByID(key.topic).Partition(key.index).ELR, node)
	})
}

// observeChange handles a committed change of a partition. image is the result of the whole batch:
// a leader that the same batch has replaced never led.
func (p *probation) observeChange(image *metadata.Image, key partitionKey) {
	topic := image.TopicByID(key.topic)
	if !p.unused[key] || topic == nil {
		return
	}
	if leader := image.Brokers[topic.Partition(key.index).Leader]; leader != nil && uint64(leader.Epoch) > p.first.Version {
		delete(p.unused, key)
	}
}

// beginProbation starts the probation period (see probation), unless an earlier leader has
// registered this process. It then holds back incoming requests, and returns them once every
// unfenced broker has sent a heartbeat or registration, or is known to be dead. It waits for at
// most bootstrapGrace.
func (a *active) beginProbation(image *metadata.Image) (held []*pending) {
	a.probation = newProbation(image)
	if self := image.Brokers[a.c.cfg.NodeID]; self != nil && self.IncarnationID == a.c.incarnation {
		return nil
	}
	a.probation.until, a.probation.rolledBack = time.Now().Add(a.c.cfg.SessionTimeout), a.c.voteGuard.status().rolledBack
	awaited := map[int32]bool{}
	for id, broker := range image.Brokers {
		if !broker.Fenced && id != a.c.cfg.NodeID {
			awaited[id] = true
		}
	}
	limit := time.NewTimer(bootstrapGrace)
	defer limit.Stop()
	for len(awaited) > 0 && !a.probation.rolledBack && len(held) < requestsPerBatchMax {
		select {
		case <-a.ctx.Done():
			return held
		case <-limit.C:
			return held
		case fn := <-a.events:
			fn()
		case <-a.queue.wake:
			held = append(held, a.takeRequests()...)
		}
		for _, id := range a.pendingFences {
			delete(awaited, id)
		}
		for _, p := range held {
			switch req := p.req.(type) {
			case *kmsg.BrokerHeartbeatRequest:
				delete(awaited, req.BrokerID)
			case *kmsg.BrokerRegistrationRequest:
				delete(awaited, req.BrokerID)
			}
		}
	}
	return held
}

// decideRollback adds the changes that are needed after a metadata rollback to a plan. It skips the
// leader epochs and producer IDs that the batch's requests report as used (see decide.Floor). When
// a rollback is detected, it also clears the ISRs that the probation allows, so that the replicas'
// logs are compared before leaders are elected. It reports whether it did.
func (a *active) decideRollback(plan *decide.Plan, batch []*pending, now time.Time) (distrusted bool) {
	for _, p := range batch {
		s, ok := historyReportOf(p.req)
		if !ok || s.floor == (decide.Floor{}) {
			continue
		}
		plan.RaiseTo(s.floor)
		if s.gaveUp {
			plan.RecordFloor(s.node, s.floor)
		}
		if s.floor.LeaderEpoch > 0 {
			a.probation.observeLoss(a.c.Image(), s.node, s.history)
		}
	}
	if !a.probation.rolledBack || len(a.probation.unused) == 0 {
		return false
	}
	a.c.cfg.Logger.Warn("the metadata went back in time: comparing the logs of the partitions that have had no leader since")
	plan.DistrustISRsOf(func(topicID metadata.UUID, index int32, partition *metadata.Partition) bool {
		return a.probation.unused[partitionKey{topicID, index}] && (partition.Leader == metadata.NoLeader || !now.After(a.probation.until))
	})
	plan.RaiseTo(decide.Floor{ProducerID: producerIDsByClock(now)})
	return true
}
