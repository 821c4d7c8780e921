package chaos

import "fmt"

// A Quorum says how the nodes' files name the controllers, which are the first three nodes. Real processes (package proc) always have
// controller.quorum.voters.
type Quorum struct {
	// Bootstrap has the files say it by controller.quorum.bootstrap.servers, which names addresses only, instead of by controller.quorum.voters. It is
	// for plans whose voters stay.
	Bootstrap bool `json:"bootstrap,omitempty"`
	// Alone is, with Bootstrap, a controller whose file names only itself, as that of a first node does which the others join; 0 for none.
	Alone int `json:"alone,omitempty"`
	// Single makes node 1 the only controller. Real processes ignore it.
	Single bool `json:"single,omitempty"`
}

// InitialVoters returns how many nodes, from the first on, vote in the metadata quorum when the
// cluster has formed.
func (c *Cluster) InitialVoters() int {
	if c.Quorum.Single {
		return 1
	}
	return min(c.Nodes, voters)
}

func (q *Quorum) check(nodes int) error {
	if q.Single {
		nodes = 1
	}
	if most := min(nodes, voters); q.Alone < 0 || q.Alone > most || q.Alone > 0 && !q.Bootstrap {
		return fmt.Errorf("alone %d: allowed are 0 to %d, and 0 without bootstrap", q.Alone, most)
	}
	return nil
}

// bootstrapSeeds is the share of seeds with Bootstrap.
const bootstrapSeeds = 0.2

func drawQuorum(p *Plan) {
	r := Stream(p.Seed, "quorum")
	if r.Float64() >= bootstrapSeeds || p.Cluster.Nodes < voters || len(p.VoterChanges)+len(p.Operations) > 0 {
		return
	}
	p.Cluster.Quorum.Bootstrap = true
	if r.IntN(2) == 0 && !p.Schedule.has(WipeDisk) { // with its disk the only one that knows the cluster could be lost
		p.Cluster.Quorum.Alone = between(r, 1, voters)
	}
}
