package placed

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestPlaceRoundTripsThroughProduceRequest(t *testing.T) {
	part := kmsg.NewProduceRequestTopicPartition()
	part.Partition, part.Records = 3, []byte("batch")
	Mark(&part, Place{After: 1 << 40, Start: 7})
	topic := kmsg.NewProduceRequestTopic()
	topic.Topic, topic.Partitions = "t", []kmsg.ProduceRequestTopicPartition{part}
	sent := kmsg.NewPtrProduceRequest()
	sent.Version, sent.Topics = 9, []kmsg.ProduceRequestTopic{topic}
	got := kmsg.NewPtrProduceRequest()
	got.Version = 9
	if err := got.ReadFrom(sent.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	if place, ok := Of(&got.Topics[0].Partitions[0]); !ok || place != (Place{1 << 40, 7}) || !Begins(got) {
		t.Errorf("Of = %+v, %v, want the marked place", place, ok)
	}
}

func TestOtherTagsAreNotParsedAsPlace(t *testing.T) {
	for _, content := range []string{"", "0123456", "01234567012345678"} {
		part := kmsg.NewProduceRequestTopicPartition()
		part.UnknownTags.Set(tag, []byte(content))
		part.UnknownTags.Set(tag+1, []byte("0123456701234567"))
		if place, ok := Of(&part); ok {
			t.Errorf("%q was parsed as %+v, want no place", content, place)
		}
	}
	if Begins(kmsg.NewPtrProduceRequest()) {
		t.Error("an empty request has a place")
	}
}
