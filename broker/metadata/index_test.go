package metadata

import (
	"bytes"
	"maps"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// equalImages reports whether two images have the same content. reflect.DeepEqual can't compare their
// indexes, whose shape depends on the order of the changes.
func equalImages(a, b *Image) bool {
	content := func(image Image) []any {
		x := image.index
		image.index = index{}
		return []any{
			image, maps.Collect(x.topics.All()), maps.Collect(x.topicsByID.All()), maps.Collect(x.dotted.All()),
			maps.Collect(x.configs.All()), maps.Collect(x.quotas.All()), maps.Collect(x.scram.All()),
			maps.Collect(x.acls.All()), maps.Collect(x.tiers.All()), maps.Collect(x.tombstones.All()),
		}
	}
	return reflect.DeepEqual(content(*a), content(*b))
}

func TestLaterBatchesDoNotModifyEarlierImages(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		image := NewImage()
		earlier := map[*Image][]byte{}
		for range rapid.IntRange(1, 15).Draw(t, "batches") {
			earlier[image] = AppendSnapshot(nil, image)
			next, _, err := image.Apply(drawBatch(t, image))
			if err != nil {
				t.Fatal(err)
			}
			image = next
		}
		for image, want := range earlier {
			if !bytes.Equal(AppendSnapshot(nil, image), want) {
				t.Fatalf("later batches modified the image of version %d", image.Version)
			}
		}
	})
}

func TestCollidingTopicMatchesAScan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.StringMatching(`a[._a]{1,2}`)
		b := NewBuilder(NewImage())
		for n, name := range rapid.SliceOfN(names, 0, 12).Draw(t, "toggled topics") {
			var record Record = &TopicRecord{ID: UUID{byte(n + 1)}, Name: name}
			if old := b.Image().Topic(name); old != nil {
				record = &RemoveTopicRecord{ID: old.ID}
			}
			if err := b.Apply(record); err != nil {
				t.Fatal(err)
			}
		}
		name := names.Draw(t, "name")
		collides := func(other *Topic) bool {
			return other.Name != name && strings.ReplaceAll(other.Name, "_", ".") == strings.ReplaceAll(name, "_", ".")
		}
		want := false
		for topic := range b.Image().AllTopics() {
			want = want || collides(topic)
		}
		if got := b.Image().CollidingTopic(name); (got != nil) != want || got != nil && !collides(got) {
			t.Fatalf("CollidingTopic(%q) = %+v; a scan finds a collision: %t", name, got, want)
		}
	})
}
