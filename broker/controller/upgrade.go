package controller

import (
	"cmp"
	"fmt"
	"slices"

	"odradek/broker/metadata"
)

// Only consecutive releases run together. A process of an earlier release is obsolete: it would
// ignore or misread what newer nodes write, such as the ACLs of a renamed topic.
//
// The registration of a process shows its release, but not whether it still runs. After an upgrade
// with all nodes stopped, every stored registration is obsolete, and some may stay forever. So nodes
// act only on evidence of a running process, which is a request from it, or a response to a probe
// with the incarnation ID of its registration:
//
//   - A starting node probes the obsolete registrations in its stored metadata, before it changes
//     any file or joins the quorum. It exits if one of these processes responds.
//   - It repeats that check with the current metadata, before it asks to be unfenced. This covers a
//     node with an empty disk, and processes that have started while this node was down.
//   - The active controller rejects the heartbeats and the registration of an obsolete process, with
//     an error on which all releases exit. Left running, a voter could become the active controller.
//   - A node that already serves never exits because of another node. If an obsolete voter wins an
//     election before it is rejected, the other nodes log that until the operator stops it.
//
// upgradeGuard makes these decisions, and outdated.go does the I/O.

// upgradeGuard decides whether a process may join the nodes that are running. It does no I/O.
type upgradeGuard struct {
	self    int32
	release metadata.Release
	// admitted is set once this process may ask to be unfenced. It is never cleared.
	admitted bool
}

// isObsolete reports whether a registration was made by a release that can't run with this one.
func (g *upgradeGuard) isObsolete(registration *metadata.Broker) bool {
	return registration != nil && registration.Release() < g.release-1
}

// suspects returns the obsolete registrations of other nodes, sorted by ID. The caller probes them.
func (g *upgradeGuard) suspects(image *metadata.Image) (suspects []*metadata.Broker) {
	for _, broker := range image.Brokers {
		if broker.ID != g.self && g.isObsolete(broker) {
			suspects = append(suspects, broker)
		}
	}
	slices.SortFunc(suspects, func(a, b *metadata.Broker) int { return cmp.Compare(a.ID, b.ID) })
	return suspects
}

// check returns the error with which this process must exit, given the suspects that responded to a
// probe. It returns nil if there are none.
func (g *upgradeGuard) check(running []*metadata.Broker) error {
	if len(running) == 0 {
		return nil
	}
	var ids []int32
	for _, broker := range running {
		ids = append(ids, broker.ID)
	}
	return fmt.Errorf("release %s can't join this cluster, because the nodes %v are running a release before %s. Start this node with its previous program, and %s",
		g.release, ids, g.release-1, g.advice())
}

// admit is like check, for an image that includes this process's registration. leader is the active
// controller, or -1 if it is unknown.
//
// While the leader's registration is obsolete, admit neither fails nor sets admitted. Either the
// leader is an obsolete process that has missed the probe, or it is about to register again.
func (g *upgradeGuard) admit(image *metadata.Image, leader int32, running []*metadata.Broker) error {
	if err := g.check(running); err != nil {
		return err
	}
	g.admitted = len(g.suspects(image)) == 0 || leader >= 0 && !g.isObsolete(image.Brokers[leader])
	return nil
}

// hasObsoleteLeader reports whether the active controller is an obsolete process that has started
// after this one. An earlier registration may be stale.
func (g *upgradeGuard) hasObsoleteLeader(image *metadata.Image, leader int32) bool {
	self, registration := image.Brokers[g.self], image.Brokers[leader]
	return self != nil && g.isObsolete(registration) && registration.Epoch > self.Epoch
}

// advice names the ways to upgrade a cluster that has obsolete nodes.
func (g *upgradeGuard) advice() string {
	return fmt.Sprintf("upgrade in steps, so that all nodes run %s first, or stop all nodes before you start any with %s (see docs/upgrading.md)", g.release-1, g.release)
}
