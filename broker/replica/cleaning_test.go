package replica

import (
	"math"
	"testing"

	"odradek/broker/commitlog/cleaner"
	"odradek/broker/config"
)

// A replica that goes offline just before its round of compaction must be cleaned again once it is
// back.
func TestCleaningOfflineReplicaClearsCleaningFlag(t *testing.T) {
	m := &Manager{ctx: t.Context()}
	p := newPartition(identity{manager: m})
	p.compactor.running = true
	p.compactor.clean(cleaner.Plan{})
	if p.compactor.running {
		t.Error("the replica is still marked as being cleaned")
	}
}

func TestCleanerStartsNoMoreWorkersThanLogs(t *testing.T) {
	// A closed manager runs none of the workers, so their count stays as it was set.
	c := &cleanerManager{manager: &Manager{closed: true}, cfg: config.Cleaner{Enabled: true, Threads: math.MaxInt32}}
	c.logs = map[*compactor]struct{}{new(compactor): {}, new(compactor): {}}
	if c.startWorkers(); c.workers != 2 {
		t.Errorf("got %d workers for 2 logs, want 2", c.workers)
	}
}
