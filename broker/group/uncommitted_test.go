package group

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/group/assign"
	"odradek/broker/group/streams"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

func TestEachUncommitted(t *testing.T) {
	topic := &metadata.Topic{ID: metadata.UUID{1}, Name: "t", Partitions: []*metadata.Partition{{}, {}, {}, {}}}
	img := metadata.NewImage()
	metadatatest.SetTopic(img, topic)
	// Partition 0 has an offset, 2 has the offset -1, 3 is not assigned, and 9 does not exist.
	assigned := []int32{0, 1, 2, 9}
	classic := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: assigned}, {Topic: "deleted", Partitions: assigned}}}
	for name, prepare := range map[string]func(*group){
		"classic": func(g *group) {
			g.protocolType = consumerProtocol
			g.members = []*member{{assignment: classic.AppendTo(nil)}, {assignment: classic.AppendTo(nil)}, {assignment: []byte("\x00\x00\x7f")}, {}}
		},
		"consumer": func(g *group) {
			g.consumer = newConsumerGroup()
			g.consumer.members["m"] = &consumerMember{assigned: assign.Partitions{topic.ID: assigned}}
		},
		"streams": func(g *group) {
			g.streams = newStreamsGroup()
			g.streams.topology = &streams.Topology{Subtopologies: []streams.Subtopology{{ID: "0", Sources: []string{"t"}}}}
			g.streams.members["m"] = &streamsMember{assigned: streams.Roles{Active: streams.Tasks{"0": assigned}, Standby: streams.Tasks{"0": {3}}}}
		},
	} {
		g := newGroup("g")
		g.offsets["t"] = map[int32]offset{0: {offset: 5}, 2: {offset: -1}}
		prepare(g)
		m := loaded(&Config{Image: func() *metadata.Image { return img }}, nil)
		m.groups[g.id] = g
		var got []string
		m.EachUncommitted(func(group, topic string, partition int32) {
			got = append(got, fmt.Sprint(group, " ", topic, "-", partition))
		})
		if want := []string{"g t-1", "g t-2"}; !slices.Equal(got, want) {
			t.Errorf("%s group: visited %q, want %q", name, got, want)
		}
	}
}
