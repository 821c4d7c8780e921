package chaos

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// Limits are what a topic keeps.
type Limits struct {
	Age      time.Duration // retention.ms; negative for no limit
	Bytes    int64         // retention.bytes; negative for no limit
	Interval time.Duration // between two looks for what may go
}

// Retains returns the limits of a topic whose brokers look for what may go more than once in a run. ok is false for others, where a calendar may be
// wrong, and where the topic's settings change.
func (p *Plan) Retains(topic string) (limits Limits, ok bool) {
	t := p.Cluster.topic(topic)
	if t == nil || !p.Cluster.deletes(*t) {
		return limits, false
	}
	if limits.Interval, ok = p.looksOften(t, "log.retention.check.interval.ms"); !ok {
		return limits, false
	}
	limits.Age = time.Duration(p.Cluster.millisSetting(*t, "retention.ms", "log.retention.ms", retentionDefault))
	bytes, err := strconv.ParseInt(p.Cluster.setting(*t, "retention.bytes", "log.retention.bytes", "-1"), 10, 64)
	limits.Bytes = bytes
	return limits, err == nil
}

// SessionTimeout is how long a node may be silent before it is fenced.
func (c *Cluster) SessionTimeout() time.Duration { return c.session().D() }

// Compaction is when a topic's records are to be compacted.
type Compaction struct {
	Lag     time.Duration // min.compaction.lag.ms
	Dirty   int           // min.cleanable.dirty.ratio, in thousandths
	Backoff time.Duration // log.cleaner.backoff.ms, between two looks at a clean log
}

// Cleans returns when a topic's logs are to be compacted, on the conditions of [Plan.Retains]. The brokers' own topics are like one with the brokers'
// settings.
func (p *Plan) Cleans(topic string) (c Compaction, ok bool) {
	t := p.Cluster.topic(topic)
	if t == nil && !strings.HasPrefix(topic, "__") {
		return c, false
	}
	if t == nil {
		t = &Topic{Name: topic, Config: map[string]string{"cleanup.policy": "compact"}}
	}
	if c.Backoff, ok = p.looksOften(t, "log.cleaner.backoff.ms"); !ok || !p.Cluster.compacts(*t) || p.Schedule.has(Misdirected) { // which damages logs for good
		return c, false
	}
	c.Lag = time.Duration(p.Cluster.millisSetting(*t, "min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", 0))
	ratio, err := strconv.ParseFloat(p.Cluster.setting(*t, "min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio", "0.5"), 64)
	c.Dirty = int(math.Round(1000 * ratio))
	return c, err == nil
}

// looksOften returns how often brokers look for records that may go, by a key of theirs, and whether a run can tell if they do: often enough, by settings
// of the topic that don't change, and by clocks that are right.
func (p *Plan) looksOften(t *Topic, key string) (every time.Duration, ok bool) {
	ms, err := strconv.Atoi(p.Cluster.Config[key])
	every = time.Duration(ms) * time.Millisecond
	return every, err == nil && every <= 5*time.Second && len(p.versions(*t)) == 1 && !p.Schedule.wrongClocks()
}

// wrongClocks says whether a calendar may be wrong.
func (s Schedule) wrongClocks() bool { return s.has(ClockStep) || s.has(ClockDrift) }
