package decide

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

var everyNode = metadata.ConfigResource{Type: metadata.ResourceBroker}

const minInsync = "min.insync.replicas"

// A cluster takes min.insync.replicas from the file of its first active controller. Later
// controllers' files don't change it; only a request does.
func TestMinISRIsUniformAcrossCluster(t *testing.T) {
	w := newWorld()
	w.settings.Static = map[string]string{minInsync: "2"}
	w.decide(t, (*Plan).SettleOneValues)
	w.settings.Static = map[string]string{minInsync: "3"}
	w.decide(t, (*Plan).SettleOneValues)
	w.up(t, 1, 2, 3)
	w.createOn(t, "t", 1, 2, 3)
	minISR := func() int32 { return NewPlan(w.image, w.settings, w.random).topicConfig("t").MinInsyncReplicas }
	if got := minISR(); got != 2 {
		t.Fatalf("min.insync.replicas under the second controller = %d, want 2", got)
	}
	for _, step := range []struct {
		resource metadata.ConfigResource
		op       kmsg.IncrementalAlterConfigOp
		want     *kerr.Error
		then     int32
	}{
		{everyNode, kmsg.IncrementalAlterConfigOpSet, nil, 1},
		{everyNode, kmsg.IncrementalAlterConfigOpDelete, kerr.InvalidConfig, 1},
		{metadata.ConfigResource{Type: metadata.ResourceBroker, Name: "1"}, kmsg.IncrementalAlterConfigOpSet, kerr.InvalidConfig, 1},
	} {
		req := setConfig(step.resource, minInsync, "1")
		req.Resources[0].Configs[0].Op = step.op
		w.decide(t, func(p *Plan) {
			if got := kerr.ErrorForCode(p.IncrementalAlterConfigs(req).Resources[0].ErrorCode); got != error(step.want) && !(got == nil && step.want == nil) {
				t.Errorf("step %+v: got error %v, want %v", step, got, step.want)
			}
		})
		if got := minISR(); got != step.then {
			t.Errorf("step %+v: got min.insync.replicas %d", step, got)
		}
	}
	// AlterConfigs removes the keys that it omits.
	req := kmsg.NewPtrAlterConfigsRequest()
	rr := kmsg.NewAlterConfigsRequestResource()
	rr.ResourceType = kmsg.ConfigResourceTypeBroker
	req.Resources = append(req.Resources, rr)
	w.decide(t, func(p *Plan) {
		if code := p.AlterConfigs(req).Resources[0].ErrorCode; code != kerr.InvalidConfig.Code {
			t.Errorf("removing the cluster's value: error code %d, want INVALID_CONFIG", code)
		}
	})
}

// Metadata from a release in which each node used its own file gets the active controller's value.
// Per-node values and unreliable ELRs are removed.
func TestSettlingMinISRClearsUnreliableELRs(t *testing.T) {
	w := newWorld()
	w.settings.Static = map[string]string{minInsync: "2"}
	w.up(t, 1, 2, 3)
	for _, topic := range []string{"led", "leaderless", "last", "own"} {
		w.createOn(t, topic, 1, 2)
	}
	w.decide(t, func(p *Plan) {
		p.IncrementalAlterConfigs(setConfig(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "own"}, minInsync, "2"))
		p.add(&metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.ResourceBroker, Name: "1"}, Key: minInsync, Value: "1"})
	})
	// Under its own setting, node 1 may commit records alone, although node 2 is in the ELR.
	w.decide(t, func(p *Plan) { p.Fence(2) })
	w.overwrite(t, "leaderless", func(p *metadata.Partition) {
		p.ISR, p.ELR, p.Leader, p.LastKnownLeader = nil, []int32{2, 3}, metadata.NoLeader, 3
		p.Replicas = []int32{2, 3}
	})
	w.overwrite(t, "last", func(p *metadata.Partition) { // the last leader has lost its disk
		p.ISR, p.ELR, p.Leader, p.LastKnownLeader = nil, []int32{2}, metadata.NoLeader, metadata.NoLeader
	})
	w.decide(t, func(p *Plan) { p.Fence(3) })

	w.decide(t, (*Plan).SettleOneValues)
	if got := w.image.Config(everyNode)[minInsync]; got != "2" {
		t.Errorf("cluster-wide value = %q, want 2", got)
	}
	if got := w.image.Config(metadata.ConfigResource{Type: metadata.ResourceBroker, Name: "1"}); got != nil {
		t.Errorf("configs of node 1 = %v, want none", got)
	}
	for topic, want := range map[string]int{"led": 0, "leaderless": 0, "last": 1, "own": 1} {
		if p := w.image.Topic(topic).Partitions[0]; len(p.ELR) != want {
			t.Errorf("%s: partition = %s, want %d ELR members", topic, describe(p), want)
		}
	}
	if p := w.image.Topic("leaderless").Partitions[0]; p.LastKnownLeader != 3 {
		t.Errorf("partition = %s, want last known leader 3", describe(p))
	}
}
