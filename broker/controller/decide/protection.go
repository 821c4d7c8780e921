package decide

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

func protectedAgainst(topic, what string) *failure {
	return failf(kerr.PolicyViolation, "Topic %s is protected against %s by %s=true. Set it to false first, in a separate request.",
		topic, what, config.DeletionProtection)
}

// checkProtection rejects settings under which a protected topic would keep fewer records, whether
// they are its own or the defaults that it follows.
func (p *Plan) checkProtection(resource metadata.ConfigResource, next map[string]string) *failure {
	compare := func(topic string, old, next config.Topic) *failure {
		if key := next.Shortens(old); key != "" {
			return protectedAgainst(topic, "a change of "+key+" that deletes records")
		}
		return nil
	}
	before, after, old := p.layers(), p.layers(), p.Image().Config(resource)
	switch {
	case resource.Type == metadata.ResourceTopic && config.IsProtected(old):
		return compare(resource.Name, before.Topic(old), after.Topic(next))
	case resource.Type == metadata.ResourceTopic && config.IsProtected(next):
		return p.requireLevel(metadata.Level45, "Protected topics") // earlier releases ignore the key
	case resource.Type != metadata.ResourceBroker:
		return nil
	case resource.Name == "":
		after.Cluster = next
	default:
		before.Broker, after.Broker = old, next
	}
	for topic, configs := range p.Image().ConfigsOfType(metadata.ResourceTopic) {
		if !config.IsProtected(configs) {
			continue
		}
		if f := compare(topic.Name, before.Topic(configs), after.Topic(configs)); f != nil {
			return f
		}
	}
	return nil
}

// survivesOmission reports whether a setting stays if AlterConfigs omits it. Clients can't see the
// internal keys, and a tool that doesn't know of the protection must not remove it.
func survivesOmission(key, value string) bool {
	return slices.Contains(config.Notes, key) || key == config.ReplicationGoal ||
		key == config.DeletionProtection && config.IsProtected(map[string]string{key: value})
}
