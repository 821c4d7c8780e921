package preflight

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
)

// checkBrokers checks the settings with which the brokers run.
func (c *checker) checkBrokers(ctx context.Context) {
	isFirst := true
	for _, id := range c.brokers {
		origin := fmt.Sprintf("broker %d", id)
		described, err := c.describeBroker(ctx, id)
		if err != nil {
			c.addUnchecked("the brokers' settings", "DescribeConfigs on the cluster", err, origin)
			continue
		}
		c.ignoresFormatVersion = c.ignoresFormatVersion || ignoresFormatVersion(described)
		static, dynamic := explicitSettings(described, origin)
		c.addDynamic(described)
		c.checkIgnoredFeatures(dynamic)
		if c.File != nil {
			static = c.File
		}
		settings := slices.Concat(static, dynamic)
		l := load(settings)
		if c.File == nil || len(dynamic) > 0 {
			c.addErrors(l, settings)
		}
		if c.File == nil {
			c.checkIgnoredFeatures(static)
		}
		// The warnings and the advice list many keys, and would be repeated with small differences.
		if c.File == nil && isFirst {
			c.addWarnings(l.warnings, settings)
			c.checkQuorum(settings, l)
		}
		isFirst = false
	}
}

func (c *checker) describeBroker(ctx context.Context, id int32) (described []kadm.Config, err error) {
	err = c.retry(ctx, func(ctx context.Context) error {
		resources, err := c.admin.DescribeBrokerConfigs(ctx, id)
		if err != nil {
			return err
		}
		broker, err := resources.On(fmt.Sprint(id), nil)
		described = broker.Configs
		return cmp.Or(err, broker.Err)
	})
	slices.SortFunc(described, func(a, b kadm.Config) int { return strings.Compare(a.Key, b.Key) })
	return described, err
}

// dynamicSuffix ends the origin of a setting that is in no file.
const dynamicSuffix = " (dynamic)"

func isDynamic(c kadm.Config) bool {
	return c.Source == kmsg.ConfigSourceDynamicBrokerConfig || c.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig
}

// explicitSettings returns the settings that an operator has made. Kafka hides the values of secrets, and of
// keys that it does not know. Those that matter to the checks get a stand-in, and the others are omitted.
func explicitSettings(described []kadm.Config, origin string) (static, dynamic []config.Property) {
	for _, c := range described {
		p := config.Property{Key: c.Key, Value: c.MaybeValue(), Origin: origin, Shared: true}
		if c.Value == nil && strings.HasPrefix(c.Key, "delegation.token.") && c.Sensitive {
			p.Value = "stand-in"
		} else if c.Value == nil {
			p.Value = standIn(c.Key)
		}
		switch {
		case c.Value == nil && p.Value == "":
		case isDynamic(c):
			p.Origin += dynamicSuffix
			dynamic = append(dynamic, p)
		case c.Source == kmsg.ConfigSourceStaticBrokerConfig:
			static = append(static, p)
		}
	}
	return static, dynamic
}

func (c *checker) addDynamic(described []kadm.Config) {
	for _, setting := range described {
		if isDynamic(setting) {
			c.add(Task, "dynamic broker settings are not copied",
				"List their values with kafka-configs --describe --entity-type brokers, and put them in the files of the new nodes", setting.Key)
		}
	}
}

// ignoresFormatVersion reports whether a broker's inter.broker.protocol.version is 3.0 or later (KIP-724).
func ignoresFormatVersion(described []kadm.Config) bool {
	return slices.ContainsFunc(described, func(c kadm.Config) bool {
		major, _, ok := parseVersion(c.MaybeValue())
		return c.Key == "inter.broker.protocol.version" && ok && major >= 3
	})
}

// parseVersion parses the start of a version such as 0.10.2-IV0.
func parseVersion(text string) (major, minor int, ok bool) {
	_, err := fmt.Sscanf(text, "%d.%d", &major, &minor)
	return major, minor, err == nil
}
