package api

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/quota"
	"odradek/broker/server"
)

// limited returns a fixture with a default quota for all clients. Its windows are long enough that
// timing does not matter.
func limited(t *testing.T, key string, limit float64) *fixture {
	h := newFixture(t)
	h.Quotas = quota.New(config.Quotas{Samples: 11, Window: 1000 * time.Second, MutationSamples: 1, MutationWindow: time.Second})
	h.setQuotas(map[metadata.QuotaEntity]metadata.Quotas{{User: metadata.QuotaName{Kind: metadata.QuotaDefault}}: {key: limit}})
	return h
}

func (h *fixture) setQuotas(quotas map[metadata.QuotaEntity]metadata.Quotas) {
	h.Quotas.Apply(metadatatest.WithQuotas(quotas), &metadata.Delta{Quotas: true})
}

func TestProduceIsThrottled(t *testing.T) {
	h := limited(t, "producer_byte_rate", 0.001) // ten bytes over all windows
	out := h.begin(t.Context(), 9, produceTo("a", 0))
	resp := decode[*kmsg.ProduceResponse](t, out, produceTo("a", 0))
	if resp.Topics[0].Partitions[0].ErrorCode != 0 || resp.ThrottleMillis < 1000 || out.muted < time.Second {
		t.Errorf("over the limit: got code %d, throttle %d ms, muted %v; want success and at least 1s", resp.Topics[0].Partitions[0].ErrorCode, resp.ThrottleMillis, out.muted)
	}
	silent := produceTo("a", 0)
	silent.Acks = 0
	if out := h.begin(t.Context(), 9, silent); out.muted < time.Second {
		t.Errorf("with acks=0: muted for %v, want at least 1s", out.muted)
	}
	if out := h.begin(t.Context(), 9, metadataOf("a")); out.muted != 0 {
		t.Errorf("Metadata request: muted for %v, want 0", out.muted)
	}
	h.setQuotas(nil)
	if out := h.begin(t.Context(), 9, produceTo("a", 0)); out.muted != 0 {
		t.Errorf("without limits: muted for %v, want 0", out.muted)
	}
}

// A throttled consumer gets a throttle time instead of records, and the records are not charged to
// its quota.
func TestFetchIsThrottled(t *testing.T) {
	h := limited(t, "consumer_byte_rate", 0.001)
	h.a[0].set(read(100))
	out := h.begin(t.Context(), 12, fetchOf(-1, "a", 0))
	resp := decode[*kmsg.FetchResponse](t, out, fetchOf(-1, "a", 0))
	if len(resp.Topics) != 0 || resp.ErrorCode != 0 || resp.ThrottleMillis < 1000 || out.muted < time.Second {
		t.Errorf("over the limit: got %+v, muted for %v; want an empty response and at least 1s", resp, out.muted)
	}
	if limit := h.a[0].fetched[0].MaxBytes; limit > 10 {
		t.Errorf("the read limit was %d bytes, want at most the 10 that all windows allow", limit)
	}
	h.setQuotas(map[metadata.QuotaEntity]metadata.Quotas{{User: metadata.QuotaName{Kind: metadata.QuotaDefault}}: {"consumer_byte_rate": 0.011}})
	h.a[0].set(read(100))
	resp = do[*kmsg.FetchResponse](h, 12, fetchOf(-1, "a", 0))
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions[0].RecordBatches) != 100 || resp.ThrottleMillis != 0 {
		t.Errorf("within the limit: got %+v, want 100 bytes without throttling", resp)
	}
	h.a[0].set(read(100_000))
	if resp := do[*kmsg.FetchResponse](h, 12, fetchOf(2, "a", 0)); len(resp.Topics) != 1 || resp.ThrottleMillis != 0 {
		t.Errorf("follower: got %+v, want records without throttling", resp)
	}
}

func TestTopicCreationIsThrottled(t *testing.T) {
	h := limited(t, "controller_mutation_rate", 0.001)
	h.controller.respond = func(req kmsg.Request) (kmsg.Response, error) {
		resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
		for _, topic := range req.(*kmsg.CreateTopicsRequest).Topics {
			out := kmsg.NewCreateTopicsResponseTopic()
			out.Topic = topic.Topic
			resp.Topics = append(resp.Topics, out)
		}
		return resp, nil
	}
	create := func(version int16, validate bool) (code int16, throttle int32) {
		req := kmsg.NewPtrCreateTopicsRequest()
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "new", 10, 1
		req.Topics, req.ValidateOnly = append(req.Topics, topic), validate
		resp := do[*kmsg.CreateTopicsResponse](h, version, req)
		return resp.Topics[0].ErrorCode, resp.ThrottleMillis
	}
	if code, throttle := create(7, false); code != 0 || throttle != 0 {
		t.Errorf("request that empties the bucket: got code %d and throttle %d, want 0 and 0", code, throttle)
	}
	if code, throttle := create(7, false); code != kerr.ThrottlingQuotaExceeded.Code || throttle < 1000 {
		t.Errorf("next request: got code %d and throttle %d, want THROTTLING_QUOTA_EXCEEDED and at least 1000", code, throttle)
	}
	if code, _ := create(7, true); code != 0 {
		t.Errorf("validate only: code = %d, want 0", code)
	}
	if code, throttle := create(5, false); code != 0 || throttle < 1000 {
		t.Errorf("old client: got code %d and throttle %d, want 0 and at least 1000", code, throttle)
	}
}

// A request's handling time counts against the quota, but time spent waiting does not.
func TestProcessorTimeIsThrottled(t *testing.T) {
	h := limited(t, "request_percentage", 1e-9)
	out := h.begin(t.Context(), 9, metadataOf("a"))
	if resp := decode[*kmsg.MetadataResponse](t, out, metadataOf("a")); resp.ThrottleMillis == 0 || out.muted == 0 {
		t.Errorf("got throttle %d and muted %v, want both above 0", resp.ThrottleMillis, out.muted)
	}
	m := h.newMeter(call{peer: &server.Peer{Principal: server.Anonymous}})
	m.start = m.start.Add(-time.Hour)
	m.waited = 2 * time.Hour
	h.setQuotas(map[metadata.QuotaEntity]metadata.Quotas{{User: metadata.QuotaName{Kind: metadata.QuotaDefault}}: {"request_percentage": 1e9}})
	if wait := m.end(); wait != 0 {
		t.Errorf("a request that only waited is throttled for %v, want 0", wait)
	}
}
