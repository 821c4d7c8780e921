package restored

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

const goldenTopic = `{"ID":"01020000-0000-0000-0000-000000000000","NextProducerID":3000,"Partitions":[{"LeaderEpoch":5,` +
	`"Tier":{"Active":true,"Version":2,"Start":10,"End":20,"LastEpoch":4,"Bytes":99,"Manifest":"m"}}]}`

func TestTopicSurvivesEncoding(t *testing.T) {
	state := Topic{ID: metadata.UUID{1, 2}, NextProducerID: 3000, Partitions: []Partition{
		{5, metadata.Tier{Active: true, Version: 2, Start: 10, End: 20, LastEpoch: 4, Bytes: 99, Manifest: "m"}},
	}}
	sent := &kmsg.CreateTopicsRequest{Version: 7, Topics: make([]kmsg.CreateTopicsRequestTopic, 2)}
	AttachTopic(&sent.Topics[0], state)
	received := &kmsg.CreateTopicsRequest{Version: 7}
	if err := received.ReadFrom(sent.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	if content, _ := field(&received.Topics[0].UnknownTags); string(content) != goldenTopic {
		t.Errorf("the field is %s, want %s", content, goldenTopic)
	}
	if got, err := TopicOf(&received.Topics[0]); err != nil || !reflect.DeepEqual(got, &state) {
		t.Errorf("TopicOf = %+v, %v; want %+v", got, err, state)
	}
	if got, err := TopicOf(&received.Topics[1]); got != nil || err != nil || IsTopic(&received.Topics[1]) {
		t.Errorf("TopicOf an ordinary topic = %+v, %v; want nil", got, err)
	}
}

func FuzzTopicOf(f *testing.F) {
	for _, seed := range []string{goldenTopic, "", "null", `{"Newer":1}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		var want kmsg.CreateTopicsRequestTopic
		want.UnknownTags.Set(tag, content)
		if state, err := TopicOf(&want); (state == nil) == (err == nil) || !IsTopic(&want) {
			t.Errorf("TopicOf = %+v, %v; IsTopic = %t; want either a state or an error, and true", state, err, IsTopic(&want))
		}
	})
}
