package remote

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestBrokerMessageReplacesGenericDescription(t *testing.T) {
	general := kerr.UnknownTopicOrPartition
	for message, want := range map[string]string{
		"": general.Error(), general.Description: general.Error(), "no topic t": "UNKNOWN_TOPIC_OR_PARTITION: no topic t",
	} {
		if err := WithMessage(general, message); err.Error() != want || !errors.Is(err, general) {
			t.Errorf("WithMessage(%q) = %q, want %q", message, err, want)
		}
	}
	if WithMessage(nil, "x") != nil {
		t.Error("WithMessage(nil) returned an error")
	}
}

func TestUnresolvableHostsAreExplained(t *testing.T) {
	var stderr strings.Builder
	names := &dnsWarner{out: &stderr}
	names.OnBrokerConnect(kgo.BrokerMetadata{NodeID: 7}, 0, nil, &net.DNSError{UnwrapErr: context.Canceled})
	for _, id := range []int32{-3, 1, 2} {
		names.OnBrokerConnect(kgo.BrokerMetadata{NodeID: id, Host: "kafka"}, 0, nil, &net.DNSError{Name: "kafka"})
	}
	if strings.Count(stderr.String(), "reach broker 1: its advertised host name kafka") != 1 {
		t.Errorf("got %q, want one warning about broker 1", stderr.String())
	}
	r := &Cluster{Servers: []string{"kafka:9092"}}
	if err := r.Explain(errors.Join(errors.New("x"), &net.DNSError{Name: "kafka", Err: "no such host"})); !strings.Contains(err.Error(), "cannot resolve the host name kafka") || Hint(err) != "" {
		t.Errorf("got error %q and hint %q, want a DNS explanation and no hint", err, Hint(err))
	}
}
