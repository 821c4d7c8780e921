package preflight

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/passing"
	"odradek/broker/config"
	"odradek/internal/mirror"
	"odradek/internal/mirror/stall"
)

// Options select what is checked. At least one of File and Client is set.
type Options struct {
	// File holds the settings of a server.properties. They replace the brokers' static settings, so that
	// a corrected copy can be checked while Kafka still runs with the original.
	File []config.Property
	// Client is connected to the Kafka cluster.
	Client    *kgo.Client
	Selection mirror.Selection
	// HasRegistry reports that the client's configuration names a schema registry.
	HasRegistry bool
	// Wait is how long a request is retried while the cluster is not ready.
	Wait time.Duration
}

// checker holds the state of one run.
type checker struct {
	Options
	Report
	admin           *kadm.Client
	brokers         []int32
	topics          []string // the selected ones
	hasSchemasTopic bool
	// ignoresFormatVersion is set if the brokers write the current record format to all topics.
	ignoresFormatVersion bool
}

// Check runs all checks. It fails only if the cluster's topics can't be listed, the selection matches
// none of them, or ctx is done. Any other failure is a finding of the kind Unchecked.
func Check(ctx context.Context, o Options) (*Report, error) {
	c := &checker{Options: o}
	if c.Client != nil {
		c.admin = kadm.NewClient(c.Client)
		if err := c.listTopics(ctx); err != nil {
			return nil, err
		}
	}
	if c.File != nil {
		c.checkFile()
	}
	if c.Client != nil {
		c.checkService(ctx)
		c.checkBrokers(ctx)
		c.checkVisibility(ctx)
		c.checkTopicSettings(ctx)
		c.checkRecords(ctx)
		c.checkACLs(ctx)
		c.checkUsers(ctx)
		c.checkQuotas(ctx)
	}
	c.addUnseen()
	c.sort()
	return &c.Report, ctx.Err()
}

// silenceMin is the shortest time without a response after which a request is canceled.
const silenceMin = 5 * time.Second

// retry calls fn until it succeeds, fails permanently, or the cluster has not been ready for Wait.
func (c *checker) retry(ctx context.Context, fn func(context.Context) error) error {
	return passing.Retry(ctx, c.Wait, func() error {
		_, err := stall.Run(ctx, max(c.Wait, silenceMin), fn)
		return err
	})
}

// addUnchecked reports that something could not be read. permission is the one that reading it needs.
func (c *checker) addUnchecked(what, permission string, err error, subjects ...string) {
	if passing.IsUnsupported(err) {
		c.add(Task, "the cluster does not offer Kafka's request for "+what, "Look them up with its own tools, and set on odradek what you need", subjects...)
	} else if isDenied(err) {
		c.add(Unchecked, "the user may not read "+what, "Grant it "+permission+", and repeat the check", subjects...)
	} else {
		c.add(Unchecked, fmt.Sprintf("%s could not be read: %v", what, err), "Repeat the check when the cluster is healthy, or raise --wait", subjects...)
	}
}

func isDenied(err error) bool {
	return errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed)
}

// addUnseen lists what remains to be checked in other ways.
func (c *checker) addUnseen() {
	c.add(Unseen, "clients with request versions that Kafka 4 has removed, mostly libraries from before Kafka 2.1; odradek closes their connections",
		"On Kafka 3.7 or later, watch the JMX metric kafka.network:type=RequestMetrics,name=DeprecatedRequestsPerSec on each broker. "+
			"On earlier releases, compare the version tags of name=RequestsPerSec with the APIs in docs/compatibility.md")
	c.add(Unseen, "dashboards, alerts and tools that use JMX, ZooKeeper or Kafka's data directories",
		"List ZooKeeper's clients with its four-letter command cons, and see docs/metrics.md for the metrics")
	switch {
	case c.Client == nil:
		c.add(Unseen, "topics, records, ACLs, users, quotas and dynamic settings", "Add --from to check the running cluster")
	case c.File == nil:
		c.add(Unseen, "key stores, TLS options, JAAS options, and the settings whose values Kafka hides", "Add --config with a broker's server.properties")
	case len(c.brokers) > 1:
		c.add(Unseen, "the files of the other brokers", "If they differ in more than IDs and addresses, check each of them with --config")
	}
}
