package chaos

import "slices"

// Clients stands for all clients in a [Link]. Nodes are numbered from 1.
const Clients = 0

// A Link is one direction of the traffic between two nodes, or between a node and [Clients].
type Link struct{ From, To int }

// Links returns the directed links that a fault with the given targets affects, in a cluster of
// nodes 1 to n. The result is sorted and has no duplicates.
func Links(f Fault, targets []int, n int) []Link {
	r := f.Kind.spec()
	if r == nil || r.links == nil {
		return nil
	}
	var pairs []Link
	for a := 1; a <= n; a++ {
		for b := 1; b <= n; b++ {
			if a != b && r.links(f, Link{a, b}, targets, n) {
				pairs = append(pairs, Link{a, b})
			}
		}
		if f.Params.Clients && slices.Contains(targets, a) {
			if f.Params.Direction != "out" {
				pairs = append(pairs, Link{Clients, a})
			}
			if f.Params.Direction != "in" {
				pairs = append(pairs, Link{a, Clients})
			}
		}
	}
	slices.SortFunc(pairs, func(x, y Link) int {
		if x.From != y.From {
			return x.From - y.From
		}
		return x.To - y.To
	})
	return pairs
}

// A linkRule reports whether a fault affects the link between two nodes, in a cluster of nodes 1 to
// n.
type linkRule func(f Fault, l Link, targets []int, n int) bool

// touching matches links that start or end at a target.
func touching(_ Fault, l Link, targets []int, _ int) bool {
	return slices.Contains(targets, l.From) || slices.Contains(targets, l.To)
}

// crossing matches links with exactly one end at a target.
func crossing(_ Fault, l Link, targets []int, _ int) bool {
	return slices.Contains(targets, l.From) != slices.Contains(targets, l.To)
}

// directed matches links to a target or from a target, depending on the fault's direction.
func directed(f Fault, l Link, targets []int, _ int) bool {
	if f.Params.Direction == "in" {
		return slices.Contains(targets, l.To)
	}
	return slices.Contains(targets, l.From)
}

// betweenHalves matches links between the two halves of the nodes that are not targets.
func betweenHalves(f Fault, l Link, targets []int, n int) bool {
	return !touching(f, l, targets, n) && half(l.From, targets, n) != half(l.To, targets, n)
}

// acrossRing matches links between nodes that are not neighbours on the ring of node numbers.
func acrossRing(_ Fault, l Link, _ []int, n int) bool {
	return ringDistance(l.From, l.To, n) > n/2/2+n/2%2
}

// half returns 0 if a node is in the lower-numbered half of the nodes other than the bridge, and 1
// otherwise.
func half(node int, bridge []int, n int) int {
	rank, others := 0, 0
	for id := 1; id <= n; id++ {
		if slices.Contains(bridge, id) {
			continue
		}
		if id < node {
			rank++
		}
		others++
	}
	if rank < (others+1)/2 {
		return 0
	}
	return 1
}

// ringDistance returns the number of steps between two nodes on the ring of node numbers. A node
// that reaches its neighbours up to ceil((n/2)/2) steps away on either side reaches at least n/2
// others, and forms a majority with them.
func ringDistance(a, b, n int) int {
	d := (a - b + n) % n
	return min(d, n-d)
}
