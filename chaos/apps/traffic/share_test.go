package traffic

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
)

func TestAcknowledgementsCountAsCommits(t *testing.T) {
	s, events := newScript(Config{}), []EventKind{}
	s.Started(0, "app", "app-1")
	s.Subscribe(func(e Event) { events = append(events, e.Kind) })
	c := s.Connect("app-1", "node-1")
	acknowledge := func(code int16, types ...int8) {
		batches := []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{FirstOffset: 4, LastOffset: 5, AcknowledgeTypes: types}}
		s.request(c, &kmsg.ShareAcknowledgeRequest{Version: 1, GroupID: new("g"), Topics: []kmsg.ShareAcknowledgeRequestTopic{
			{TopicID: ordersID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{AcknowledgementBatches: batches}}},
		}})(&kmsg.ShareAcknowledgeResponse{Topics: []kmsg.ShareAcknowledgeResponseTopic{
			{TopicID: ordersID, Partitions: []kmsg.ShareAcknowledgeResponseTopicPartition{{ErrorCode: code}}},
		}})
	}
	const accept, release, invalidState = 1, 2, 121
	acknowledge(0, release)
	acknowledge(invalidState, accept)
	acknowledge(0, release, accept)
	acknowledge(0, accept)
	expect(t, "events", events, []EventKind{Committing, Committing, Committing})
	expect(t, "acknowledgements", s.log.Acknowledgements, []Acknowledgement{{"g", orders, 5, 5}, {"g", orders, 4, 5}})
}

func TestSharePartitionIsReadyAfterItsFirstFetch(t *testing.T) {
	s := newScript(Config{})
	c := s.Connect("app-1", "node-1")
	topic := chaos.AppTopic{Name: orders.Topic, Partitions: 1}
	s.request(c, &kmsg.ShareGroupHeartbeatRequest{Version: 1, SubscribedTopicNames: []string{topic.Name}})
	respond := s.request(c, &kmsg.ShareFetchRequest{Version: 1, Topics: []kmsg.ShareFetchRequestTopic{
		{TopicID: ordersID, Partitions: make([]kmsg.ShareFetchRequestTopicPartition, 1)},
	}})
	expect(t, "waiting before the response", s.AwaitsShareFetch(topic), true)
	respond(&kmsg.ShareFetchResponse{})
	expect(t, "waiting after it", s.AwaitsShareFetch(topic), false)
}
