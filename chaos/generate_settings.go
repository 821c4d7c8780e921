package chaos

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// Seed 1 and every ordinaryEvery-th seed after it have no extreme settings.
	ordinaryEvery = 5
	// extremesMin and extremesMax bound the number of keys that are varied for an entire run.
	extremesMin, extremesMax = 3, 6
	// misconfigurationsMax is the maximum number of Misconfigure faults in a plan, and
	// misconfiguredKeys the number of keys that each varies.
	misconfigurationsMax, misconfiguredKeys = 3, 4
)

func hasExtremes(seed uint64) bool { return seed%ordinaryEvery != 1 }

// brokerConditions decides in which plans a broker key may get a random value: the key must have an
// effect in the plan, and the checks must not depend on its value. All conditions that match the
// key must hold.
var brokerConditions = []struct {
	keys  patterns
	holds func(*Plan) bool
}{
	{"group.share.* share.*", func(p *Plan) bool { return len(p.Shares) > 0 }},
	{"group.consumer.*", func(p *Plan) bool { return len(p.groupsOf(ConsumerProtocol)) > 0 }},
	{"group.streams.*", func(p *Plan) bool { return len(p.groupsOf(StreamsProtocol)) > 0 }},
	{"group.* offset*", func(p *Plan) bool { return len(p.GroupNames())+len(p.Shares)+len(p.Copiers) > 0 }},
	// An activity's groups have too many members for the smallest segments.
	{"offsets.topic.segment.bytes", func(p *Plan) bool { return p.Activity == nil }},
	{clusterTimingKeys, (*Plan).setsTimeouts},
	{"transaction*", (*Plan).Transacts},
	{"log.cleaner.*", func(p *Plan) bool { return p.Cluster.Config["log.cleaner.backoff.ms"] != "" }},
	{"quota.*", func(p *Plan) bool { return len(p.Cluster.Quotas) > 0 }},
	{"*alter.log.dirs.*", func(p *Plan) bool { return len(p.ReplicaMoves) > 0 }},
	// RightsBound depends on the quorum's timeouts.
	{"controller.quorum.*", func(p *Plan) bool { return len(p.Rights) == 0 }},
	// A node needs its reserve to keep running on a full disk.
	{"log.dir.reserve.bytes", func(p *Plan) bool { return !p.Schedule.has(FullDisk) }},
}

// topicConditions decides for which topics a topic key may get a random value. All conditions that
// match the key must hold.
var topicConditions = []struct {
	keys  patterns
	holds func(*Cluster, Topic) bool
}{
	// Only topics with small segments qualify. The others have special clients, or segments too
	// large to preallocate.
	{"*", func(_ *Cluster, t Topic) bool { return t.Config["internal.segment.bytes"] != "" }},
	{"retention.* file.delete.delay.ms", func(c *Cluster, t Topic) bool { return t.hasCleanup() && c.deletes(t) }},
	{"*.compaction.lag.ms delete.retention.ms min.cleanable.dirty.ratio", (*Cluster).compacts},
	{"compression.*.level", func(_ *Cluster, t Topic) bool { return t.Config["compression.type"] != "" }},
	{"flush.*", func(c *Cluster, t Topic) bool { return !c.flushesEach(t) }},
}

// groupsOf returns the names of the groups with a protocol, which is "share" for share groups.
func (p *Plan) groupsOf(protocol string) (names []string) {
	if protocol == "share" {
		return p.ShareNames()
	}
	for _, g := range p.Groups {
		if g.Protocol == protocol {
			names = append(names, g.Name)
		}
	}
	return names
}

// owners returns the brokers, topics or groups for which the plan may vary a key.
func (p *Plan) owners(k configKey) (all []Extreme) {
	switch k.Scope {
	case groupScope:
		protocol, _, _ := strings.Cut(k.Name, ".")
		for _, name := range p.groupsOf(protocol) {
			all = append(all, Extreme{Group: name})
		}
	case topicScope:
	topics:
		for _, t := range p.Cluster.Topics {
			for _, c := range topicConditions {
				if c.keys.match(k.Name) && !c.holds(&p.Cluster, t) {
					continue topics
				}
			}
			all = append(all, Extreme{Topic: t.Name})
		}
	default:
		for _, c := range brokerConditions {
			if c.keys.match(k.Name) && !c.holds(p) {
				return nil
			}
		}
		all = []Extreme{{}}
	}
	return all
}

// generateExtremes varies a few keys for the entire run, in most plans.
func generateExtremes(p *Plan) {
	if !hasExtremes(p.Seed) {
		return
	}
	r := Stream(p.Seed, "extremes")
	keys, _ := variableKeys()
	wanted := between(r, extremesMin, extremesMax)
	for _, i := range r.Perm(len(keys)) {
		if len(p.Extremes) == wanted {
			return
		}
		if owners := p.owners(keys[i]); len(owners) > 0 {
			p.addExtreme(owners[r.IntN(len(owners))], keys[i], keys[i].randomValue(r))
		}
	}
}

// addExtreme sets key k to value for the entire run, on the brokers, topic or group that e
// identifies. It does nothing if the key already has that value, if another extreme has set the
// key, or if the change would weaken the durability guarantees.
func (p *Plan) addExtreme(e Extreme, k configKey, value string) {
	current := p.Cluster.settingsOf(e)
	if value == cmp.Or(current[k.Name], k.Default) || slices.ContainsFunc(p.Extremes, func(other Extreme) bool {
		_, taken := other.Replaced[k.Name]
		return taken && other.Topic == e.Topic && other.Group == e.Group
	}) {
		return
	}
	candidate := p.clone()
	if e.Group != "" {
		candidate.Cluster.allowGroupValue(e.Group, k, value)
	}
	e.Replaced = map[string]string{}
	for key, value := range k.settings(value, current) {
		e.Replaced[key], candidate.Cluster.settingsOf(e)[key] = current[key], value
	}
	candidate.Extremes = append(candidate.Extremes, e)
	p.adopt(candidate)
}

// allowGroupValue prepares the cluster for a group-level setting. It creates the group's config
// map, and sets the brokers' minimum and maximum for key k to value, so that they accept it.
func (c *Cluster) allowGroupValue(group string, k configKey, value string) {
	if c.GroupConfig == nil {
		c.GroupConfig = map[string]map[string]string{}
	}
	if c.GroupConfig[group] == nil {
		c.GroupConfig[group] = map[string]string{}
	}
	for _, bound := range k.Bounds {
		if bound != "" {
			c.Config[bound] = value
		}
	}
}

// generateMisconfigurations adds Misconfigure faults that do not overlap each other. Each of them
// restarts nodes, which could hide corrupted in-memory state. They therefore end before the last
// restart that the plan already has.
func generateMisconfigurations(p *Plan) {
	var end Duration
	for _, f := range p.Schedule {
		if f.Kind.TakesProcess() && !f.After.waits() {
			end = max(end, f.End())
		}
	}
	r := Stream(p.Seed, "misconfigurations")
	count := between(r, 1, misconfigurationsMax)
	slot := (end - p.Phases.Calm) / Duration(count)
	if !hasExtremes(p.Seed) || slot < misconfigurationMin {
		return
	}
	slot = Duration(slot.D().Truncate(time.Millisecond))
	gen := p.generator(r)
	for i := range Duration(count) {
		settings, expensive := p.randomMisconfiguration(r)
		f := Fault{For: misconfigurationMin, Kind: Misconfigure, Target: Everyone, Params: Params{Settings: settings}}
		if !expensive {
			f.For = gen.randomTime(misconfigurationMin, min(slot, misconfigurationMax))
		}
		from := p.Phases.Calm + i*slot
		f.At = gen.randomTime(from, from+slot-f.For)
		// Prefer to restart all nodes: many keys only matter on a leader, and a node that restarts
		// alone comes back as a follower. Fall back to one node if the plan's guarantees allow only
		// that one to be killed.
		if r.IntN(4) == 0 || !p.adoptFaults([]Fault{f}) {
			f.Target = Node(gen.lost)
			p.adoptFaults([]Fault{f})
		}
	}
}

const (
	// misconfigurationMin and misconfigurationMax bound the length of a Misconfigure fault.
	misconfigurationMin, misconfigurationMax = Duration(2500 * time.Millisecond), Duration(7 * time.Second)
	// A fault is as short as possible if it sets one of periodicKeys to less than periodMinMs, because
	// the brokers then do that work up to a thousand times a second.
	periodicKeys patterns = "*.interval.ms *.wait.max.ms *.backoff.ms"
	periodMinMs  int64    = 20
)

// randomMisconfiguration returns the parameter settings for a Misconfigure fault.
func (p *Plan) randomMisconfiguration(r *rand.Rand) (list string, expensive bool) {
	_, keys := variableKeys()
	var words []string
	taken := map[string]bool{}
	for _, i := range r.Perm(len(keys)) {
		k := keys[i]
		if len(words) == misconfiguredKeys {
			break
		}
		if taken[k.Name] || len(p.owners(k)) == 0 {
			continue
		}
		settings := k.settings(k.randomValue(r), p.Cluster.Config)
		var pairs []string
		for _, key := range slices.Sorted(maps.Keys(settings)) {
			ms, err := strconv.ParseInt(settings[key], 10, 64)
			expensive = expensive || err == nil && ms < periodMinMs && periodicKeys.match(key)
			pairs, taken[key] = append(pairs, key+"="+settings[key]), true
		}
		words = append(words, strings.Join(pairs, ";"))
	}
	return strings.Join(words, " "), expensive
}
