package answers

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/requests"
)

// replicationErrors are the codes with which a leader reports that it cannot store or replicate a write.
var replicationErrors = []int16{kerr.RequestTimedOut.Code, kerr.NotEnoughReplicas.Code, kerr.NotEnoughReplicasAfterAppend.Code, kerr.KafkaStorageError.Code}

// overtakesMessage accompanies NOT_ENOUGH_REPLICAS if the leader only wants the producer to retry.
const overtakesMessage = "the producer's previous batch may have failed, so it must retry in order"

// checkUnaffected checks service while faults last: a partition must accept writes if no fault affects its
// in-sync replicas or the controller. Transactional writes also depend on a coordinator, and are left out.
func (a *Answers) checkUnaffected(e *requests.Exchange, resp *kmsg.ProduceResponse) {
	if _, calm := a.Calm.SinceFaults(); calm || e.Kept.(*kmsg.ProduceRequest).TransactionID != nil || !oracle.Tight(a.Plan) {
		return
	}
	for _, topic := range resp.Topics {
		id, known := a.topic(topic.Topic, topic.TopicID)
		for _, part := range topic.Partitions {
			p := history.Partition{Topic: a.names[id], Index: part.Partition}
			if !known || a.mayLack(e, partitionID{id, p.Index}) || !a.isUnaffected(e, p) {
				continue
			}
			a.View.Ledger.Examined("unaffected-fails")
			if part.ErrorMessage != nil && *part.ErrorMessage == overtakesMessage {
				a.View.Ledger.Excuse("unaffected-fails", oracle.MayOvertake, p.String())
			} else if slices.Contains(replicationErrors, part.ErrorCode) {
				a.violate("unaffected-fails", e.Answered, "%s: %s failed a write with %s, although no fault affects the in-sync replicas or the controller",
					p, e.Server.Host, kerr.TypedErrorForCode(part.ErrorCode).Message)
			}
		}
	}
}

// isUnaffected reports whether a request has reached the leader of a partition whose in-sync replicas
// suffice, and have been free of faults since well before the request.
func (a *Answers) isUnaffected(e *requests.Exchange, p history.Partition) bool {
	line, _ := a.View.Partition(p.Topic, int(p.Index))
	_, changed := a.View.Replicas(p.Topic, p.Index)
	controller, _ := a.View.Controller()
	spared := func(node int) bool { return a.Calm.Spares(node, clock.Time(e.Sent)) }
	voters := 0
	for node := 1; node <= a.Plan.Cluster.InitialVoters(); node++ {
		if spared(node) {
			voters++
		}
	}
	return changed < clock.Time(e.Sent).Add(-errorMax) && a.View.KnowsItLeads(e.Server.Host, p.Topic, int(p.Index), clock.Time(e.Sent).Add(-errorMax)) &&
		len(line.ISR) >= a.Plan.MinInsyncReplicasMax(p.Topic) && !slices.ContainsFunc(line.ISR, func(id int32) bool { return !spared(int(id)) }) &&
		spared(controller) && len(a.Plan.VoterChanges) == 0 && 2*voters > a.Plan.Cluster.InitialVoters()
}
