package parts

import (
	"fmt"

	"odradek/sim/clock"
	"odradek/sim/faults"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/simstore"
)

// objectStore is the machine of a plan's object store. For network faults, it counts as a client.
type objectStore struct {
	*Context
	journal simstore.JournalReader
}

const (
	storeIP      = "10.0.5.1"
	storeAddress = storeIP + ":9000"
)

// Store runs the plan's object store, and passes its changes to the checks.
func Store(c *Context) Part {
	if !c.Plan.Cluster.ObjectStore {
		return Part{}
	}
	s := &objectStore{Context: c}
	return Part{Prepare: s.start, Reported: s.tierReported, Configure: func(task *guest.Task, _ int, layout faults.Layout) {
		if !layout.IsCopy() {
			useStore(task)
		}
	}}
}

// useStore connects a broker to the object store.
func useStore(task *guest.Task) {
	task.Store, task.Settings["remote.log.storage.url"] = storeAddress, "s3://simulated"
}

// start adds and starts the object store. It runs until the simulation ends.
func (s *objectStore) start() (err error) {
	task := guest.Task{Role: guest.RoleStore, Name: "store", Seed: s.Plan.Seed, Store: storeAddress}
	if s.Faults.Store, err = s.Add(storeIP, task, Handlers{Stdout: s.stdout}); err != nil {
		return err
	}
	return s.Faults.Store.Start()
}

// stdout passes a line of the store's journal to the checks.
func (s *objectStore) stdout(at clock.Time, line []byte) {
	change, err := s.journal.Read(line)
	switch {
	case change == nil:
	case change.Destroyed:
		s.Log("store", at, fmt.Sprintf("destroy %s, lost: %t", change.Key, change.Deleted))
		s.Checks.ObjectDestroyed(change.Key, change.Deleted)
	case change.Deleted:
		s.Log("store", at, "delete "+change.Key)
		s.Checks.ObjectDeleted(at, change.Key)
	default:
		s.Log("store", at, fmt.Sprintf("put %s, %d bytes", change.Key, len(change.Content)))
		err = s.Checks.ObjectStored(at, change.Key, change.Content)
	}
	if err != nil {
		s.Fail(err)
	}
}

// tierReported passes a broker's report about a tier to the checks.
func (s *objectStore) tierReported(n *host.Node, at clock.Time, line guest.Line) {
	if line.Event != guest.EventTier {
		return
	}
	s.Log(n.Name(), at, fmt.Sprintf("tier of %s-%d: %+v", line.Topic, line.Partition, *line.Tier))
	if err := s.Checks.TierReported(at, line); err != nil {
		s.Fail(err)
	}
	s.Checks.TierKnownTo(n.Name(), line)
}
