package config

import "fmt"

// CheckTopic validates a topic's settings as a whole, with Kafka's error texts. It rejects
// contradictory compaction lags. See also CheckTiering.
func (l Layers) CheckTopic(topic map[string]string) error {
	r := reader{func(name string) any { return l.topicValue(topicIndex[name], topic) }}
	if least, most := r.int64("min.compaction.lag.ms"), r.int64("max.compaction.lag.ms"); least > most {
		return &Error{ErrInvalidValue, "min.compaction.lag.ms",
			fmt.Sprintf("conflict topic config setting min.compaction.lag.ms (%d) > max.compaction.lag.ms (%d)", least, most)}
	}
	return nil
}

// CheckBroker validates the broker settings as a whole, with Kafka's error texts. It checks the
// connection limits. It also checks that the default local retention does not exceed the total
// retention.
func (l Layers) CheckBroker() error {
	b := reader{func(name string) any { return l.brokerValue(brokerIndex[name]) }}
	switch most, perIP, overrides := l.ConnectionLimits(); {
	case most == 0:
		return invalidDynamic("max.connections", "Invalid max.connections 0")
	case l.ConnectionRate() == 0:
		return invalidDynamic("max.connection.creation.rate", "Invalid max.connection.creation.rate 0")
	case perIP == 0 && len(overrides) == 0:
		return &Error{ErrInvalidValue, "max.connections.per.ip", "requirement failed: max.connections.per.ip can be set to zero only if max.connections.per.ip.overrides property is set."}
	}
	topic := l.Topic(nil)
	for _, each := range []struct {
		kept  int64
		local string
		all   string
	}{{topic.RetentionMs, "log.local.retention.ms", "log.retention.ms"}, {topic.RetentionBytes, "log.local.retention.bytes", "log.retention.bytes"}} {
		local := b.int64(each.local)
		if why := checkLocalRetention(local, each.kept, each.all); why != "" {
			return invalidDynamic(each.local, fmt.Sprintf("Invalid value %d for configuration %s: %s", local, each.local, why))
		}
	}
	return nil
}

// threadKeys are the thread pool sizes that Kafka resizes dynamically, in limited steps.
var threadKeys = []string{"background.threads", "num.io.threads", "num.network.threads", "num.replica.fetchers"}

// CheckChange validates a change of the broker settings, with Kafka's error texts: a thread count
// may at most be doubled or halved. See also checkCleanerChange.
func (l Layers) CheckChange(before Layers) error {
	for _, name := range threadKeys {
		next, previous, why := l.brokerValue(brokerIndex[name]).(int64), before.brokerValue(brokerIndex[name]).(int64), ""
		switch {
		case next < previous/2:
			why = fmt.Sprintf("value should be at least half the current value %d", previous)
		case next > previous*2:
			why = fmt.Sprintf("value should not be greater than double the current value %d", previous)
		}
		if why != "" {
			return invalidDynamic(name, fmt.Sprintf("Dynamic thread count update validation failed for %s=%d, %s", name, next, why))
		}
	}
	return checkCleanerChange(before.Cleaner(), l.Cleaner())
}

// checkCleanerChange rejects a change that reduces a cleaner thread's share of the dedupe buffer to
// 1 MiB or less. Unlike Kafka, it tolerates a share that is already that small.
func checkCleanerChange(before, next Cleaner) error {
	share := func(c Cleaner) int64 { return c.DedupeBytes / int64(max(c.Threads, 1)) }
	if share(next) <= 1<<20 && share(next) < share(before) {
		return invalid("log.cleaner.dedupe.buffer.size", "%d with log.cleaner.threads=%d; must be more than 1 MiB per thread", next.DedupeBytes, next.Threads)
	}
	return nil
}

// invalidDynamic returns the error with which Kafka rejects a dynamic configuration as a whole.
func invalidDynamic(key, why string) error {
	return &Error{ErrInvalidValue, key, "Invalid value org.apache.kafka.common.config.ConfigException: " + why + " for configuration Invalid dynamic configuration"}
}
