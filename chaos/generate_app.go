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

// killIntervalsMs are the mean times between two kills of an instance. With the clients' default
// session timeouts, one kill blocks a group for the rest of the fault phase. Only seeds with rare
// kills therefore expose a working consumer to the other faults.
var killIntervalsMs = []option[int]{{5000, 2}, {15_000, 2}, {60_000, 2}}

// gracefulShare is the fraction of an unmodified program's kills that start with SIGTERM.
// powerLossShare is the fraction of the other kills that are a power loss.
const (
	gracefulShare  = 1.0 / 3
	powerLossShare = 1.0 / 3
)

// DrawForApp generates the plan to which WithAppOf adds a user's program. It is DrawUnfocused without
// the faults that corrupt fetch responses. Several client libraries do not verify checksums by
// default, so nothing shows which records such a response has delivered.
func DrawForApp(seed uint64, total time.Duration) Plan {
	p := DrawUnfocused(seed, total)
	p.Schedule = slices.DeleteFunc(p.Schedule, func(f Fault) bool { return f.Kind == BitRot || f.Kind == Decay })
	return p
}

// AppOffer states what remains of a plan when a user's program replaces its clients.
func AppOffer() Offer {
	return Offer{Runner: "a run of a user's program", Has: AllCapabilities &^ (CanRunClients | CanAddCluster), Replaces: CanRunClients}
}

// WithApp is WithAppOf for a program that uses package sim/app.
func WithApp(p Plan, instances int, args []string) Plan {
	return WithAppOf(p, App{Instances: instances, Args: args})
}

// WithAppOf returns the plan with its clients and topics replaced by those of a user's program. It
// generates the app's kills and network faults, at random times in the fault phase. The program's
// topics are as durable as the cluster allows: records are synced before they are acknowledged, and
// stored on two replicas if there are two nodes.
func WithAppOf(p Plan, app App) Plan {
	p.Extremes = slices.DeleteFunc(slices.Clone(p.Extremes), func(e Extreme) bool { return e.Topic+e.Group != "" })
	if p.Restore != nil && p.Phases.Read == 0 { // The restore has taken the place of the final read.
		p.Phases.Heal, p.Phases.Read = p.Phases.Heal/2, p.Phases.Heal/2
	}
	p = AppOffer().Fit(p)
	app.AddImpliedTopics()
	p.Schedule = slices.DeleteFunc(retargetLeaders(&p, app.Topics), func(f Fault) bool { return f.Kind == SlowTopic })
	p.Cluster = p.Cluster.ForApp()
	p.Cluster.Topics, p.Cluster.GroupConfig, p.Cluster.Quorum.Dedicated = nil, nil, false
	app.Kills, app.NetworkFaults = generateKills(&p, &app), generateNetworkFaults(&p, &app)
	p.App = &app
	return p
}

// retargetLeaders returns the plan's schedule for a cluster that has only the app's topics. Faults
// that select the leader of the same partition still do so, because a sequence of faults relies on
// that. If the app declares no topics, they select the same node instead. A fault that already names
// one of the app's partitions keeps it.
func retargetLeaders(p *Plan, topics []AppTopic) Schedule {
	var targets, seen []Selector
	for _, t := range topics {
		for partition := range min(t.Partitions, partitionsMax) {
			targets = append(targets, LeaderOf(t.Name, partition))
		}
	}
	if len(targets) == 0 {
		for number := 1; number <= p.Cluster.Nodes; number++ {
			targets = append(targets, Node(number))
		}
	}
	Stream(p.Seed, "app-leaders").Shuffle(len(targets), func(i, j int) { targets[i], targets[j] = targets[j], targets[i] })
	schedule := slices.Clone(p.Schedule)
	for i, f := range schedule {
		c, err := f.Target.parse()
		leader := LeaderOf(c.topic, c.partition)
		if err != nil || c.topic == "" || slices.Contains(targets, leader) {
			continue
		}
		if !slices.Contains(seen, leader) {
			seen = append(seen, leader)
		}
		schedule[i].Target = targets[slices.Index(seen, leader)%len(targets)]
		if c.first && len(topics) > 0 {
			schedule[i].Target = firstPrefix + schedule[i].Target
		}
	}
	return schedule
}

func generateKills(p *Plan, app *App) (kills []Kill) {
	r, manner, power := Stream(p.Seed, "app"), Stream(p.Seed, "app-stops"), Stream(p.Seed, "app-power")
	for _, in := range app.AllInstances() {
		intervalMs := killIntervalsMs[0].value
		if in.Service.Unmodified {
			intervalMs = weighted(Stream(p.Seed, "app-kills-"+in.Service.Name), killIntervalsMs)
		}
		for at := p.Phases.Calm + millis(between(r, 0, 2*intervalMs)); ; at += millis(between(r, 500, 2*intervalMs)) {
			k := Kill{At: at, For: millis(between(r, 100, 3000)), Instance: in.Number, Graceful: in.Service.Unmodified && manner.Float64() < gracefulShare}
			k.PowerLoss = power.Float64() < powerLossShare && !k.Graceful
			if len(app.Services) > 0 {
				k.Service = in.Service.Name
			}
			if k.End() > p.Phases.FaultsEnd() {
				break
			}
			kills = append(kills, k)
			at = k.End()
		}
	}
	slices.SortStableFunc(kills, func(a, b Kill) int { return cmp.Compare(a.At, b.At) })
	return kills
}

// generateNetworkFaults returns about one fault every three or every ten seconds, or none, depending
// on the seed. Most are short. Some outlast the usual timeouts of requests and of TCP.
func generateNetworkFaults(p *Plan, app *App) (faults []NetworkFault) {
	r, instances := Stream(p.Seed, "app-network"), app.AllInstances()
	intervalMs := weighted(r, []option[int]{{0, 1}, {3000, 2}, {10_000, 2}})
	if intervalMs == 0 || len(instances) == 0 {
		return nil
	}
	for at := p.Phases.Calm + millis(between(r, 0, intervalMs)); at < p.Phases.FaultsEnd(); at += millis(between(r, 100, 2*intervalMs)) {
		in := instances[r.IntN(len(instances))]
		f := NetworkFault{At: at, Instance: in.Name, Peer: randomPeer(r, in, instances, p.Cluster.Nodes)}
		f.Kind = weighted(r, []option[NetworkFaultKind]{{NetworkPartition, 3}, {NetworkCutOut, 1}, {NetworkCutIn, 2}, {NetworkDelay, 2}, {NetworkReset, 2}})
		if f.Kind != NetworkReset {
			longestMs := weighted(r, []option[int]{{5000, 4}, {20_000, 1}})
			f.For = min(millis(between(r, 300, longestMs)), p.Phases.FaultsEnd()-at)
		}
		if f.Kind == NetworkDelay {
			f.Delay = millis(between(r, 20, 1500))
		}
		faults = append(faults, f)
	}
	return faults
}

// randomPeer selects the peer of an instance's network fault.
func randomPeer(r *rand.Rand, in Instance, instances []Instance, nodes int) string {
	peers := []option[string]{{PeerAll, 2}, {PeerBrokers, 2}, {InstanceName(nodeService, between(r, 1, nodes)), 2}}
	switch other := instances[r.IntN(len(instances))]; {
	case other.Service.Name != in.Service.Name:
		peers = append(peers, option[string]{other.Service.Name, 4}, option[string]{other.Name, 2})
	case other.Name != in.Name:
		peers = append(peers, option[string]{other.Name, 1})
	}
	return weighted(r, peers)
}

// clientLimits are the prefixes of the settings that generated plans tune for the built-in clients.
// A correct program need not work with those values, such as requests of at most 16 KiB.
var clientLimits = []string{"group.", "offsets.", "share.", "transaction", requestMaxKey, "queued.max.request.bytes"}

// ForApp returns the cluster with the settings that a user's program can expect: no authentication
// or quotas, Kafka's default limits, and durable topics with up to three replicas.
func (c Cluster) ForApp() Cluster {
	c.Mechanism, c.Quotas = "", nil
	c.Own = slices.DeleteFunc(slices.Clone(c.Own), func(own OwnSettings) bool { return own.Config["min.insync.replicas"] != "" })
	config := map[string]string{}
	maps.Copy(config, c.Config)
	maps.DeleteFunc(config, func(key, _ string) bool {
		return slices.ContainsFunc(clientLimits, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
	})
	maps.Copy(config, internalTopicSizes(c.Nodes))
	maps.Copy(config, map[string]string{
		"auto.create.topics.enable":        "true",
		"num.partitions":                   strconv.Itoa(AppPartitions),
		"default.replication.factor":       strconv.Itoa(min(appReplicas, c.Nodes)),
		"min.insync.replicas":              strconv.Itoa(min(2, c.Nodes)),
		"log.flush.interval.messages":      "1",
		"group.initial.rebalance.delay.ms": "0",
		"group.min.session.timeout.ms":     "1000",
	})
	c.Config = config
	return c
}

// WithSettingsOf returns the cluster with the broker settings of one that a user has described, in place
// of those of ForApp. It adds only the sizes of internal topics that the user has left open.
func (c Cluster) WithSettingsOf(described Cluster) Cluster {
	c.Config, c.Own = internalTopicSizes(c.Nodes), described.Own
	maps.Copy(c.Config, described.Config)
	return c
}

// internalTopicSizes returns settings for small internal topics. Their replication is the default one,
// as far as the nodes allow.
func internalTopicSizes(nodes int) map[string]string {
	insync := strconv.Itoa(min(2, nodes))
	config := map[string]string{"transaction.state.log.min.isr": insync, "share.coordinator.state.topic.min.isr": insync}
	for _, keys := range internalKeys {
		config[keys.partitions], config[keys.factor] = "2", strconv.Itoa(min(appReplicas, nodes))
	}
	return config
}
