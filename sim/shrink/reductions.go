package shrink

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"odradek/chaos"
)

// A reduction is one way to simplify a plan. It returns candidates that are each one step smaller
// than the plan, the largest steps first. The candidates need not be valid.
type reduction func(chaos.Plan) []chaos.Plan

// reductions are tried in this order. The ones that make later runs faster come first.
var reductions = []reduction{
	dropEntries(func(p *chaos.Plan) *chaos.Schedule { return &p.Schedule }),
	shorterFaultPhase,
	fewerSteps,
	fewerExtremes,
	fewerMisconfiguredKeys,
	dropEntries(func(p *chaos.Plan) *[]chaos.Reassignment { return &p.Reassignments }),
	dropEntries(func(p *chaos.Plan) *[]chaos.ReplicaMove { return &p.ReplicaMoves }),
	dropEntries(func(p *chaos.Plan) *[]chaos.NodeOperation { return &p.Operations }),
	withoutTenant,
	dropEntries(func(p *chaos.Plan) *[]chaos.RightsChange { return &p.Rights }),
	dropEntries(func(p *chaos.Plan) *[]chaos.VoterChange { return &p.VoterChanges }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Mirror { return &p.Mirrors }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Group { return &p.Groups }),
	dropEntries(func(p *chaos.Plan) *[]chaos.ShareGroup { return &p.Shares }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Copier { return &p.Copiers }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Deleter { return &p.Deleters }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Waiter { return &p.Side.Waiters }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Transactor { return &p.Side.Transactors }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Keeper { return &p.Side.Keepers }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Stranger { return &p.Side.Strangers }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Renewer { return &p.Side.Renewers }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Monitor { return &p.Side.Monitors }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Canary { return &p.Side.Canaries }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Idler { return &p.Side.Idlers }),
	dropEntries(func(p *chaos.Plan) *[]chaos.TopicChange { return &p.Side.TopicChanges }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Consumer { return &p.Consumers }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Producer { return &p.Producers }),
	smallerMigration,
	fewerMembers,
	dropAppEntries(func(a *chaos.App) *[]chaos.NetworkFault { return &a.NetworkFaults }),
	dropAppEntries(func(a *chaos.App) *[]chaos.Kill { return &a.Kills }),
	dropAppEntries(func(a *chaos.App) *[]chaos.AimedFault { return &a.AimedFaults }),
	plainKills,
	oneTopic,
	dropEntries(func(p *chaos.Plan) *[]chaos.Topic { return &p.Cluster.Topics }),
	withoutSuccession,
	withoutConformance,
	withoutBuggify,
	withoutAge,
	withoutCacheLimit,
	withoutClientListener,
	withoutAuthentication,
	withoutQuorum,
	dropEntries(func(p *chaos.Plan) *[]chaos.OwnSettings { return &p.Cluster.Own }),
	dropEntries(func(p *chaos.Plan) *[]chaos.Quota { return &p.Cluster.Quotas }),
	fewerDirs,
	fewerPartitions,
	fewerNodes,
	shorterWaits,
	shorterFaults,
	fewerInputs,
}

// dropEntries removes ranges from a list: halves, quarters and so on, down to single entries.
func dropEntries[L ~[]E, E any](list func(*chaos.Plan) *L) reduction {
	return func(plan chaos.Plan) (all []chaos.Plan) {
		n := len(*list(&plan))
		for size := n; size >= 1; size /= 2 {
			for from := 0; from < n; from += size {
				p := plan
				l := list(&p)
				*l = slices.Concat((*l)[:from:from], (*l)[min(from+size, n):])
				all = append(all, p)
			}
		}
		return all
	}
}

// shorterFaultPhase ends the fault phase soon after its last fault or operation. The heal and read
// phases keep their length, or the cluster would fail for lack of time.
func shorterFaultPhase(plan chaos.Plan) (all []chaos.Plan) {
	last := plan.Phases.Calm
	for _, f := range plan.Schedule {
		last = max(last, f.End())
	}
	if plan.Activity != nil {
		for _, s := range plan.Activity.Steps {
			last = max(last, s.At+s.For)
		}
	}
	for _, r := range plan.Reassignments {
		last = max(last, r.At)
	}
	for _, m := range plan.ReplicaMoves {
		last = max(last, m.At)
	}
	for _, o := range plan.Operations {
		last = max(last, o.At)
	}
	for _, c := range plan.Side.TopicChanges {
		last = max(last, c.At)
	}
	for _, c := range plan.VoterChanges {
		last = max(last, c.At)
	}
	if plan.App != nil {
		for _, k := range plan.App.Kills {
			last = max(last, k.End())
		}
		for _, f := range plan.App.NetworkFaults {
			last = max(last, f.End())
		}
	}
	for _, margin := range []chaos.Duration{0, 2e9, 5e9, 10e9} {
		p := plan
		if p.Phases.Faults = last + margin - p.Phases.Calm; p.Phases.Faults < plan.Phases.Faults {
			all = append(all, p)
		}
	}
	return all
}

// fewerExtremes returns one candidate for each of the plan's extreme settings, in which that
// setting has its previous value.
func fewerExtremes(plan chaos.Plan) (all []chaos.Plan) {
	for i := range plan.Extremes {
		all = append(all, plan.WithoutExtreme(i))
	}
	return all
}

// fewerMisconfiguredKeys removes one setting from a Misconfigure fault. Settings that are only
// valid together are removed together.
func fewerMisconfiguredKeys(plan chaos.Plan) (all []chaos.Plan) {
	for i, f := range plan.Schedule {
		words := strings.Fields(f.Params.Settings)
		for j := range words {
			p := plan
			p.Schedule = slices.Clone(p.Schedule)
			p.Schedule[i].Params.Settings = strings.Join(slices.Concat(words[:j], words[j+1:]), " ")
			all = append(all, p)
		}
	}
	return all
}

func fewerMembers(plan chaos.Plan) (all []chaos.Plan) {
	for i, g := range plan.Groups {
		for members := 1; members < g.Members; members++ {
			p := plan
			p.Groups = slices.Clone(p.Groups)
			p.Groups[i].Members = members
			all = append(all, p)
		}
	}
	return all
}

// oneTopic makes all clients use a single topic. If a client cannot use that topic, validation
// rejects the candidate.
func oneTopic(plan chaos.Plan) (all []chaos.Plan) {
	for _, t := range plan.Cluster.Topics {
		only := []string{t.Name}
		p := plan
		p.Producers, p.Consumers, p.Groups = slices.Clone(p.Producers), slices.Clone(p.Consumers), slices.Clone(p.Groups)
		changed := false
		narrow := func(topics *[]string) {
			changed = changed || len(*topics) > 1
			*topics = only
		}
		for i := range p.Producers {
			narrow(&p.Producers[i].Topics)
		}
		for i := range p.Consumers {
			narrow(&p.Consumers[i].Topics)
		}
		for i := range p.Groups {
			narrow(&p.Groups[i].Topics)
		}
		if changed {
			all = append(all, p)
		}
	}
	return all
}

// withoutQuorum configures the controllers with a static controller.quorum.voters.
func withoutQuorum(plan chaos.Plan) []chaos.Plan {
	if plan.Cluster.Quorum == (chaos.Quorum{}) {
		return nil
	}
	plan.Cluster.Quorum = chaos.Quorum{}
	return []chaos.Plan{plan}
}

func withoutSuccession(plan chaos.Plan) []chaos.Plan {
	if !plan.Succession {
		return nil
	}
	plan.Succession = false
	return []chaos.Plan{plan}
}

func withoutTenant(plan chaos.Plan) []chaos.Plan {
	if plan.Tenant == nil {
		return nil
	}
	plan.Tenant = nil
	return []chaos.Plan{plan}
}

func withoutConformance(plan chaos.Plan) []chaos.Plan {
	if plan.Conformance == 0 {
		return nil
	}
	plan.Conformance = 0
	return []chaos.Plan{plan}
}

func withoutBuggify(plan chaos.Plan) []chaos.Plan {
	if plan.Cluster.Buggify == nil {
		return nil
	}
	plan.Cluster.Buggify = nil
	return []chaos.Plan{plan}
}

func withoutAge(plan chaos.Plan) []chaos.Plan {
	if plan.Cluster.Age == nil {
		return nil
	}
	plan.Cluster.Age = nil
	return []chaos.Plan{plan}
}

func withoutCacheLimit(plan chaos.Plan) []chaos.Plan {
	if plan.Cluster.Disk == nil {
		return nil
	}
	plan.Cluster.Disk = nil
	return []chaos.Plan{plan}
}

func withoutClientListener(plan chaos.Plan) []chaos.Plan {
	if !plan.Cluster.ClientListener {
		return nil
	}
	plan.Cluster.ClientListener = false
	return []chaos.Plan{plan}
}

func withoutAuthentication(plan chaos.Plan) []chaos.Plan {
	if plan.Cluster.Mechanism == "" {
		return nil
	}
	plan.Cluster.Mechanism = ""
	return []chaos.Plan{plan}
}

// fewerDirs removes one log directory from every node. Validation rejects a plan that needs it.
func fewerDirs(plan chaos.Plan) []chaos.Plan {
	if plan.Cluster.Dirs < 2 {
		return nil
	}
	plan.Cluster.Dirs--
	return []chaos.Plan{plan}
}

func fewerPartitions(plan chaos.Plan) (all []chaos.Plan) {
	for i, t := range plan.Cluster.Topics {
		if t.Partitions > 1 {
			p := plan
			p.Cluster.Topics = slices.Clone(p.Cluster.Topics)
			p.Cluster.Topics[i].Partitions = 1
			all = append(all, p)
		}
	}
	return all
}

// fewerNodes removes nodes, and lowers replication factors to match.
func fewerNodes(plan chaos.Plan) (all []chaos.Plan) {
	for nodes := 1; nodes < plan.Cluster.Nodes; nodes++ {
		p := plan
		p.Cluster.Nodes, p.Cluster.Racks = nodes, min(plan.Cluster.Racks, nodes)
		if p.App != nil { // otherwise the app would fail because its topics cannot be created
			p.Cluster.Config = limitReplicas(p.Cluster.Config, nodes)
		}
		p.Cluster.Own = slices.DeleteFunc(slices.Clone(p.Cluster.Own), func(own chaos.OwnSettings) bool { return own.Node > nodes })
		p.Cluster.Topics = slices.Clone(p.Cluster.Topics)
		for i := range p.Cluster.Topics {
			t := &p.Cluster.Topics[i]
			if t.ReplicationFactor > nodes {
				t.ReplicationFactor = nodes
				if plan.Cluster.MinInsyncReplicas(*t) > nodes {
					t.Config = map[string]string{}
					maps.Copy(t.Config, plan.Cluster.Topics[i].Config)
					t.Config["min.insync.replicas"] = strconv.Itoa(nodes)
				}
			}
		}
		all = append(all, p)
	}
	return all
}

// limitReplicas returns broker settings in which no number of replicas exceeds that of the nodes.
func limitReplicas(config map[string]string, nodes int) map[string]string {
	config = maps.Clone(config)
	for key, value := range config {
		countsReplicas := key == "min.insync.replicas" || strings.HasSuffix(key, ".min.isr") || strings.HasSuffix(key, ".replication.factor")
		if n, err := strconv.Atoi(value); err == nil && countsReplicas && n > nodes {
			config[key] = strconv.Itoa(nodes)
		}
	}
	return config
}

// shorterWaits makes a triggered fault fire only once, or wait half as long.
func shorterWaits(plan chaos.Plan) (all []chaos.Plan) {
	for i, f := range plan.Schedule {
		for _, after := range []chaos.Trigger{
			{Probe: f.After.Probe, Within: f.After.Within, Delay: f.After.Delay},
			{Probe: f.After.Probe, Within: f.After.Within / 2, Delay: f.After.Delay, Times: f.After.Times},
		} {
			if after == f.After || after.Within < lengthMin {
				continue
			}
			p := plan
			p.Schedule = slices.Clone(p.Schedule)
			p.Schedule[i].After = after
			all = append(all, p)
		}
	}
	return all
}

// lengthMin is the shortest fault that is worth shortening, and the shortest wait.
const lengthMin = chaos.Duration(500e6)

// shorterFaults halves the length of a fault.
func shorterFaults(plan chaos.Plan) (all []chaos.Plan) {
	for i, f := range plan.Schedule {
		if f.For < lengthMin {
			continue
		}
		p := plan
		p.Schedule = slices.Clone(p.Schedule)
		p.Schedule[i].For = f.For / 2
		all = append(all, p)
	}
	return all
}

// smallerMigration drops moves, interruptions, kinds of change, or crashes of the peer.
func smallerMigration(plan chaos.Plan) []chaos.Plan {
	if plan.Migration == nil {
		return nil
	}
	own := func(p *chaos.Plan) *chaos.Migration { // a copy that the plan does not share
		m := *p.Migration
		m.Moves, p.Migration = slices.Clone(m.Moves), &m
		return &m
	}
	all := slices.Concat(
		dropEntries(func(p *chaos.Plan) *[]chaos.Move { return &own(p).Moves })(plan),
		dropEntries(func(p *chaos.Plan) *[]chaos.Kill { return &own(p).Peer.Crashes })(plan),
		dropEntries(func(p *chaos.Plan) *[]chaos.SourceChange { return &own(p).Changes })(plan),
	)
	for i := range plan.Migration.Moves {
		all = append(all, dropEntries(func(p *chaos.Plan) *[]chaos.Interruption { return &own(p).Moves[i].Interruptions })(plan)...)
	}
	return all
}

// fewerSteps removes the activity, or some of its steps.
func fewerSteps(plan chaos.Plan) (candidates []chaos.Plan) {
	if plan.Activity == nil {
		return nil
	}
	without := plan
	without.Activity = nil
	return append([]chaos.Plan{without}, dropEntries(func(p *chaos.Plan) *[]chaos.ActivityStep {
		copied := *p.Activity
		p.Activity = &copied
		return &copied.Steps
	})(plan)...)
}
