package decide

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/config"
	"odradek/broker/metadata"
)

func featureUpdate(name string, level int16, way int8) *kmsg.UpdateFeaturesRequest {
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.SetVersion(req.MaxVersion())
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	u.Feature, u.MaxVersionLevel, u.UpgradeType = name, level, way
	req.FeatureUpdates = append(req.FeatureUpdates, u)
	return req
}

// A new cluster enables all features. Disabling ELRs clears them in the same batch. A node that
// doesn't support a level blocks the upgrade to it, and is rejected after it.
func TestFeatureLevelsRequireSupportFromAllNodes(t *testing.T) {
	w := newWorld()
	w.image = metadata.NewImage()
	w.decide(t, func(p *Plan) { p.NameCluster("cluster") })
	if w.image.FeatureLevel(metadata.EligibleLeaderReplicas) != 1 {
		t.Fatalf("features of a new cluster = %v, want ELRs enabled", w.image.Features)
	}
	w.up(t, 1, 2)
	w.createOn(t, "t", 1, 2)
	w.decide(t, func(p *Plan) {
		p.IncrementalAlterConfigs(setConfig(metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "t"}, "min.insync.replicas", "2"))
	})
	w.decide(t, func(p *Plan) { p.Fence(2) })
	partition := func() *metadata.Partition { return w.image.Topic("t").Partition(0) }
	if len(partition().ELR) != 1 {
		t.Fatalf("partition = %s, want one ELR member", describe(partition()))
	}
	w.decide(t, func(p *Plan) {
		if r := p.UpdateFeatures(featureUpdate(metadata.EligibleLeaderReplicas, 0, safeDowngrade)); r.ErrorCode != 0 {
			t.Fatalf("the downgrade failed: %s", *r.ErrorMessage)
		}
	})
	if len(partition().ELR) != 0 || w.image.FeatureLevel(metadata.EligibleLeaderReplicas) != 0 {
		t.Fatalf("partition = %s, want no ELR after disabling the feature", describe(partition()))
	}

	old := w.registration(3, clean)
	old.Features = slices.DeleteFunc(old.Features, func(f kmsg.BrokerRegistrationRequestFeature) bool {
		return f.Name == metadata.EligibleLeaderReplicas
	})
	w.decide(t, func(p *Plan) {
		if r := p.RegisterBroker(old); r.ErrorCode != 0 {
			t.Fatalf("registering a node without the feature: error code %d, want 0", r.ErrorCode)
		}
		if r := p.UpdateFeatures(featureUpdate(metadata.EligibleLeaderReplicas, 1, upgrade)); r.ErrorCode != kerr.InvalidUpdateVersion.Code {
			t.Errorf("upgrade while a node lacks the feature: error code %d, want INVALID_UPDATE_VERSION", r.ErrorCode)
		}
		p.UnregisterBroker(&kmsg.UnregisterBrokerRequest{BrokerID: 3})
		if r := p.UpdateFeatures(featureUpdate(metadata.EligibleLeaderReplicas, 1, upgrade)); r.ErrorCode != 0 {
			t.Errorf("the upgrade failed: %s", *r.ErrorMessage)
		}
		if r := p.RegisterBroker(old); r.ErrorCode != kerr.UnsupportedVersion.Code {
			t.Errorf("registering a node without a finalized feature: error code %d, want UNSUPPORTED_VERSION", r.ErrorCode)
		}
	})
}

// An upgraded cluster rejects ACLs and accepts nodes of the first release until metadata.version is
// raised, which requires support from every node.
func TestMetadataVersionGatesNewRecordsAndOldNodes(t *testing.T) {
	w := newWorld()
	w.image = metadata.NewImage()
	w.settings.InitialLevel = metadata.Level42
	w.decide(t, func(p *Plan) { p.NameCluster("cluster") })
	if _, stored := w.image.Features[metadata.MetadataVersion]; stored || w.image.Level() != metadata.Level42 {
		t.Fatalf("features = %v, want no stored metadata.version, which old nodes would reject", w.image.Features)
	}
	w.up(t, 1)
	old := w.registration(2, clean)
	old.Features = slices.DeleteFunc(old.Features, func(f kmsg.BrokerRegistrationRequestFeature) bool {
		return f.Name == metadata.MetadataVersion || f.Name == metadata.ACLVersion
	})
	req := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{aclCreation(func(*kmsg.CreateACLsRequestCreation) {})}}
	mirror := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: "mirror", NumPartitions: 1, ReplicationFactor: 1, Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: config.MirrorSource, Value: kmsg.StringPtr("other/topic")}},
	}}}
	raise := featureUpdate(metadata.MetadataVersion, metadata.Level43, upgrade)
	w.decide(t, func(p *Plan) {
		if r := p.RegisterBroker(old); r.ErrorCode != 0 {
			t.Fatalf("registering an old node: error code %d, want 0", r.ErrorCode)
		}
		if r := p.CreateACLs(req).Results[0]; r.ErrorCode != kerr.UnsupportedVersion.Code || !strings.Contains(*r.ErrorMessage, "odradek cluster upgrade finalize") {
			t.Errorf("CreateACLs before the upgrade = %+v, want UNSUPPORTED_VERSION with advice", r)
		}
		if r := p.CreateTopics(mirror).Topics[0]; r.ErrorCode != kerr.UnsupportedVersion.Code {
			t.Errorf("creating a mirror before the upgrade = %+v, want UNSUPPORTED_VERSION", r)
		}
		if r := p.UpdateFeatures(raise); r.ErrorCode != kerr.InvalidUpdateVersion.Code || !strings.Contains(*r.ErrorMessage, "Broker 2 does not support") {
			t.Errorf("upgrade with an old node = %+v, want INVALID_UPDATE_VERSION that names it", r)
		}
		if r := p.UpdateFeatures(featureUpdate(metadata.MetadataVersion, metadata.Level42, upgrade)); r.ErrorCode != 0 {
			t.Errorf("an update to the current level failed: %s", *r.ErrorMessage)
		}
		p.UnregisterBroker(&kmsg.UnregisterBrokerRequest{BrokerID: 2})
		kraft := featureUpdate(metadata.KRaftVersion, 1, upgrade)
		if r := p.UpdateFeatures(kraft); r.ErrorCode != kerr.InvalidUpdateVersion.Code {
			t.Errorf("enabling kraft.version before the upgrade = %+v, want INVALID_UPDATE_VERSION", r)
		}
		raise.FeatureUpdates = append(kraft.FeatureUpdates, raise.FeatureUpdates...) // as kafka-features upgrade --release-version does
		if r := p.UpdateFeatures(raise); r.ErrorCode != 0 {
			t.Fatalf("the upgrade failed: %s", *r.ErrorMessage)
		}
		if r := p.CreateACLs(req).Results[0]; r.ErrorCode != 0 {
			t.Errorf("CreateACLs after the upgrade failed: %s", *r.ErrorMessage)
		}
		if r := p.CreateTopics(mirror).Topics[0]; r.ErrorCode != 0 {
			t.Errorf("creating a mirror after the upgrade failed: %s", *r.ErrorMessage)
		}
		if r := p.RegisterBroker(old); r.ErrorCode != kerr.UnsupportedVersion.Code {
			t.Errorf("registering an old node after the upgrade = %+v, want UNSUPPORTED_VERSION", r)
		}
		for _, way := range []int8{safeDowngrade, unsafeDowngrade} {
			if r := p.UpdateFeatures(featureUpdate(metadata.MetadataVersion, metadata.Level42, way)); r.ErrorCode != kerr.InvalidUpdateVersion.Code {
				t.Errorf("downgrade = %+v, want INVALID_UPDATE_VERSION", r)
			}
		}
	})
	if w.image.Level() != metadata.Level43 {
		t.Errorf("level = %d, want Level43", w.image.Level())
	}
}

// This happens if the level was raised by an entry that a former active controller proposed before
// the node registered.
func TestRequireLevelFailsIfRegisteredNodeLacksIt(t *testing.T) {
	w := newWorld()
	w.up(t, 1)
	node := *w.image.Brokers[1]
	node.Features = nil
	w.apply(t, &metadata.BrokerRecord{Broker: node})
	w.decide(t, func(p *Plan) {
		if f := p.requireLevel(metadata.Level43, "ACLs"); f == nil || f.code != kerr.UnsupportedVersion {
			t.Errorf("requireLevel = %v, want UNSUPPORTED_VERSION", f)
		}
	})
}

// A rule that forgets to check the level is a bug, and its record must not reach the log.
func TestRecordAboveClusterLevelIsNotInTheBatch(t *testing.T) {
	strict.Expect(t, "controller/record-level")
	p := NewPlan(metadata.NewImage(), Settings{}, nil)
	p.add(&metadata.ACLRecord{ACL: metadata.ACL{ResourceName: "t", Principal: "User:u"}})
	if records := p.Batch().Records; len(records) > 0 {
		t.Errorf("the batch has the records %+v, want none", records)
	}
}
