package chaos

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// # Extreme settings
//
// Some values of a configuration key, such as a tiny buffer, change how the broker works but do not
// stop it from working. A plan keeps those for the entire run, in the "config" of its cluster,
// topics or groups, and lists them in [Plan.Extremes]. Every check applies, unless [Plan.Promises]
// relaxes it for the value: a short retention may delete records, and a short producer ID
// expiration may duplicate them.
//
// Other values keep a correct broker from working, such as a session timeout of 2 ms. These are
// faults, of the kind [Misconfigure]. As under any fault, no safety check or assertion may fail,
// time limits are suspended, and the cluster must recover afterwards.

// Misconfigure is the fault that restarts nodes with other broker settings, and again with their
// own settings when it ends.
const Misconfigure Kind = "misconfigure"

// Configurations is implemented by targets that can change broker settings. SetSettings restarts
// each affected node with the settings of its latest active Misconfigure fault, or with its normal
// settings if there is none.
type Configurations interface{ SetSettings(Act) error }

// BrokerSettings parses p.Settings, which is a list of KEY=VALUE pairs. Pairs are separated by
// spaces, or by semicolons if they are only valid together.
func (p Params) BrokerSettings() map[string]string {
	settings := map[string]string{}
	for _, pair := range strings.Fields(strings.ReplaceAll(p.Settings, ";", " ")) {
		key, value, _ := strings.Cut(pair, "=")
		settings[key] = value
	}
	return settings
}

func settingLists() validator {
	return accepting(func(text string) bool {
		settings := Params{Settings: text}.BrokerSettings()
		valid := len(settings) > 0
		for key, value := range settings {
			valid = valid && key != "" && value != ""
		}
		return valid
	}, "a list of KEY=VALUE, separated by spaces")
}

// An Extreme marks settings that a generator has varied, so that reports can name them and
// shrinking can undo them. It has no effect on a run.
type Extreme struct {
	// Topic or Group names the topic or group to which the settings apply. If both are empty, they
	// are broker settings.
	Topic string `json:"topic,omitempty"`
	Group string `json:"group,omitempty"`
	// Replaced holds the previous value of each key, or "" if the key was not set.
	Replaced map[string]string `json:"replaced"`
}

// settingsOf returns the config map of the brokers, topic or group that e identifies, or nil if
// there is none.
func (c *Cluster) settingsOf(e Extreme) map[string]string {
	switch {
	case e.Group != "":
		return c.GroupConfig[e.Group]
	case e.Topic == "":
		return c.Config
	case c.topic(e.Topic) != nil:
		return c.topic(e.Topic).Config
	}
	return nil
}

// DescribeExtremes returns one line for each of the plan's extremes, such as "topic t0:
// index.interval.bytes=0".
func (p *Plan) DescribeExtremes() (lines []string) {
	for _, e := range p.Extremes {
		owner := "brokers"
		if e.Topic != "" {
			owner = "topic " + e.Topic
		} else if e.Group != "" {
			owner = "group " + e.Group
		}
		var pairs []string
		for _, key := range slices.Sorted(maps.Keys(e.Replaced)) {
			if value, set := p.Cluster.settingsOf(e)[key]; set {
				pairs = append(pairs, key+"="+value)
			}
		}
		if pairs != nil {
			lines = append(lines, fmt.Sprintf("%s: %s", owner, strings.Join(pairs, ", ")))
		}
	}
	return lines
}

// WithoutExtreme returns a copy of the plan in which the keys of Extremes[index] have their previous
// values.
func (p *Plan) WithoutExtreme(index int) Plan {
	restored := p.clone()
	e := restored.Extremes[index]
	restored.Extremes = slices.Delete(restored.Extremes, index, index+1)
	settings := restored.Cluster.settingsOf(e)
	for key, value := range e.Replaced {
		if delete(settings, key); value != "" && settings != nil {
			settings[key] = value
		}
	}
	if len(settings) == 0 {
		delete(restored.Cluster.GroupConfig, e.Group)
	}
	return restored
}

// configures reports whether the brokers set a key at any time of the run.
func (p *Plan) configures(key string) bool {
	return p.Cluster.Config[key] != "" || slices.ContainsFunc(p.Schedule, func(f Fault) bool { return f.Params.BrokerSettings()[key] != "" })
}

// forgetsProducers reports whether a broker may expire a producer's sequence numbers during the
// run. It then stores a retried batch again.
func (p *Plan) forgetsProducers() bool {
	ms, err := strconv.ParseInt(p.Cluster.Config["producer.id.expiration.ms"], 10, 32)
	return err == nil && ms*int64(time.Millisecond) < int64(p.Phases.End())+p.Schedule.clockAheadMax()
}
