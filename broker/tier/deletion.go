package tier

import (
	"cmp"
	"slices"
	"time"

	"odradek/broker/tier/format"
)

// deletionWait is how long a round waits for a deletion, which then continues in the background.
// That is safe, because no later manifest can refer to an object once it is garbage.
const deletionWait = time.Second

// deletions are those that a round has stopped waiting for.
type deletions struct {
	running []*deletion
	// failure is the last error since a sweep has left no garbage.
	failure error
}

// deletion deletes the objects with the sorted keys. err is set before done is closed.
type deletion struct {
	keys []string
	done chan struct{}
	err  error
}

// collect forgets the deletions that have finished, and reports whether all have succeeded.
func (ds *deletions) collect() (succeeded bool) {
	var failure error
	ds.running = slices.DeleteFunc(ds.running, func(d *deletion) bool {
		select {
		case <-d.done:
			failure = cmp.Or(d.err, failure)
			return true
		default:
			return false
		}
	})
	ds.failure = cmp.Or(failure, ds.failure)
	return failure == nil && len(ds.running) == 0
}

// includes reports whether an object is being deleted.
func (ds *deletions) includes(key string) bool {
	return slices.ContainsFunc(ds.running, func(d *deletion) bool {
		_, found := slices.BinarySearch(d.keys, key)
		return found
	})
}

// deleteObjects deletes the partition's objects with the given names. It reports whether they are
// gone, and no earlier deletion is still running.
func (l *Leader) deleteObjects(names []string) (gone bool) {
	ds, d := &l.schedule.deletions, &deletion{done: make(chan struct{})}
	ds.collect()
	for _, name := range names {
		if key := l.partition.Prefix() + name; !ds.includes(key) {
			d.keys = append(d.keys, key)
		}
	}
	if len(d.keys) == 0 {
		return ds.collect()
	}
	slices.Sort(d.keys)
	if !l.node.spawn(func() {
		defer close(d.done)
		_, d.err = format.DeleteObjects(l.ctx, l.node.store, d.keys)
	}) {
		return false
	}
	ds.running = append(ds.running, d)
	timer := time.NewTimer(deletionWait)
	defer timer.Stop()
	select {
	case <-d.done:
	case <-timer.C:
	}
	return ds.collect()
}

// deleteReplaced deletes the objects of a manifest that its committed successor does not use. It
// leaves what it can't delete to the next sweep, and everything if another manifest may need it.
func (l *Leader) deleteReplaced(replaced, committed *format.Manifest) {
	l.mu.Lock()
	displaced := l.displaced != nil
	l.mu.Unlock()
	if names := replaced.Superseded(committed); displaced || !l.schedule.reviewed || !l.deleteObjects(names) {
		l.disown(names...)
		l.schedule.sweepAt = time.Time{}
	}
}
