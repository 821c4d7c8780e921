package broker

import (
	"testing"

	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

// Each case checks node 3 against a sequence of states of one partition.
func TestCatchUpWaitsUntilEachReplicaWasInSync(t *testing.T) {
	all := []int32{1, 2, 3}
	var (
		behind     = &metadata.Partition{Replicas: all, ISR: []int32{1, 2}, Leader: 1}
		inSync     = &metadata.Partition{Replicas: all, ISR: all, Leader: 1}
		leaderless = &metadata.Partition{Replicas: all, Leader: metadata.NoLeader}
		adding     = &metadata.Partition{Replicas: all, Adding: []int32{3}, ISR: []int32{1, 2}, Leader: 1}
		elsewhere  = &metadata.Partition{Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1}
	)
	type step struct {
		partition *metadata.Partition // nil: the topic does not exist
		waits     bool
	}
	for name, steps := range map[string][]step{
		"restart":                     {{behind, true}, {behind, true}, {inSync, false}},
		"falls behind later":          {{inSync, false}, {behind, false}},
		"cold start":                  {{leaderless, false}, {behind, true}, {inSync, false}},
		"leader fails":                {{behind, true}, {leaderless, false}, {behind, true}},
		"added by a reassignment":     {{adding, false}},
		"moved away":                  {{behind, true}, {elsewhere, false}},
		"topic deleted":               {{behind, true}, {nil, false}},
		"created after the start":     {{nil, false}, {behind, false}},
		"replicas are on other nodes": {{elsewhere, false}},
	} {
		var c catchUp
		for i, s := range steps {
			img := metadata.NewImage()
			if s.partition != nil {
				topic := &metadata.Topic{ID: metadata.UUID{1}, Name: "t", Partitions: []*metadata.Partition{s.partition}}
				metadatatest.SetTopic(img, topic)
			}
			if err := c.check(img, 3); (err != nil) != s.waits {
				t.Errorf("%s, step %d: check returned %v, want an error: %v", name, i, err, s.waits)
			}
		}
	}
}
