package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/internal/admin/groups"
	"odradek/internal/mirror/follow"
)

// aclScope returns the topics and groups whose ACLs the mirror may change on the target. topics
// lists the mirrored topics. A promoted topic is not in scope, so changes on the source no longer
// affect its ACLs.
func (l *Link) aclScope(ctx context.Context, topics []string) (map[aclResource]aclMode, error) {
	scope := map[aclResource]aclMode{}
	if l.sameOffsets {
		mirrors, err := Mirrors(ctx, l.targetClient, l.options.Selection)
		if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
			return nil, fmt.Errorf("topics of the target: %w", err)
		}
		for name, source := range mirrors {
			if strings.HasPrefix(source, l.sourceID+"/") {
				scope[aclResource{kmsg.ACLResourceTypeTopic, name}] = revokeACLs
			}
		}
	}
	for _, name := range topics {
		scope[aclResource{kmsg.ACLResourceTypeTopic, name}] = copyACLs
	}
	if len(topics) == 0 {
		return scope, nil
	}
	theirs, err := l.groupUsage(ctx, l.sourceClient, setOf(topics))
	if err != nil {
		return nil, fmt.Errorf("groups of the source: %w", err)
	}
	ours, err := l.groupUsage(ctx, l.targetClient, setOf(topics))
	if err != nil {
		return nil, fmt.Errorf("groups of the target: %w", err)
	}
	named := setOf(l.options.Selection.namedGroups)
	for _, name := range slices.Concat(l.options.Selection.namedGroups, slices.Collect(maps.Keys(theirs)), slices.Collect(maps.Keys(ours))) {
		// A literal ACL for a group that is called * would apply to every group.
		if mode := groupMode(theirs[name], ours[name], named[name]); mode != 0 && name != "*" {
			scope[aclResource{kmsg.ACLResourceTypeGroup, name}] = mode
		}
	}
	return scope, nil
}

// groupUse describes how a consumer group is used on one cluster. It is the zero value if the group
// does not exist there.
type groupUse struct {
	// mirrored is set if the group has a committed offset in a mirrored topic. other is set if the
	// group has an offset in another topic and no mirror copied that offset, or if the group's
	// offsets can't be read.
	mirrored, other bool
	members         bool
}

// groupMode decides how the mirror treats the ACLs of a selected group, given how each cluster uses
// the group. named reports whether the user selected the group by its exact name. The result is 0
// if the group's ACLs must not be changed.
func groupMode(source, target groupUse, named bool) aclMode {
	targetsOwn := target.other || target.members && !target.mirrored
	switch {
	case !targetsOwn && (source.mirrored || named):
		return copyACLs
	case target.mirrored || named:
		return revokeACLs
	}
	return 0
}

// groupUsage describes a cluster's selected groups.
func (l *Link) groupUsage(ctx context.Context, client *kgo.Client, mirrored map[string]bool) (map[string]groupUse, error) {
	listed, err := groups.List(ctx, client)
	if err != nil {
		return nil, err
	}
	listed = slices.DeleteFunc(listed, func(g groups.Listed) bool { return !l.options.Selection.Group(g.Group) })
	var typed []groups.Group
	for _, g := range listed {
		typed = append(typed, groups.Group{Group: g.Group, Type: g.Type})
	}
	fetched, usage := groups.Positions(ctx, client, typed), map[string]groupUse{}
	for _, group := range listed {
		name, err := group.Group, fetched[group.Group].Err
		if group.Type == groups.Share && err == nil {
			err = fetched[name].Fetched.Error() // Each partition has its own coordinator.
		}
		if err != nil && !passing.IsRejection(err) {
			return nil, fmt.Errorf("group %s: %w", name, err)
		}
		use := groupUse{other: err != nil, members: group.State != "Empty" && group.State != "Dead"}
		fetched[name].Fetched.Each(func(at kadm.OffsetResponse) {
			switch {
			case at.At < 0:
			case mirrored[at.Topic]:
				use.mirrored = true
			case !l.store.Get(positionKey(name, follow.Partition{Topic: at.Topic, Index: at.Partition}), new(copiedPosition)):
				use.other = true
			}
		})
		usage[name] = use
	}
	return usage, nil
}

// allowsUnlisted reports whether a cluster has allow.everyone.if.no.acl.found enabled. Kafka lists
// the key only if it is set, and hides its value, so a hidden value counts as true. known is false
// if the broker configuration can't be read.
func allowsUnlisted(ctx context.Context, admin *kadm.Client) (allows, known bool) {
	settings, known := brokerSettings(ctx, admin)
	return slices.ContainsFunc(settings, func(c kadm.Config) bool {
		return c.Key == "allow.everyone.if.no.acl.found" && !strings.EqualFold(c.MaybeValue(), "false")
	}), known
}

// brokerSettings returns the settings of one of a cluster's brokers, if they can be read.
func brokerSettings(ctx context.Context, admin *kadm.Client) (settings []kadm.Config, known bool) {
	brokers, err := admin.ListBrokers(ctx)
	if err != nil || len(brokers) == 0 {
		return nil, false
	}
	described, err := admin.DescribeBrokerConfigs(ctx, brokers[0].NodeID)
	if err != nil || len(described) == 0 || described[0].Err != nil {
		return nil, false
	}
	return described[0].Configs, true
}
