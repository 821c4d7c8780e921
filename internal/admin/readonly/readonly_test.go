package readonly

import (
	"errors"
	"net"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
)

// sink is a connection that counts the bytes written to it.
type sink struct {
	net.Conn
	written int
}

func (s *sink) Write(p []byte) (int, error) {
	s.written += len(p)
	return len(p), nil
}

func encode(req kmsg.Request, version int16) []byte {
	req.SetVersion(version)
	return kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
}

// isSent reports whether the guard passes bytes on, and checks that it fails otherwise.
func isSent(t *testing.T, request []byte) bool {
	t.Helper()
	var s sink
	_, err := guardedConn{&s}.Write(request)
	if sent := s.written > 0; sent == errors.Is(err, ErrWrite) {
		t.Errorf("%d bytes were sent with error %v, want either bytes or ErrWrite", s.written, err)
	}
	return s.written > 0
}

func TestOnlyReadingAPIsAreSent(t *testing.T) {
	reads := regexp.MustCompile(`Describe|^List|^SASL|^(Fetch|OffsetFetch|OffsetForLeaderEpoch|FindCoordinator|Metadata|ApiVersions|GetTelemetrySubscriptions|PushTelemetry)$`)
	for key := int16(0); key <= kmsg.MaxKey; key++ {
		req := kmsg.RequestForKey(key)
		if req == nil {
			continue
		}
		if name := kmsg.NameForKey(key); isSent(t, encode(req, req.MaxVersion())) && !reads.MatchString(name) {
			t.Errorf("%s was sent, want it rejected", name)
		}
	}
}

func TestGuardInspectsConditionallyWritingRequests(t *testing.T) {
	topic := []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("t")}}
	for name, c := range map[string]struct {
		request []byte
		want    bool
	}{
		"metadata":                        {encode(&kmsg.MetadataRequest{Topics: topic}, 12), true},
		"metadata that creates the topic": {encode(&kmsg.MetadataRequest{Topics: topic, AllowAutoTopicCreation: true}, 12), false},
		"old metadata, which always does": {encode(&kmsg.MetadataRequest{Topics: topic}, 3), false},
		"validation":                      {encode(&kmsg.UpdateFeaturesRequest{ValidateOnly: true}, 1), true},
		"validation that v0 leaves out":   {encode(&kmsg.UpdateFeaturesRequest{ValidateOnly: true}, 0), false},
		"a write behind a read":           {append(encode(&kmsg.ListGroupsRequest{}, 0), encode(&kmsg.DeleteGroupsRequest{}, 0)...), false},
		"a fragment":                      {[]byte{0, 0}, false},
	} {
		if got := isSent(t, c.request); got != c.want {
			t.Errorf("%s: sent is %v, want %v", name, got, c.want)
		}
	}
}

func TestCloneReadsAndDoesNotWrite(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 1))
	writer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.Dialer(cluster.Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	reader, err := Clone(writer)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	ctx := t.Context()
	if _, err := kadm.NewClient(reader).DeleteTopics(ctx, "t"); !errors.Is(err, ErrWrite) {
		t.Errorf("deleting a topic with the clone: got %v, want ErrWrite", err)
	}
	if topics, err := kadm.NewClient(reader).ListTopics(ctx); err != nil || !topics.Has("t") {
		t.Errorf("listing topics with the clone: got %v, %v, want topic t", topics.Names(), err)
	}
	if _, err := kadm.NewClient(writer).DeleteTopic(ctx, "t"); err != nil {
		t.Errorf("deleting a topic with the original client: %v", err)
	}
}
