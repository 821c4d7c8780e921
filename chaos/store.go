package chaos

import (
	"fmt"
	"slices"
	"time"
)

// The faults of the object store (Cluster.ObjectStore). Their targets are the nodes whose requests
// they affect. None of these changes or loses a stored object.
const (
	StoreOutage    Kind = "store-outage"
	StoreError     Kind = "store-error"
	StoreSlow      Kind = "store-slow"
	StoreHang      Kind = "store-hang"
	StoreLostReply Kind = "store-lost-reply"
	StoreLate      Kind = "store-late"
	StoreCorrupt   Kind = "store-corrupt"
	StoreStaleList Kind = "store-stale-list"
	StoreRetain    Kind = "store-retain"
	StoreThrottle  Kind = "store-throttle"
	StoreImpatient Kind = "store-impatient"
)

// The faults that destroy stored objects. They skip partitions in which they could destroy the last
// copy of a record (see Plan.MayDestroyObjects), so they weaken no guarantee.
const (
	StoreLose    Kind = "store-lose"
	StoreDamage  Kind = "store-damage"
	StoreReplace Kind = "store-replace"
)

// StoreOps lists the values of op, a parameter of the store's faults. A fault without op affects
// all requests.
var StoreOps = []string{"put", "get", "delete", "list"}

// ObjectStores is implemented by targets that can inject faults into their object store.
type ObjectStores interface{ SetStore(Act) error }

// storeStatuses lists the errors that the store can return. 404 is not a fault: a store returns it
// only for an object that does not exist.
var storeStatuses = []int{403, 500, 503}

// storeKinds returns the rows of the store's faults in the table of kinds.
func storeKinds() []kindSpec {
	op, writeOp := param{name: "op", validate: oneOf(StoreOps...)}, param{name: "op", validate: oneOf("put", "delete")}
	share := param{name: "share", validate: above(0.0, 1)}
	delay := param{name: "delay", need: required, validate: delays(time.Minute)}
	status := param{name: "status", need: required, validate: accepting(func(status int) bool {
		return slices.Contains(storeStatuses, status)
	}, "one of %v", storeStatuses)}
	rows := []kindSpec{
		{kind: StoreOutage, doc: "cut the links between the targets and the object store"},
		{kind: StoreError, params: []param{status, op, share}, doc: "reject a fraction (share, default: all) of the targets' store requests with an HTTP status"},
		{kind: StoreSlow, params: []param{delay, op, share}, doc: "delay the targets' store requests"},
		{kind: StoreHang, params: []param{op, share}, doc: "never respond to the targets' store requests, even after the fault has ended"},
		{kind: StoreLostReply, params: []param{writeOp, share}, doc: "apply the targets' uploads and deletions, but return an error"},
		{kind: StoreLate, params: []param{delay, writeOp, share}, doc: "return an error for the targets' uploads and deletions, and apply them after a delay"},
		{kind: StoreCorrupt, params: []param{share}, doc: "truncate the targets' downloads, or flip a bit in them; the objects stay intact"},
		{kind: StoreStaleList, doc: "make the targets' listings return the objects that existed when the fault began"},
		{kind: StoreRetain, params: []param{delay}, doc: "reject the targets' deletions of objects that are younger than a delay"},
		{kind: StoreThrottle, params: []param{delay}, doc: "reject a target's store requests with the status 503 for a delay after each accepted one"},
		{kind: StoreImpatient, params: []param{delay}, doc: "close the targets' uploads when they have been silent for a delay"},
		{kind: StoreLose, params: []param{share}, doc: "delete a fraction (share, default: all) of the objects whose records every replica has"},
		{kind: StoreDamage, params: []param{share}, doc: "truncate a fraction (share, default: all) of those objects, or flip a bit in them"},
		{kind: StoreReplace, doc: "delete all of those objects, and the backups"},
	}
	for i := range rows {
		r := &rows[i]
		r.on, r.traits, r.apply = onStore, gentle, actionOf(ObjectStores.SetStore)
		if r.kind.DestroysObjects() {
			r.traits, r.targets = r.traits|instant, everyNode
		} else {
			r.undo = r.apply
		}
	}
	return rows
}

// OnStore reports whether k acts only on the object store.
func (k Kind) OnStore() bool { return k.acts(onStore) }

// DestroysObjects reports whether k loses or damages stored objects.
func (k Kind) DestroysObjects() bool { return k == StoreLose || k == StoreDamage || k == StoreReplace }

// checkStore rejects tiered topics and store faults in a plan without an object store.
func (p *Plan) checkStore() error {
	if p.Cluster.ObjectStore {
		return nil
	}
	for _, t := range p.Cluster.Topics {
		if p.Tiers(t.Name) {
			return fmt.Errorf("topic %s has %s=true, which requires cluster.object_store", t.Name, tieredKey)
		}
	}
	for i, f := range p.Schedule {
		if f.Kind.OnStore() {
			return fmt.Errorf("schedule[%d]: %s requires cluster.object_store", i, f.Kind)
		}
	}
	return nil
}
