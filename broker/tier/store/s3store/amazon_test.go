package s3store

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
)

// This test only computes URLs. With a region, that sends no request.
func TestRequestsGoToTheConfiguredHost(t *testing.T) {
	for _, c := range []struct{ endpoint, region, bucket, want string }{
		{"", "eu-west-1", "kafka", "kafka.s3.eu-west-1.amazonaws.com"},
		{"", "eu-west-1", "my.kafka", "s3.eu-west-1.amazonaws.com"},
		{"", "eu-future-9", "kafka", "kafka.s3.eu-future-9.amazonaws.com"},
		{"", "eu-future-9", "my.kafka", ""},
		{"", "cn-north-1", "kafka", "kafka.s3.cn-north-1.amazonaws.com.cn"},
		{"", "eusc-de-east-1", "kafka", "s3.eusc-de-east-1.amazonaws.eu"},
		{"https://s3.amazonaws.com", "eu-west-1", "kafka", "kafka.s3.eu-west-1.amazonaws.com"},
		{"https://s3.dualstack.eu-west-1.amazonaws.com", "eu-west-1", "kafka", "kafka.s3.dualstack.eu-west-1.amazonaws.com"},
		{"https://s3.dualstack.eu-west-1.amazonaws.com", "eu-west-1", "my.kafka", "s3.dualstack.eu-west-1.amazonaws.com"},
		{"https://s3-fips.us-east-2.amazonaws.com", "us-east-2", "my.kafka", "s3-fips.us-east-2.amazonaws.com"},
	} {
		settings := withKeys(c.endpoint)
		settings.Region = c.region
		s, err := New(config.StoreURL{Bucket: c.bucket}, settings, slog.New(slog.DiscardHandler))
		if c.want == "" {
			if err == nil || !strings.Contains(err.Error(), c.region) {
				t.Errorf("%+v: got error %v, want one that names the region", c, err)
			}
			continue
		}
		testutil.Must(t, err)
		testutil.Must(t, s.keys.ensure(t.Context()))
		signed, err := s.client.PresignedGetObject(t.Context(), c.bucket, "object", time.Minute, nil)
		testutil.Must(t, err)
		if signed.Host != c.want {
			t.Errorf("%+v: the host is %s", c, signed.Host)
		}
	}
}

func TestEndpointThatIncludesTheBucketIsNamed(t *testing.T) {
	service := serve(t, respond(404, "<Error><Code>NoSuchKey</Code></Error>"))
	_, err := newStore(t, "", withKeys(service.URL)).Prefixes(t.Context(), "")
	expectError(t, "a listing", err, config.S3EndpointKey)
}
