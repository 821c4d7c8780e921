package replica

import "time"

const (
	// idleWaitFactor is the multiple of replica.fetch.wait.max.ms for which a leader may hold the
	// fetch of an idle follower.
	idleWaitFactor = 4
	// idleWaitsPerLag limits an idle follower's fetch wait to replica.lag.time.max.ms divided by
	// this number. The wait must be short in comparison, because the leader measures a follower's
	// lag from the arrival of its last fetch.
	idleWaitsPerLag = 10
)

// idleTracker decides whether a fetcher is idle, in which case it uses a longer fetch wait. Every
// node has a fetcher for every other node, so empty fetches would otherwise dominate the CPU time
// of an idle cluster.
//
// The longer wait delays no data. A leader responds immediately to new records, errors and a new
// log start offset. Only a new high watermark and throttled records are held back until the wait
// ends, and neither can be outstanding for a log that ends exactly at the leader's high watermark.
// If the controller rejects the follower's entry into the ISR, the leader proposes it again at the
// next fetch, or earlier if the follower's status in the cluster changes.
type idleTracker struct {
	// lastEmpty is set if the last response had no partitions.
	lastEmpty bool
	// highWatermarks holds the last high watermark that the leader sent for each partition. idle
	// removes an entry once the local log ends at that offset.
	highWatermarks map[partitionKey]int64
}

// changed records that a partition was assigned to the fetcher, or removed from it.
func (t *idleTracker) changed(key partitionKey, assigned bool) {
	t.lastEmpty = false
	if !assigned {
		delete(t.highWatermarks, key)
	}
}

// idle reports whether the last response was empty and all logs end at their high watermarks. Its
// cost is amortized over the responses.
func (t *idleTracker) idle(s *session) bool {
	if !t.lastEmpty {
		return false
	}
	for key, highWatermark := range t.highWatermarks {
		if fe := s.partitions[key]; fe != nil && fe.at.offset != highWatermark {
			return false
		}
		delete(t.highWatermarks, key)
	}
	return true
}

// waitMax returns how long the leader may hold the next fetch. A fenced node never uses the longer
// idle wait, because its leaders need a recent fetch to add it to the ISR once it is unfenced.
func (f *fetcher) waitMax() time.Duration {
	cfg := &f.manager.cfg
	if !f.idleness.idle(&f.session) || !f.manager.alive(cfg.NodeID) {
		return cfg.ReplicaFetchWaitMax
	}
	return cfg.idleWaitMax()
}

// idleWaitMax returns how long a leader may hold the fetch of an idle follower.
func (cfg *ManagerConfig) idleWaitMax() time.Duration {
	return max(cfg.ReplicaFetchWaitMax, min(idleWaitFactor*cfg.ReplicaFetchWaitMax, cfg.ReplicaLagTimeMax/idleWaitsPerLag))
}
