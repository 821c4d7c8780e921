package chaos

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"time"
)

// One seed in maintenanceEvery takes a node down for maintenance (see downnodes.go). The first
// seeds are exempt, because short campaigns have few mixed plans.
const maintenanceEvery, maintenanceRemainder = 27, 23

// outageInterval is the time between two outages of a maintenance plan, in which the cluster recovers.
const outageInterval = Duration(9 * time.Second)

// generateMaintenance generates a plan in which one node stays down from the start of the faults.
// The others then repeatedly crash or lose power together.
func generateMaintenance(seed uint64, total time.Duration) Plan {
	p := Plan{Version: PlanVersion, Seed: seed, Phases: phasesOf(max(total, RunMin))}
	r := Stream(seed, "maintenance")
	p.Cluster = randomCluster(r)
	p.Cluster.Nodes = between(r, 3, 4)
	// Short timeouts leave time for several outages. The guest's limit on unclean recovery would hide
	// a needless wait, so the plan has the broker's default.
	maps.Copy(p.Cluster.Config, map[string]string{
		"broker.session.timeout.ms":             "2000",
		"broker.heartbeat.interval.ms":          "500",
		"controller.quorum.fetch.timeout.ms":    "700",
		"controller.quorum.election.timeout.ms": "350",
		leaderRecoveryKey:                       "1000",
		uncleanRecoveryKey:                      strconv.FormatInt(math.MaxInt64, 10),
	})
	for i := range p.Cluster.Topics {
		t := &p.Cluster.Topics[i]
		insync := between(r, 1, p.Cluster.Nodes-1)
		t.ReplicationFactor = between(r, insync+1, p.Cluster.Nodes)
		t.Config["min.insync.replicas"], t.Config["flush.messages"] = strconv.Itoa(insync), "1"
	}
	generateClients(r, &p)

	down := between(r, 1, p.Cluster.Nodes)
	others := slices.Delete(Everyone.numbers(&p.Cluster), down-1, down)
	p.Schedule = Schedule{{At: p.Phases.Calm, Kind: Crash, Target: Node(down), Stays: true}}
	const outageMaxMs = 2000
	for at := p.Phases.Calm + p.Cluster.fencingTime(); at+millis(outageMaxMs) <= p.Phases.FaultsEnd(); at += outageInterval {
		for _, number := range others {
			kind := weighted(r, []option[Kind]{{PowerLoss, 60}, {Crash, 40}})
			p.Schedule = append(p.Schedule, Fault{At: at, For: millis(between(r, 100, outageMaxMs)), Kind: kind, Target: Node(number)})
		}
	}
	p.Schedule.sort()
	p.fitRecords()
	return p
}
