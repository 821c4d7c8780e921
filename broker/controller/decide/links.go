package decide

import (
	"cmp"
	"slices"
)

// searchStepsMax limits the search for the largest connected set, which is NP-hard. The result is exact
// for up to twelve brokers with arbitrary cuts, and for any number of brokers in a few zones.
const searchStepsMax = 1 << 10

// cuts maps a broker to the brokers that it can't reach, or that can't reach it, in ascending order.
type cuts map[int32]nodeSet

// cutsAmong returns the failed links between the given brokers.
func (e Evidence) cutsAmong(brokers nodeSet) cuts {
	c := cuts{}
	for _, node := range brokers {
		for _, peer := range brokers.where(nodeSet(e.Heartbeats[node].Unreachable).has).minus(nodeSet{node}) {
			c[node], c[peer] = append(c[node], peer), append(c[peer], node)
		}
	}
	for node, peers := range c {
		slices.Sort(peers)
		c[node] = slices.Compact(peers)
	}
	return c
}

// largestConnected returns the largest subset of the sorted brokers that has no cut link. Among sets of
// equal size, it chooses the one with the lowest cost, and then the one with the lowest IDs.
func (c cuts) largestConnected(brokers nodeSet, cost func(nodeSet) int) (best nodeSet) {
	steps := 0
	var search func(set nodeSet)
	search = func(set nodeSet) {
		if len(set) < len(best) || best != nil && steps > searchStepsMax {
			return
		}
		steps++
		var worst int32
		var worstPeers nodeSet
		for _, node := range set {
			peers := c[node].where(func(peer int32) bool { _, found := slices.BinarySearch(set, peer); return found })
			if len(peers) > len(worstPeers) {
				worst, worstPeers = node, peers
			}
		}
		if len(worstPeers) > 0 { // Either this broker is left out, or all that it is cut from.
			search(set.minus(nodeSet{worst}))
			search(set.minus(worstPeers))
		} else if cmp.Or(len(best)-len(set), cost(set)-cost(best), slices.Compare(set, best)) < 0 {
			best = set
		}
	}
	search(brokers)
	return best
}
