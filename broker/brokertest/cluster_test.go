package brokertest_test

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

// Node 1 forwards the request. The controller commits the topic and fails before node 1 has the
// response, so node 1 repeats the request to the next controller.
func TestCreateTopicSurvivesAControllerFailover(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := start(t, brokertest.Nodes(3))
		forwarder := c.Node(1)
		for c.Controller() == forwarder {
			testutil.Must(t, forwarder.Shutdown())
			testutil.Must(t, forwarder.Start())
			time.Sleep(15 * time.Second)
		}
		controller := c.Controller()
		controller.SlowNetwork(50 * time.Millisecond)
		created := make(chan error, 1)
		go func() { created <- c.CreateTopic("t", 2, "retention.ms=60000") }()
		testutil.Eventually(t, "the topic to be committed", func() bool { return c.Leader("t", 0) != nil })
		controller.Kill()
		if err := <-created; err != nil {
			t.Fatalf("CreateTopic returned %v, want success", err)
		}
		if err := c.CreateTopic("t", 2, "retention.ms=60000"); !errors.Is(err, kerr.TopicAlreadyExists) {
			t.Errorf("a second CreateTopic returned %v, want TOPIC_ALREADY_EXISTS", err)
		}
	})
}
