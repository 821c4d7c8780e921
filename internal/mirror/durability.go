package mirror

import (
	"context"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kadm"
)

// durability rates the values of the topic settings that protect acknowledged records. A higher
// rating is safer, and 0 is no protection.
var durability = map[string]func(value int64) int64{
	"min.insync.replicas": func(replicas int64) int64 { return replicas - 1 },
	"flush.messages":      func(records int64) int64 { return math.MaxInt64 - records },
	"flush.ms":            func(ms int64) int64 { return math.MaxInt64 - ms },
}

// needsDurability reports whether the target's topic has to be given a value that the source's
// topic inherits from its brokers. A target that inherits an equal or safer value keeps that.
func (s topicSettings) needsDurability(key string) bool {
	rate, rated := durability[key]
	if !rated {
		return false
	}
	rating := func(configs []kadm.Config) int64 {
		if value := parseIntOr(valueOf(configs, key), -1); value >= 0 {
			return rate(value)
		}
		return 0
	}
	return rating(s.source) > 0 && (rating(s.target) < rating(s.source) || isSetOnTopic(s.target, key))
}

// fewerReplicas returns a problem if topics have fewer replicas on the target than on the source, or
// will have once they are created.
func (s *Switch) fewerReplicas(ctx context.Context) (problems []string, err error) {
	if s.options.AcceptFewerReplicas {
		return nil, nil
	}
	source, err := s.link.source.Metadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	target, err := s.link.target.Metadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	var fewer []string
	for _, name := range s.Topics {
		theirs, ours := replicationFactor(source.Topics[name]), len(target.Brokers)
		if target.Topics.Has(name) {
			ours = replicationFactor(target.Topics[name])
		}
		if ours < theirs {
			fewer = append(fewer, fmt.Sprintf("%s has %d of %d", name, ours, theirs))
		}
	}
	if len(fewer) == 0 {
		return nil, nil
	}
	return []string{fmt.Sprintf("the target has fewer replicas than the source (%s): add replicas there, or use --accept-fewer-replicas", summarize(fewer))}, nil
}

// replicationFactor returns the lowest number of replicas of any partition, because one that is
// being reassigned has additional ones.
func replicationFactor(topic kadm.TopicDetail) int {
	replicas := topic.Partitions.NumReplicas()
	for _, p := range topic.Partitions {
		replicas = min(replicas, len(p.Replicas))
	}
	return replicas
}
