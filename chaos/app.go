package chaos

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"
)

// An App is a user's program that replaces the plan's clients. It consists of one or more services.
// Each runs as several instances, which are killed and restarted.
type App struct {
	// Instances, Unmodified, Args and Env describe an app that has only one service, named
	// AppService. See Service for their meaning. They must not be set together with Services.
	Instances  int               `json:"instances,omitempty"`
	Unmodified bool              `json:"unmodified,omitempty"`
	Args       []string          `json:"args,omitempty"`
	Env        map[string]string `json:"env,omitempty"`
	// Services are the app's named services. AllServices covers both forms.
	Services []Service `json:"services,omitempty"`
	// Topics are created before the instances start.
	Topics []AppTopic `json:"topics,omitempty"`
	// Inputs are produced by a built-in client while the instances run.
	Inputs        []Input        `json:"inputs,omitempty"`
	Kills         []Kill         `json:"kills,omitempty"`
	NetworkFaults []NetworkFault `json:"network_faults,omitempty"`
	AimedFaults   []AimedFault   `json:"aimed_faults,omitempty"`
	// Peers names the machines other than brokers and instances that a network fault may select, such
	// as a database. A services file defines them.
	Peers []string `json:"peers,omitempty"`
	// Pipelines are checked at the end of the run.
	Pipelines []Pipeline `json:"pipelines,omitempty"`
	Incident  *Incident  `json:"incident,omitempty"`
}

// An Incident marks an app whose plan tests a single event. Its inputs wait for its consumers, it has
// no faults that the plan does not list, and it passes only if every applicable aimed fault occurs.
type Incident struct {
	Name string `json:"name"`
	// Backlog starts the instances only after all inputs have been produced.
	Backlog bool `json:"backlog,omitempty"`
	// FlakyEndpoints lets calls to HTTP sinks fail in the fault phase, as they do without an incident.
	FlakyEndpoints bool `json:"flaky_endpoints,omitempty"`
	// Deadline is how long after the faults every instance may take to accept new work, and how long
	// after the last input its outputs may take. 0 selects the default.
	Deadline Duration `json:"deadline,omitempty"`
	// Poison, if not nil, is a record among the inputs that cannot be processed, and needs no output.
	Poison *InputRecord `json:"poison,omitempty"`
	// RepeatsInputs is set if equal inputs are copies of one event, and so need one output together.
	RepeatsInputs bool `json:"repeats_inputs,omitempty"`
}

// Validate checks the deadline. The incident may be nil.
func (in *Incident) Validate() error {
	const shortest, longest = Duration(30 * time.Second), Duration(time.Hour)
	if in != nil && in.Deadline != 0 && (in.Deadline < shortest || in.Deadline > longest) {
		return fmt.Errorf("deadline must be between %s and %s, got %s", shortest, longest, in.Deadline)
	}
	return nil
}

// StartsWithBacklog reports whether the instances wait for the inputs.
func (a *App) StartsWithBacklog() bool {
	return a.Incident != nil && a.Incident.Backlog && len(a.Inputs) > 0
}

// An AppTopic is a topic of a user's program. Unlike the cluster's topics, it holds records that
// are not in the clients' history.
type AppTopic struct {
	Name       string            `json:"name"`
	Partitions int               `json:"partitions"`
	Config     map[string]string `json:"config,omitempty"` // Kafka's topic keys
}

// AppPartitions is the default number of partitions of an app's topic.
const AppPartitions = 3

// appReplicas is the replication factor of an app's topics, if the cluster has enough nodes.
const appReplicas = 3

// On returns the topic as it is created on a cluster, with default.replication.factor replicas, or up
// to three if that is not set. On a smaller cluster, min.insync.replicas is lowered to the number of nodes.
func (t AppTopic) On(c *Cluster) Topic {
	const key = "min.insync.replicas"
	replicas, err := strconv.Atoi(c.Config["default.replication.factor"])
	if err != nil {
		replicas = appReplicas
	}
	topic := Topic{Name: t.Name, Partitions: t.Partitions, ReplicationFactor: min(replicas, c.Nodes), Config: maps.Clone(t.Config)}
	if insync, err := strconv.Atoi(t.Config[key]); err == nil && insync > c.Nodes && insync <= appReplicas {
		topic.Config[key] = strconv.Itoa(c.Nodes)
	}
	return topic
}

// ClusterWithAppTopics returns the cluster, with the topics of the plan's app after its own.
func (p *Plan) ClusterWithAppTopics() Cluster {
	c := p.Cluster
	if p.App == nil {
		return c
	}
	c.Topics = slices.Clone(c.Topics)
	for _, t := range p.App.Topics {
		if p.Cluster.topic(t.Name) == nil {
			c.Topics = append(c.Topics, t.On(&c))
		}
	}
	return c
}

func (a *App) hasTopic(name string) bool {
	return slices.ContainsFunc(a.Topics, func(t AppTopic) bool { return t.Name == name })
}

// AddImpliedTopics adds the topics that inputs and pipelines name but Topics does not list, with
// default settings.
func (a *App) AddImpliedTopics() {
	var names []string
	for _, input := range a.Inputs {
		names = append(names, input.Topic)
	}
	for _, pipeline := range a.Pipelines {
		names = append(names, pipeline.From)
		for _, target := range pipeline.Targets() {
			names = append(names, target.Topic)
		}
	}
	for _, name := range names {
		if !a.hasTopic(name) {
			a.Topics = append(slices.Clip(a.Topics), AppTopic{Name: name, Partitions: AppPartitions})
		}
	}
}

// A Kill kills an instance, like kill -9, and restarts it after a delay.
type Kill struct {
	At       Duration `json:"at"`
	For      Duration `json:"for"`
	Service  string   `json:"service,omitempty"` // empty for AppService
	Instance int      `json:"instance"`          // counted from 1 within the service
	// Graceful sends SIGTERM instead, and kills an app's instance only if it is still running when
	// the restart is due.
	Graceful bool `json:"graceful,omitempty"`
	// PowerLoss cuts the power of an app's instance instead. Its disk loses some of the unsynced
	// writes, and its peers are not notified. Real processes (package proc) are only killed.
	PowerLoss bool `json:"power_loss,omitempty"`
}

// End returns the time at which the instance is restarted.
func (k Kill) End() Duration { return k.At + k.For }

// Target returns the name of the instance, such as "billing-2".
func (k Kill) Target() string { return InstanceName(k.Service, k.Instance) }

// Kind returns "kill", "stop" or "power-loss".
func (k Kill) Kind() string {
	switch {
	case k.Graceful:
		return "stop"
	case k.PowerLoss:
		return "power-loss"
	}
	return "kill"
}

// String describes the kill in one line.
func (k Kill) String() string {
	return fmt.Sprintf("%s %s %s for %s", k.At, k.Kind(), k.Target(), k.For)
}

// Validate returns the first error in the parts of the app that do not depend on a plan, which is
// everything except its faults. The error starts with the entry's path, such as "topics[2]".
func (a *App) Validate() error {
	if err := a.checkServices(); err != nil {
		return err
	}
	if len(a.Topics) > topicsMax {
		return fmt.Errorf("topics: too many topics: got %d, the maximum is %d", len(a.Topics), topicsMax)
	}
	cluster := &Cluster{Nodes: appReplicas}
	for i, t := range a.Topics {
		if err := cluster.checkTopic(t.On(cluster)); err != nil {
			return fmt.Errorf("topics[%d]: %w", i, err)
		}
		if cluster.topic(t.Name) != nil {
			return fmt.Errorf("topics[%d]: the plan already has a topic named %q", i, t.Name)
		}
		cluster.Topics = append(cluster.Topics, t.On(cluster))
	}
	return cmp.Or(a.checkInputs(cluster), checkPipelines(a.Pipelines), a.Incident.Validate())
}

func (a *App) check(c *Cluster, phases Phases) error {
	if err := a.Validate(); err != nil {
		return err
	}
	for i, t := range a.Topics {
		if err := c.checkTopic(t.On(c)); err != nil {
			return fmt.Errorf("topics[%d]: %w", i, err)
		}
		if c.topic(t.Name) != nil {
			return fmt.Errorf("topics[%d]: the plan already has a topic named %q", i, t.Name)
		}
	}
	for i, k := range a.Kills {
		if !a.hasInstance(k.Target()) || k.For <= 0 || k.At < phases.Calm || k.End() > phases.FaultsEnd() {
			return fmt.Errorf("kills[%d]: must target one of the instances between %s and %s, got %s", i, phases.Calm, phases.FaultsEnd(), k)
		}
		if k.Graceful && k.PowerLoss {
			return fmt.Errorf("kills[%d]: graceful and power_loss cannot be combined", i)
		}
	}
	for i, f := range a.AimedFaults {
		if err := cmp.Or(f.check(), f.checkTargets(a)); err != nil {
			return fmt.Errorf("aimed_faults[%d]: %w", i, err)
		}
	}
	for i, f := range a.NetworkFaults {
		if err := f.check(a, c, phases); err != nil {
			return fmt.Errorf("network_faults[%d]: %w", i, err)
		}
	}
	return nil
}

// DropOrphanedFaults removes the faults of instances that the app does not have.
// Call it after lowering a number of instances.
func (a *App) DropOrphanedFaults() {
	a.AimedFaults = slices.DeleteFunc(slices.Clone(a.AimedFaults), func(f AimedFault) bool {
		return f.Instance > 0 && !a.hasInstance(InstanceName(f.Service, f.Instance))
	})
	a.Kills = slices.DeleteFunc(slices.Clone(a.Kills), func(k Kill) bool { return !a.hasInstance(k.Target()) })
	a.NetworkFaults = slices.DeleteFunc(slices.Clone(a.NetworkFaults), func(f NetworkFault) bool {
		return !a.hasInstance(f.Instance) || !f.hasValidPeer(a, nodesMax)
	})
}
