package metadata

import (
	"encoding/binary"
	"testing"

	"pgregory.net/rapid"
)

// releasedKinds holds the kinds of records that release 0.1.0 can read, each with the latest
// layout that it knows.
var releasedKinds = map[kind]uint64{
	kindCluster: 0, kindBroker: 1, kindBrokerState: 0, kindRemoveBroker: 0, kindTopic: 0, kindRemoveTopic: 0, kindPartition: 1,
	kindConfig: 0, kindProducerIDs: 0, kindFeature: 0, kindQuota: 0, kindScram: 0, kindCordon: 0,
}

// A new kind or layout of a record needs a level. Otherwise an unfinalized upgrade could not be
// rolled back.
func TestFirstReleaseCanReadAllLevel42Records(t *testing.T) {
	for _, record := range goldenBatch.Records {
		layout, reads := releasedKinds[record.kind()]
		if level := RecordLevel(record); reads != (level == Level42) {
			t.Errorf("%T has level %d, readable by the first release: %v; want Level42 exactly for readable records", record, level, reads)
		}
		encoded := AppendBatch(nil, Batch{Records: []Record{record}})
		version, _ := binary.Uvarint(encoded[4:]) // after the format, the base version, the count and the kind
		if reads && version > layout {
			t.Errorf("%T is written in layout %d, but the first release knows only %d", record, version, layout)
		}
	}
}

func TestSnapshotUsesOnlyRecordsOfClusterLevel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		image := NewImage()
		for range rapid.IntRange(1, 20).Draw(t, "records") {
			record := drawRecord(t, image)
			if RecordLevel(record) > image.Level() {
				continue
			}
			next, _, err := image.Apply(Batch{BaseVersion: image.Version, Records: []Record{record}})
			if err != nil {
				t.Fatal(err)
			}
			image = next
		}
		for _, record := range image.records() {
			if RecordLevel(record) > image.Level() {
				t.Fatalf("the snapshot has a %T, which exceeds the cluster's level %d", record, image.Level())
			}
		}
	})
}

func TestMetadataVersionGetsNoFurtherLevel(t *testing.T) {
	if NewestLevel() != 33 {
		t.Errorf("the newest level is %d, want 33: Kafka's tools give higher levels their own meaning, so add a feature of our own", NewestLevel())
	}
}

func TestLevelNamesAndDefaults(t *testing.T) {
	for level := Level42; level <= levelNewest; level++ {
		if LevelNamed(LevelName(level)) != level {
			t.Errorf("level %d is named %q, which stands for %d", level, LevelName(level), LevelNamed(LevelName(level)))
		}
	}
	if news := LevelBrings(Level42, levelNewest); len(news) != int(levelNewest-Level42) || LevelBrings(levelNewest, levelNewest) != nil {
		t.Errorf("LevelBrings = %q, want one entry per newer level", news)
	}
	image := NewImage()
	if image.FeatureLevel(MetadataVersion) != Level42 {
		t.Errorf("level of an empty image = %d, want Level42", image.FeatureLevel(MetadataVersion))
	}
	image.Features[ACLVersion] = 1
	if image.Level() != Level43 {
		t.Errorf("level with the legacy ACL feature = %d, want Level43", image.Level())
	}
}
