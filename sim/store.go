package sim

import (
	"fmt"

	"odradek/internal/harness/simstore"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// objectStore is the machine of a plan's object store. For network faults, it counts as a client.
type objectStore struct {
	machine *host.Node // nil if the plan has no store
	journal simstore.JournalReader
}

const (
	storeIP      = "10.0.5.1"
	storeAddress = storeIP + ":9000"
)

// useStore connects a broker to the plan's object store, if there is one.
func (t tasks) useStore(task *guest.Task) {
	if t.plan.Cluster.ObjectStore && !t.layout.IsCopy() {
		task.Store, task.Settings["remote.log.storage.url"] = storeAddress, "s3://simulated"
	}
}

// startStore adds and starts the object store. It runs until the simulation ends.
func (r *run) startStore() (err error) {
	if !r.plan.Cluster.ObjectStore {
		return nil
	}
	if r.store.machine, err = r.add(storeIP, guest.Task{Role: guest.RoleStore, Name: "store", Seed: r.plan.Seed, Store: storeAddress}); err != nil {
		return err
	}
	r.target.Store = r.store.machine
	return r.store.machine.Start()
}

// storeStdout passes a line of the store's journal to the checks.
func (r *run) storeStdout(at clock.Time, line []byte) {
	change, err := r.store.journal.Read(line)
	switch {
	case change == nil:
	case change.Destroyed:
		r.log("store", at, fmt.Sprintf("destroy %s, lost: %t", change.Key, change.Deleted))
		r.checks.ObjectDestroyed(change.Key, change.Deleted)
	case change.Deleted:
		r.log("store", at, "delete "+change.Key)
		r.checks.ObjectDeleted(at, change.Key)
	default:
		r.log("store", at, fmt.Sprintf("put %s, %d bytes", change.Key, len(change.Content)))
		err = r.checks.ObjectStored(at, change.Key, change.Content)
	}
	if err != nil {
		r.fail(err)
	}
}

// tierReported passes a broker's report about a tier to the checks.
func (r *run) tierReported(n *host.Node, at clock.Time, line guest.Line) {
	if line.Event != guest.EventTier {
		return
	}
	r.log(n.Name(), at, fmt.Sprintf("tier of %s-%d: %+v", line.Topic, line.Partition, *line.Tier))
	if err := r.checks.TierReported(at, line); err != nil {
		r.fail(err)
	}
	r.checks.TierKnownTo(n.Name(), line)
}
