package acls

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/config"
	"odradek/broker/protocol/topicname"
	"odradek/internal/admin/doctor"
)

// CheckDenials rejects the principals that a DENY would not restrict on some broker. If the brokers'
// settings can't be read, only users are accepted, whose rules need no setting.
func CheckDenials(ctx context.Context, client *kgo.Client, principals []string) error {
	if len(principals) == 0 {
		return nil
	}
	brokers, unreadable := authorizerSettings(ctx, client)
	for _, text := range principals {
		principal, _ := acl.ParsePrincipal(text) // the caller has validated it
		if unreadable != nil && principal.Type != "User" {
			return fmt.Errorf("checking that a DENY for %s takes effect needs DescribeConfigs on the cluster: %w", text, unreadable)
		}
		for _, broker := range brokers {
			if why := whyNotDenied(principal, broker); why != "" {
				return fmt.Errorf("a DENY for %s would have no effect: %s", text, why)
			}
		}
	}
	return nil
}

// CheckDeniedNames rejects a DENY whose names can't match what its author means, such as "pay*".
func CheckDeniedNames(bindings ...Binding) error {
	for _, b := range bindings {
		isWildcard := b.ResourceName == "*" && b.PatternType == kmsg.ACLResourcePatternTypeLiteral
		principal, _ := acl.ParsePrincipal(b.Principal)
		switch {
		case b.Permission != kmsg.ACLPermissionTypeDeny:
		case principal.Name != "*" && strings.HasSuffix(principal.Name, "*"):
			return fmt.Errorf("a DENY for %s would have no effect: * is a wildcard only as the whole name", b.Principal)
		case isWildcard:
		case strings.HasSuffix(b.ResourceName, "*"):
			return fmt.Errorf("a DENY on %q would have no effect: * is a wildcard only as a whole literal name; for a prefix, use the pattern type prefixed, without the *", b.ResourceName)
		case b.ResourceType == kmsg.ACLResourceTypeTopic && !topicname.Valid(b.ResourceName) && !topicname.Valid(b.ResourceName+"x"): // "." is a valid prefix
			return fmt.Errorf("a DENY on %q would have no effect: a topic's name has only letters, digits, dots, dashes and underscores", b.ResourceName)
		}
	}
	return nil
}

// whyNotDenied returns why a broker would ignore a DENY for a principal, or "".
func whyNotDenied(principal acl.Principal, broker kadm.ResourceConfig) string {
	settings := map[string]string{}
	for _, c := range broker.Configs {
		settings[c.Key] = c.MaybeValue()
	}
	isGroup := principal.Type == acl.GroupType
	switch {
	case !isGroup && principal.Type != "User":
		return "the type must be User or Group"
	case isGroup && principal.Name == "*":
		return "there is no wildcard for groups; User:* matches every client"
	case isGroup && !doctor.ReadsGroups(settings):
		return fmt.Sprintf("node %s does not set %s", broker.Name, config.GroupsClaim)
	case principal.Name != "*" && isSuperUserOn(broker, principal):
		return fmt.Sprintf("it is in super.users on node %s", broker.Name)
	}
	return ""
}

// IsSuperUser reports whether a principal is known to be in super.users on every running broker.
func IsSuperUser(ctx context.Context, client *kgo.Client, principal acl.Principal) bool {
	brokers, err := authorizerSettings(ctx, client)
	return err == nil && len(brokers) > 0 &&
		!slices.ContainsFunc(brokers, func(b kadm.ResourceConfig) bool { return !isSuperUserOn(b, principal) })
}

func isSuperUserOn(broker kadm.ResourceConfig, principal acl.Principal) bool {
	return slices.ContainsFunc(broker.Configs, func(c kadm.Config) bool {
		return c.Key == "super.users" && slices.Contains(config.SplitPrincipals(c.MaybeValue()), principal.String())
	})
}

// authorizerSettings returns the settings of each running broker. It returns none for Kafka, where a
// plug-in may give any principal a meaning. Only odradek describes a note (see config.DescribeNotes).
func authorizerSettings(ctx context.Context, client *kgo.Client) (kadm.ResourceConfigs, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: []string{config.PinnedNodes}}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		if r.ErrorCode != 0 || len(r.Configs) == 0 {
			return nil, kerr.ErrorForCode(r.ErrorCode)
		}
	}
	admin := kadm.NewClient(client)
	brokers, err := admin.ListBrokers(ctx)
	if err != nil {
		return nil, err
	}
	return admin.DescribeBrokerConfigs(ctx, brokers.NodeIDs()...)
}
