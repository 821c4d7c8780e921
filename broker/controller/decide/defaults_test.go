package decide

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// bootstrapped returns a new cluster whose controller has a file with the given settings.
func bootstrapped(t *testing.T, factor int16, static map[string]string) *world {
	w := newWorld()
	w.image, w.settings.Static, w.settings.ReplicationFactor = metadata.NewImage(), static, factor
	w.decide(t, func(p *Plan) {
		p.AddReplicationDefaults()
		p.NameCluster("cluster")
		p.SettleOneValues()
	})
	return w
}

// replication returns the number of replicas of the topic t, and its min.insync.replicas.
func (w *world) replication(t *testing.T) [2]int {
	w.decide(t, (*Plan).RaiseMinISR)
	minISR := NewPlan(w.image, w.settings, w.random).topicConfig("t").MinInsyncReplicas
	return [2]int{len(w.image.Topic("t").Partitions[0].Replicas), int(minISR)}
}

func TestNewClusterReplicatesUnlessConfiguredOtherwise(t *testing.T) {
	const factorKey = "default.replication.factor"
	for name, c := range map[string]struct {
		brokers               []int32
		configured, requested int16
		static                map[string]string
		want                  [2]int
	}{
		"one broker":             {[]int32{1}, 1, -1, nil, [2]int{1, 1}},
		"two brokers":            {[]int32{1, 2}, 1, -1, nil, [2]int{2, 1}},
		"three brokers":          {[]int32{1, 2, 3}, 1, -1, nil, [2]int{3, 2}},
		"five brokers":           {[]int32{1, 2, 3, 4, 5}, 1, -1, nil, [2]int{3, 2}},
		"request for one":        {[]int32{1, 2, 3}, 1, 1, nil, [2]int{1, 2}},
		"request for two":        {[]int32{1, 2, 3}, 1, 2, nil, [2]int{2, 1}},
		"two of two in the file": {[]int32{1, 2, 3}, 1, 2, map[string]string{minInsync: "2"}, [2]int{2, 2}},
		"file with one":          {[]int32{1, 2, 3}, 1, -1, map[string]string{factorKey: "1"}, [2]int{1, 1}},
		"file with two":          {[]int32{1, 2, 3}, 2, -1, map[string]string{factorKey: "2"}, [2]int{2, 1}},
		"file with three":        {[]int32{1, 2, 3}, 3, -1, map[string]string{factorKey: "3"}, [2]int{3, 2}},
		"file with a minimum":    {[]int32{1, 2, 3}, 1, -1, map[string]string{minInsync: "1"}, [2]int{3, 1}},
	} {
		w := bootstrapped(t, c.configured, c.static)
		w.up(t, c.brokers...)
		w.decide(t, func(p *Plan) { p.CreateTopics(createRequest("t", 1, c.requested)) })
		if got := w.replication(t); got != c.want {
			t.Errorf("%s: got the replicas and minimum %v, want %v", name, got, c.want)
		}
	}
}

func TestMinISRFollowsATopicToAndFromTwoReplicas(t *testing.T) {
	w := bootstrapped(t, 1, nil)
	w.up(t, 1, 2, 3)
	w.createOn(t, "t", 1, 2, 3)
	resource := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "t"}
	start := func(replicas ...int32) { w.request(t, reassignment("t", replicas, true)) }
	finish := func() { w.request(t, w.alter(1, "t", 1, 2, 3)) }
	set := func(configs map[string]string) { w.decide(t, func(p *Plan) { p.setConfigs(resource, configs) }) }
	for i, step := range []struct {
		change func()
		want   [2]int
	}{
		{func() { start(1, 2); finish() }, [2]int{2, 1}},
		{func() { set(nil) }, [2]int{2, 1}},
		{func() { start(1, 2, 3) }, [2]int{3, 1}},
		{finish, [2]int{3, 2}},
		{func() { set(map[string]string{minInsync: "2"}); start(1, 2); finish() }, [2]int{2, 2}},
	} {
		step.change()
		w.decide(t, (*Plan).FitMinISRs)
		if got := w.replication(t); got != step.want {
			t.Errorf("step %d: got the replicas and minimum %v, want %v", i, got, step.want)
		}
	}
}

func TestExistingClusterKeepsKafkasReplicationDefaults(t *testing.T) {
	w := newWorld()
	w.settings.ReplicationFactor = 1
	w.decide(t, func(p *Plan) { p.NameCluster("cluster") })
	w.decide(t, func(p *Plan) {
		p.AddReplicationDefaults()
		p.SettleOneValues()
	})
	w.up(t, 1, 2, 3)
	w.decide(t, func(p *Plan) { p.CreateTopics(createRequest("t", 1, -1)) })
	if got := w.replication(t); got != [2]int{1, 1} {
		t.Errorf("got the replicas and minimum %v, want 1 and 1", got)
	}
}

func TestTopicCreatedWhileBrokersJoinGrowsAndStaysWritable(t *testing.T) {
	w := bootstrapped(t, 1, nil)
	w.up(t, 1)
	w.decide(t, func(p *Plan) { p.CreateTopics(createRequest("t", 1, -1)) })
	// A client can't see the goal, so it omits it when it replaces the topic's settings.
	replace := kmsg.NewPtrAlterConfigsRequest()
	replace.Resources = []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"}}
	w.decide(t, func(p *Plan) { p.AlterConfigs(replace) })
	w.up(t, 2, 3)
	if got := w.replication(t); got != [2]int{3, 1} {
		t.Fatalf("while the new replicas catch up: got the replicas and minimum %v, want 3 and 1", got)
	}
	w.request(t, w.alter(1, "t", 1, 2, 3))
	if got := w.replication(t); got != [2]int{3, 2} {
		t.Errorf("got the replicas and minimum %v, want 3 and 2", got)
	}
	if goal := w.image.TopicConfig("t")[config.ReplicationGoal]; goal != "" {
		t.Errorf("the topic still has the goal %s", goal)
	}
}

func TestMinISRThatAnOperatorChoseIsNotRaised(t *testing.T) {
	for _, before := range [][]int32{{1}, {1, 2, 3}} {
		w := bootstrapped(t, 1, nil)
		w.up(t, before...)
		w.decide(t, (*Plan).RaiseMinISR)
		w.decide(t, func(p *Plan) { p.IncrementalAlterConfigs(setConfig(everyNode, minInsync, "1")) })
		w.up(t, 4, 5)
		w.decide(t, func(p *Plan) { p.CreateTopics(createRequest("t", 1, -1)) })
		if got := w.replication(t); got != [2]int{3, 1} {
			t.Errorf("chosen with the brokers %v: got the replicas and minimum %v, want 3 and 1", before, got)
		}
	}
}
