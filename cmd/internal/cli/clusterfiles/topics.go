package clusterfiles

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"

	"odradek/broker/config"
	"odradek/internal/admin/desired"
	"odradek/sim/durability"
)

// topicKeys are the simulated keys of a topic.
var topicKeys = []string{minInsyncKey, uncleanKey, "flush.messages", "flush.ms"}

type topic struct {
	name     string // empty for one that has only defaults, if no topics are given
	replicas int    // 0 for the default
	config   map[string]string
}

func (r *reader) readTopics() error {
	if r.files.Topics == "" {
		r.topics = []topic{{}}
		return nil
	}
	state, err := desired.ReadFiles(r.files.Topics)
	if err != nil {
		return err
	}
	var others, unknowns []string
	for _, t := range state.DeclaredTopics() {
		for key, value := range t.Config {
			if config.Lookup(config.ScopeTopic, key) == nil {
				unknowns = append(unknowns, key)
			} else if !slices.Contains(topicKeys, key) {
				others = append(others, key)
			} else if err := config.Check(config.ScopeTopic, key, value); err != nil {
				return fmt.Errorf("%s: topic %s: %w", t.Position, t.Name, err)
			}
		}
		r.topics = append(r.topics, topic{t.Name, t.Replicas, t.Config})
	}
	if r.topics == nil {
		return fmt.Errorf("%s has no topics; omit --topics to test a topic with the brokers' defaults", r.files.Topics)
	}
	if !r.server.isFalse(autoCreateKey) {
		r.topics = append(r.topics, topic{name: "(any that is created automatically)"})
	}
	r.omit(r.files.Topics, irrelevant, others)
	r.omit(r.files.Topics, unknown, unknowns)
	return nil
}

// settingsOf resolves a topic's settings as a broker does.
func (r *reader) settingsOf(t topic) durability.Settings {
	resolved := config.Layers{Static: r.values}.Topic(t.config)
	defaultReplicas, err := strconv.Atoi(r.values[replicasKey])
	if err != nil { // odradek's default applies
		defaultReplicas = min(r.cluster.Brokers, 3)
	}
	s := durability.Settings{
		ReplicationFactor: cmp.Or(t.replicas, defaultReplicas), MinInsyncReplicas: int(resolved.MinInsyncReplicas), UncleanElection: resolved.UncleanLeaderElection,
		FlushMessages: resolved.FlushMessages, FlushMs: resolved.FlushMs, Producer: r.producer,
	}
	s.SyncsSingleReplica = resolved.SyncSingleReplica && s.ReplicationFactor == 1
	if r.values[minInsyncKey]+t.config[minInsyncKey] == "" && min(defaultReplicas, s.ReplicationFactor) >= 3 {
		s.MinInsyncReplicas = 2
	}
	return s
}

// namesShown is the number of topics that the note of a class names.
const namesShown = 5

// classify groups the topics by their settings. The largest class comes first.
func (r *reader) classify() {
	var order []durability.Settings
	names := map[durability.Settings][]string{}
	for _, t := range r.topics {
		s := r.settingsOf(t)
		if names[s] == nil {
			order = append(order, s)
		}
		names[s] = append(names[s], t.name)
	}
	slices.SortStableFunc(order, func(a, b durability.Settings) int { return len(names[b]) - len(names[a]) })
	for i, s := range order {
		class, topics := durability.Class{Name: fmt.Sprint("class-", i+1), Settings: s}, names[s]
		members := english.Plural(len(topics), "topic", "") + ": " + strings.Join(topics[:min(len(topics), namesShown)], ", ")
		if len(topics) > namesShown {
			members += ", …"
		} else if r.files.Topics == "" {
			members = "a topic with the brokers' defaults; --topics adds yours"
		}
		r.cluster.Classes = append(r.cluster.Classes, class)
		r.note(class.Name, fmt.Sprintf("%s, for %s", s, members))
	}
}
