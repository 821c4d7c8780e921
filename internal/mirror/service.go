package mirror

import (
	"context"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"odradek/broker/config"
)

// Service is a managed service that offers Kafka's protocol. It is empty for any other cluster.
type Service string

// The services whose access rules or schemas are outside Kafka's protocol.
const (
	MSK            Service = "Amazon MSK"
	ConfluentCloud Service = "Confluent Cloud"
	EventHubs      Service = "Azure Event Hubs"
)

// serviceHosts matches the host names of each service's brokers.
var serviceHosts = map[Service]*regexp.Regexp{
	MSK:            regexp.MustCompile(`\.kafka(-serverless)?\.[a-z0-9-]+\.amazonaws\.com(\.cn)?$`),
	ConfluentCloud: regexp.MustCompile(`\.confluent\.cloud$`),
	EventHubs:      regexp.MustCompile(`\.servicebus\.(windows\.net|usgovcloudapi\.net|chinacloudapi\.cn)$`),
}

// DetectService recognizes a service by the client's login or by the host names of its brokers.
func DetectService(ctx context.Context, client *kgo.Client) (Service, error) {
	if usesIAM(client) {
		return MSK, nil
	}
	brokers, err := kadm.NewClient(client).ListBrokers(ctx)
	if len(brokers) == 0 {
		return "", err
	}
	return serviceAt(brokers[0].Host), err
}

func serviceAt(host string) Service {
	for service, hosts := range serviceHosts {
		if hosts.MatchString(host) {
			return service
		}
	}
	return ""
}

func usesIAM(client *kgo.Client) bool {
	mechanisms, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism)
	return slices.ContainsFunc(mechanisms, func(m sasl.Mechanism) bool { return m.Name() == config.MSKIAM })
}
