package chaos

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/linearizability/history"
)

// policies returns the entries of a topic's cleanup.policy.
func (c *Cluster) policies(t Topic) []string {
	return strings.Split(c.setting(t, "cleanup.policy", "log.cleanup.policy", "delete"), ",")
}

func (c *Cluster) hasPolicy(t Topic, policy string) bool {
	for _, each := range c.policies(t) {
		if strings.TrimSpace(each) == policy {
			return true
		}
	}
	return false
}

func (c *Cluster) compacts(t Topic) bool { return c.hasPolicy(t, "compact") }

func (c *Cluster) deletes(t Topic) bool { return c.hasPolicy(t, "delete") }

// millisSetting returns, in nanoseconds, a topic setting that is given in milliseconds. otherwise
// is the default for a setting that is absent or longer than any run.
func (c *Cluster) millisSetting(t Topic, topicKey, brokerKey string, otherwise time.Duration) int64 {
	ms, err := strconv.ParseInt(c.setting(t, topicKey, brokerKey, ""), 10, 64)
	if err != nil || ms > int64(runMax/time.Millisecond) {
		return int64(otherwise)
	}
	return ms * int64(time.Millisecond)
}

// Kafka's defaults for retention.ms and delete.retention.ms.
const (
	retentionDefault  = 7 * 24 * time.Hour
	tombstonesDefault = 24 * time.Hour
)

// vanishing returns what retention and compaction may remove from a topic, if a broker's clock may
// be ahead by the given number of nanoseconds.
func (c *Cluster) vanishing(t Topic, clockAhead int64) history.Vanishing {
	out := history.Vanishing{Topic: t.Name}
	if c.deletes(t) {
		after := c.millisSetting(t, "retention.ms", "log.retention.ms", retentionDefault)
		bytes, err := strconv.ParseInt(c.setting(t, "retention.bytes", "log.retention.bytes", "-1"), 10, 64)
		switch {
		case err == nil && bytes >= 0:
			out.Head = true
		case after >= 0 && after-clockAhead < int64(runMax):
			out.Head, out.HeadAfter = true, max(0, after-clockAhead)
		}
	}
	if t.dropsTier() {
		out.Head, out.HeadAfter = true, 0
	}
	if c.compacts(t) {
		out.Compacted = true
		out.CompactedAfter = c.millisSetting(t, "min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", 0)
		out.TombstonesFor = c.millisSetting(t, "delete.retention.ms", "log.cleaner.delete.retention.ms", tombstonesDefault)
		out.CompactedAfter, out.TombstonesFor = max(0, out.CompactedAfter-clockAhead), max(0, out.TombstonesFor-clockAhead)
	}
	return out
}

// Trims reports whether a topic's logs may start after offset 0.
func (p *Plan) Trims(topic string) bool {
	t := p.Cluster.topic(topic)
	if t == nil {
		return p.Activity.topic(topic) != nil
	}
	if t.FirstOffset > 0 {
		return true
	}
	if p.App != nil {
		return true // the program may delete records
	}
	for _, d := range p.Deleters {
		for _, name := range d.Topics {
			if name == topic {
				return true
			}
		}
	}
	return p.vanishing(*t, p.Schedule.clockAheadMax()).Head
}

// Compacts reports whether a topic is compacted at any time of the run. Internal topics are.
func (p *Plan) Compacts(topic string) bool {
	t := p.Cluster.topic(topic)
	return t == nil || slices.ContainsFunc(p.versions(*t), p.Cluster.compacts)
}

// clockAheadMax returns the most by which the schedule can set a wall clock ahead, in nanoseconds.
func (s Schedule) clockAheadMax() (sum int64) {
	for _, f := range s {
		switch f.Kind {
		case ClockStep:
			sum += max(0, int64(f.Params.Step))
		case ClockDrift:
			sum += max(0, int64(f.For)/1_000_000*f.Params.PPM)
		}
	}
	return sum
}

// Limits are a topic's retention settings.
type Limits struct {
	Age      time.Duration // retention.ms; negative for no limit
	Bytes    int64         // retention.bytes; negative for no limit
	Interval time.Duration // log.retention.check.interval.ms
}

// Retains returns a topic's retention settings if a run can verify them. ok is false if the brokers
// check retention too rarely, a clock may be wrong, or the topic's settings change.
func (p *Plan) Retains(topic string) (limits Limits, ok bool) {
	t := p.Cluster.topic(topic)
	if t == nil || !p.Cluster.deletes(*t) {
		return limits, false
	}
	if limits.Interval, ok = p.cleanupInterval(t, "log.retention.check.interval.ms"); !ok {
		return limits, false
	}
	limits.Age = time.Duration(p.Cluster.millisSetting(*t, "retention.ms", "log.retention.ms", retentionDefault))
	bytes, err := strconv.ParseInt(p.Cluster.setting(*t, "retention.bytes", "log.retention.bytes", "-1"), 10, 64)
	limits.Bytes = bytes
	return limits, err == nil
}

// Compaction holds the settings that determine when a topic is compacted.
type Compaction struct {
	Lag     time.Duration // min.compaction.lag.ms
	Dirty   int           // min.cleanable.dirty.ratio, in thousandths
	Backoff time.Duration // log.cleaner.backoff.ms, the time between checks of a clean log
}

// Cleans returns a topic's compaction settings if a run can verify them. ok is false if the cleaner
// runs too rarely, a clock may be wrong, or the topic's settings change. Internal topics count as
// compacted topics with the brokers' defaults.
func (p *Plan) Cleans(topic string) (c Compaction, ok bool) {
	t := p.Cluster.topic(topic)
	if t == nil && !strings.HasPrefix(topic, "__") {
		return c, false
	}
	if t == nil {
		t = &Topic{Name: topic, Config: map[string]string{"cleanup.policy": "compact"}}
	}
	// Misdirected writes damage logs permanently, so compaction cannot be verified with them.
	if c.Backoff, ok = p.cleanupInterval(t, "log.cleaner.backoff.ms"); !ok || !p.Cluster.compacts(*t) || p.Schedule.has(Misdirected) {
		return c, false
	}
	c.Lag = time.Duration(p.Cluster.millisSetting(*t, "min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", 0))
	ratio, err := strconv.ParseFloat(p.Cluster.setting(*t, "min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio", "0.5"), 64)
	c.Dirty = int(math.Round(1000 * ratio))
	return c, err == nil
}

// cleanupInterval returns the cleanup interval that a broker key sets. ok reports whether a run can
// verify the cleanup: the interval is short, the topic's settings do not change, and all clocks are
// correct. An app's topics do not qualify, because it writes to them until the end of the run.
func (p *Plan) cleanupInterval(t *Topic, key string) (every time.Duration, ok bool) {
	ms, err := strconv.Atoi(p.Cluster.Config[key])
	every = time.Duration(ms) * time.Millisecond
	return every, err == nil && every <= 5*time.Second && len(p.versions(*t)) == 1 && !p.Schedule.wrongClocks() && (p.App == nil || !p.App.hasTopic(t.Name))
}

// wrongClocks reports whether a wall clock may be wrong.
func (s Schedule) wrongClocks() bool { return s.has(ClockStep) || s.has(ClockDrift) }
