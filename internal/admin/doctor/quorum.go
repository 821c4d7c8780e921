package doctor

import (
	"fmt"
	"time"

	"github.com/dustin/go-humanize/english"
)

// voterSilence is how long a voter may be silent before it counts as lost. It is much longer than
// an election.
const voterSilence = 30 * time.Second

// noController reports a metadata quorum without a leader. When that happens, it is the cause of
// most other findings.
func noController(c *Cluster) []Finding {
	if !c.NoController {
		return nil
	}
	const effect = "no leader can be elected, no ISR can shrink, and no topic or setting can change"
	var missing []string
	for _, v := range c.Voters {
		if v.Probed && !v.Reachable {
			missing = append(missing, v.name())
		}
	}
	if len(missing) == 0 || len(c.Voters)-len(missing) > len(c.Voters)/2 {
		return []Finding{{Critical, "the metadata quorum has no active controller: " + effect,
			"Check that a majority of its voters run and can reach each other's controller listeners, and read their logs: a voter that was declared restored waits for all others"}}
	}
	return []Finding{{Critical,
		fmt.Sprintf("the metadata quorum has no majority that can be reached from here, as %d of %d voters %s unreachable (%s): %s", len(missing), len(c.Voters), english.PluralWord(len(missing), "is", "are"), list(missing), effect),
		"Start these voters with their volumes mounted, or restore the network to them. They may be working without the nodes that respond here, " +
			"so run doctor on their machines too. Only if their disks are lost permanently, follow docs/recovery.md on a surviving node: odradek quorum recover --data DIR"}}
}

func (v Voter) name() string {
	name := fmt.Sprintf("node %d", v.ID)
	if v.ID < 0 {
		name = "an unregistered node"
	}
	if v.Address != "" {
		name += " at " + v.Address
	}
	return name
}

// isLost reports whether a voter is unavailable. A voter that the active controller has never heard
// from is not lost if a probe has reached it, because a newly elected controller has no heartbeats
// yet.
func (c *Cluster) isLost(v Voter) bool {
	if v.Probed {
		return !v.Reachable && !c.isBehindCut(v) || v.Silent > voterSilence || v.ID < 0
	}
	return v.Silent > voterSilence || v.Silent < 0 && !c.isUp(v.ID)
}

// isBehindCut reports whether the active controller has heard from a voter while its probe was failing.
func (c *Cluster) isBehindCut(v Voter) bool {
	return v.Probed && !v.Reachable && v.Silent >= 0 && v.Silent < c.ProbeTime
}

func cutVoters(c *Cluster) (found []Finding) {
	prober := "a broker"
	if c.Prober >= 0 {
		prober = fmt.Sprintf("node %d", c.Prober)
	}
	for _, v := range c.Voters {
		if c.isBehindCut(v) {
			found = append(found, Finding{Warning,
				fmt.Sprintf("the link from %s to %s is cut: that voter runs, and reaches the active controller", prober, v.name()),
				"Check the routes and firewalls between their machines or zones"})
		}
	}
	return found
}

func lostVoters(c *Cluster) (found []Finding) {
	if c.NoController {
		// Voters can't be removed without a controller, and noController already names the missing
		// ones.
		return nil
	}
	var lost []int32
	for _, v := range c.Voters {
		if c.isLost(v) {
			lost = append(lost, v.ID)
		}
	}
	more := (len(c.Voters)-1)/2 - len(lost)
	effect := fmt.Sprintf("the quorum survives %d more %s", more, english.PluralWord(more, "failure", "failures"))
	if more <= 0 {
		effect = "the next failure blocks all metadata changes"
	}
	for _, id := range lost {
		f := Finding{Warning, fmt.Sprintf("node %d is a voter of the metadata quorum and is unavailable; %s", id, effect),
			fmt.Sprintf("Check that it runs, and that the other nodes reach its controller listener. If it is permanently lost: odradek quorum remove-controller --controller-id %d", id)}
		if id < 0 {
			f.What = "a voter of the metadata quorum has never registered; " + effect
			f.Remedy = "Start it, or remove it by the directory ID that odradek quorum describe shows: odradek quorum remove-controller --controller-id -1 --controller-directory-id ID"
		}
		found = append(found, f)
	}
	return found
}

func quorumSize(c *Cluster) []Finding {
	switch n := len(c.Voters); {
	case c.NoController:
	case n == 1 && len(c.Nodes) > 1:
		return []Finding{{Warning, "the metadata quorum has only one voter: if it fails, no metadata can change, and its disk has the only authoritative copy",
			"Add two more voters: odradek quorum add-controller --controller-id ID"}}
	case n > 1 && n%2 == 0:
		return []Finding{{Advice, fmt.Sprintf("the metadata quorum has %d voters, and tolerates no more failures than with %d", n, n-1),
			"Add or remove a voter"}}
	}
	return nil
}
