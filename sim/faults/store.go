package faults

import (
	"slices"

	"odradek/chaos"
	"odradek/sim/host"
	"odradek/sim/simstore"
)

// SetStore implements chaos.ObjectStores. An outage blocks links; the store's process injects the
// other faults.
func (t *Target) SetStore(act chaos.Act) error {
	if act.Fault.Kind == chaos.StoreOutage {
		return t.SetLinks(act)
	}
	line, err := simstore.FaultsLine(slices.DeleteFunc(slices.Clone(t.active), func(a chaos.Act) bool { return !a.Fault.Kind.OnStore() }))
	if f := act.Fault; f.Kind.DestroysObjects() {
		line, err = simstore.DestructionLine(simstore.Destruction{Kind: f.Kind, Share: f.Params.Share, Prefixes: t.Checks.RedundantTiers(f.At)})
	}
	if err == nil {
		t.Store.Say(line)
	}
	return err
}

// cutsStore reports whether a fault blocks the traffic between two machines because one of them is
// the object store.
func (t *Target) cutsStore(act chaos.Act, a, b *host.Node) bool {
	return act.Fault.Kind == chaos.StoreOutage && (a == t.Store && act.Hits(t.number(b)) || b == t.Store && act.Hits(t.number(a)))
}
