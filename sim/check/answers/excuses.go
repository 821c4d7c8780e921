package answers

import (
	"slices"
	"strconv"
	"time"

	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// The buggify points that make requests fail, and those that delay them.
var (
	failingPoints  = []string{"refuse-append", "forsake-append", "fail-verification", "skip-heartbeat"}
	delayingPoints = []string{"late-metadata", "late-sync", "late-markers", "late-request", "late-response", "late-fence", "slow-seek"}
)

// injectedDelayMax is how much the delayingPoints may add to a time limit.
const injectedDelayMax = 6 * time.Second

// injects reports whether one of the buggify points is enabled now.
func (a *Answers) injects(now clock.Time, points []string) bool {
	b := a.Plan.Cluster.Buggify
	return b != nil && now < clock.Time(a.Plan.Phases.FaultsEnd()) && slices.ContainsFunc(points, func(p string) bool { return slices.Contains(b.Points, p) })
}

// injectedExcuse returns the excuse for a time limit that buggify points may have exceeded, or "".
func (a *Answers) injectedExcuse(now clock.Time, excess time.Duration) oracle.Excuse {
	switch {
	case excess < injectedDelayMax && a.injects(now, delayingPoints):
		return oracle.InjectedDelay
	case a.injects(now, failingPoints):
		return oracle.InjectedError
	}
	return ""
}

// outageExcuse returns the excuse for a request that a permitted outage may block, or "". A request for
// a partition p needs that partition, and in a transaction also the coordinators. p is empty for a
// group or a transactional ID, whose transactions may need any partition.
func (a *Answers) outageExcuse(p history.Partition) oracle.Excuse {
	if a.PermittedOutage != nil && slices.ContainsFunc(a.View.AllPartitions(), func(other history.Partition) bool {
		return (p.Topic == "" || other == p || other.Topic == "__transaction_state") && a.PermittedOutage(other) != ""
	}) {
		return oracle.BlockedByOutage
	}
	return ""
}

// smallCacheChunks is the number of chunks up to which one download can block a node's cache.
const smallCacheChunks = 4

func (a *Answers) hasSmallCache() bool {
	cache, chunk := a.setting("remote.log.cache.bytes"), a.setting("remote.log.chunk.bytes")
	return cache > 0 && (chunk == 0 || cache <= smallCacheChunks*chunk)
}

func (a *Answers) hasFewReaders() bool {
	readers := a.setting("remote.log.reader.threads")
	return readers == 1 || readers == 2
}

// setting returns a numeric broker setting, or 0 if the plan does not set it.
func (a *Answers) setting(key string) int {
	value, _ := strconv.Atoi(a.Plan.Cluster.Config[key])
	return value
}
