package metadata

import (
	"errors"
	"reflect"
	"slices"
	"testing"
)

var (
	goldenTier      = Tier{Active: true, Version: 9, Start: 100, End: 1 << 40, LastEpoch: 4, Bytes: 5000, Manifest: "9-4-abc.manifest"}
	goldenTombstone = DeletedTopic{
		ID: UUID{7, 8}, Name: "deleted", DeletedAtMs: 1700000000000, ReplicationFactor: 3,
		Configs: map[string]string{"remote.storage.enable": "true", "retention.ms": "-1"}, Tiers: []Tier{goldenTier, {}},
	}
	// goldenTierBatch has the records of Level44, with every field set.
	goldenTierBatch = Batch{BaseVersion: 1, Records: []Record{
		&TierRecord{TopicID: UUID{5, 6}, Index: 1, Tier: goldenTier},
		&DeletedTopicRecord{Topic: goldenTombstone},
		&ForgetTopicRecord{ID: UUID{7, 8}},
	}}
)

func mustApply(t *testing.T, image *Image, records ...Record) (*Image, *Delta) {
	t.Helper()
	next, delta, err := image.Apply(Batch{BaseVersion: image.Version, Records: records})
	if err != nil {
		t.Fatal(err)
	}
	return next, delta
}

// tieredImage returns an image with a tombstone, and with topics whose partitions all have goldenTier.
func tieredImage(t *testing.T, partitions int32, topics ...UUID) *Image {
	records := []Record{&DeletedTopicRecord{Topic: goldenTombstone}}
	for _, id := range topics {
		records = append(records, &TopicRecord{ID: id, Name: FormatID(id)})
		for index := range partitions {
			records = append(records, &PartitionRecord{TopicID: id, Index: index}, &TierRecord{TopicID: id, Index: index, Tier: goldenTier})
		}
	}
	image, _ := mustApply(t, NewImage(), records...)
	return image
}

func TestGoldenTierFormats(t *testing.T) {
	batch, err := DecodeBatch(goldenFile(t, "testdata/batch-tiers.hex", AppendBatch(nil, goldenTierBatch)))
	if err != nil || !reflect.DeepEqual(batch, goldenTierBatch) {
		t.Errorf("DecodeBatch = %+v, %v; want goldenTierBatch", batch, err)
	}
	want := tieredImage(t, 2, UUID{5, 6})
	image, err := DecodeSnapshot(goldenFile(t, "testdata/snapshot-tiers.hex", AppendSnapshot(nil, want)))
	if err != nil || !equalImages(image, want) {
		t.Errorf("DecodeSnapshot = %+v, %v; want the image that was encoded", image, err)
	}
	for _, record := range goldenTierBatch.Records {
		if RecordLevel(record) != Level44 {
			t.Errorf("%T has level %d, want Level44, because release bb256b8 can't read it", record, RecordLevel(record))
		}
	}
}

func TestTierCommitIsIndependentOfTopicSize(t *testing.T) {
	id := UUID{1}
	old := tieredImage(t, 1000, id)
	tier := goldenTier
	tier.Start++
	next, delta := mustApply(t, old, &TierRecord{TopicID: id, Index: 7, Tier: tier})
	want := &Delta{Version: next.Version, Tiers: []PartitionID{{id, 7}}}
	if !reflect.DeepEqual(delta, want) || !slices.Equal(Diff(old, next).Tiers, want.Tiers) {
		t.Errorf("Apply reports %+v and Diff %+v, want %+v", delta, Diff(old, next), want)
	}
	if next.TopicByID(id) != old.TopicByID(id) {
		t.Error("the commit copied the topic, want it shared with the old image")
	}
	if old.Tier(id, 7) != goldenTier || next.Tier(id, 7) != tier {
		t.Errorf("the tier changes from %+v to %+v, want from %+v to %+v", old.Tier(id, 7), next.Tier(id, 7), goldenTier, tier)
	}
}

func TestDeletingTopicRemovesOnlyItsTiers(t *testing.T) {
	old := tieredImage(t, 200, UUID{1}, UUID{2}, UUID{3})
	next, delta := mustApply(t, old, &TierRecord{TopicID: UUID{2}, Tier: goldenTier}, &RemoveTopicRecord{ID: UUID{2}})
	counts := map[UUID]int{}
	for id := range next.AllTiers() {
		counts[id.TopicID]++
	}
	if want := (map[UUID]int{{1}: 200, {3}: 200}); !reflect.DeepEqual(counts, want) {
		t.Errorf("tiers by topic = %v, want %v", counts, want)
	}
	if listed := slices.Concat(delta.Tiers, Diff(old, next).Tiers); len(listed) > 0 {
		t.Errorf("the deltas list the tiers %v of a deleted topic, want none", listed)
	}
}

func TestApplyRejectsInconsistentTierRecords(t *testing.T) {
	image := tieredImage(t, 1, UUID{1})
	for name, record := range map[string]Record{
		"unknown topic":               &TierRecord{TopicID: UUID{2}, Tier: goldenTier},
		"unknown partition":           &TierRecord{TopicID: UUID{1}, Index: 1, Tier: goldenTier},
		"lower version":               &TierRecord{TopicID: UUID{1}, Tier: Tier{Version: 8}},
		"tombstone of a live topic":   &DeletedTopicRecord{Topic: DeletedTopic{ID: UUID{1}}},
		"second tombstone":            &DeletedTopicRecord{Topic: goldenTombstone},
		"unknown tombstone":           &ForgetTopicRecord{ID: UUID{1}},
		"topic with a tombstone's ID": &TopicRecord{ID: goldenTombstone.ID, Name: "t"},
	} {
		if _, _, err := image.Apply(Batch{BaseVersion: image.Version, Records: []Record{record}}); !errors.Is(err, ErrInconsistent) {
			t.Errorf("%s: Apply = %v, want ErrInconsistent", name, err)
		}
	}
}

func TestClusterStoreIsThatOfMostBrokers(t *testing.T) {
	const a, b = "s3://bucket/a", "s3://bucket/b"
	for _, test := range []struct {
		urls []string
		want string
	}{
		{[]string{"", ""}, ""},
		{[]string{a, "", ""}, a},
		{[]string{a, b}, ""},
		{[]string{b, a + "/", a + "?region=x"}, a},
	} {
		image := NewImage()
		broker := func(url string) *Broker {
			if url == "" {
				return &Broker{}
			}
			return &Broker{Features: []FeatureRange{{Name: StoreMark(url)}}}
		}
		for id, url := range test.urls {
			image.Brokers[int32(id)] = broker(url)
		}
		if got, want := image.Store(), broker(test.want).Store(); got != want {
			t.Errorf("%q: Store = %q, want %q, the fingerprint of %q", test.urls, got, want, test.want)
		}
	}
}
