package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/mirror/follow"
)

const allowEveryoneKey = "allow.everyone.if.no.acl.found"

// denyWrites returns the ACL that stops the producers of a topic.
func denyWrites(topic string) rule {
	return rule{kmsg.ACLResourceTypeTopic, topic, kmsg.ACLResourcePatternTypeLiteral, anyUser, "*", kmsg.ACLOperationWrite, kmsg.ACLPermissionTypeDeny}
}

// allowAll returns an ACL that allows all users every operation on a topic. The fence adds it to
// topics that were accessible through allow.everyone.if.no.acl.found. That setting applies only to
// topics without any ACL, so denyWrites alone would also lock out consumers and the mirror.
func allowAll(topic string) rule {
	return rule{kmsg.ACLResourceTypeTopic, topic, kmsg.ACLResourcePatternTypeLiteral, anyUser, "*", kmsg.ACLOperationAll, kmsg.ACLPermissionTypeAllow}
}

// coversTopic reports whether an ACL's resource pattern matches a topic.
func (r rule) coversTopic(topic string) bool {
	if r.pattern == kmsg.ACLResourcePatternTypePrefixed {
		return r.resource == kmsg.ACLResourceTypeTopic && strings.HasPrefix(topic, r.name)
	}
	return r.resource == kmsg.ACLResourceTypeTopic && (r.name == topic || r.name == "*")
}

// fenceRules returns the ACLs that a switch adds for the topics.
func fenceRules(topics []movedTopic) (added []rule) {
	for _, topic := range topics {
		if topic.Allow {
			added = append(added, allowAll(topic.Name))
		}
		if topic.Deny {
			added = append(added, denyWrites(topic.Name))
		}
	}
	return added
}

// planRules decides which ACLs the fence adds for each topic.
func (s *Switch) planRules(ctx context.Context, history *switchHistory) error {
	existing, err := describeACLs(ctx, s.link.sourceClient)
	if err != nil {
		return err
	}
	// Interrupted switches are resolved before this one starts, so ignore their ACLs.
	for _, open := range s.interrupted {
		for _, r := range fenceRules(open.Topics) {
			delete(existing, r)
		}
	}
	var unlisted []*movedTopic
	for i := range s.entry.Topics {
		topic, covered := &s.entry.Topics[i], false
		topic.Deny = !existing[denyWrites(topic.Name)]
		if c, known := history.moved[topic.Name]; !topic.Deny && (!known || !c.Deny || c.released) {
			s.notef("the source's ACL %s is not copied, because an earlier release's switch may have added it: if it is yours, add it at the target after the switch", denyWrites(topic.Name))
		}
		for r := range existing {
			covered = covered || r.coversTopic(topic.Name)
		}
		if !covered {
			unlisted = append(unlisted, topic)
		}
	}
	if len(unlisted) == 0 {
		return nil
	}
	allowed := s.options.AllowEveryone
	if allowed == nil {
		if allowed, err = allowsEveryone(ctx, s.link.sourceClient); err != nil {
			return err
		}
	}
	if allowed == nil {
		s.problemf("topic %s has no ACLs, and it is unknown whether the source opens it to all users (%s): set --source-allows-everyone=true or =false", unlisted[0].Name, allowEveryoneKey)
		return nil
	}
	for _, topic := range unlisted {
		topic.Allow = *allowed
	}
	return nil
}

// standardAuthorizers lists the authorizer classes that ship with Kafka. They grant access by ACLs
// only.
var standardAuthorizers = []string{
	"org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	"kafka.security.authorizer.AclAuthorizer",
	"kafka.security.auth.SimpleAclAuthorizer",
}

// allowsEveryone returns the cluster's allow.everyone.if.no.acl.found, or nil if it can't be
// determined. A wrong guess would either open a topic to all users or lock out its consumers.
//
// Kafka hides the value, so it has to be inferred. The caller must have seen a topic without ACLs
// through this client. With a standard authorizer, that is only possible if the value is true or
// the client is a super user. Any other authorizer may have granted the access by a role or a
// policy.
func allowsEveryone(ctx context.Context, client *kgo.Client) (*bool, error) {
	yes, no := true, false
	admin := kadm.NewClient(client)
	brokers, err := admin.ListBrokers(ctx)
	if err != nil || len(brokers) == 0 {
		return nil, err
	}
	described, err := admin.DescribeBrokerConfigs(ctx, brokers[0].NodeID)
	if err == nil && len(described) > 0 {
		err = described[0].Err
	}
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, nil // the authorizer is unknown
	}
	if err != nil || len(described) == 0 {
		return nil, err
	}
	configs := described[0].Configs
	has := func(key string) bool {
		return slices.ContainsFunc(configs, func(c kadm.Config) bool { return c.Key == key })
	}
	switch value, err := strconv.ParseBool(valueOf(configs, allowEveryoneKey)); {
	case !has(allowEveryoneKey), err == nil && !value:
		return &no, nil
	case !slices.Contains(standardAuthorizers, valueOf(configs, "authorizer.class.name")):
		return nil, nil
	case err == nil, !has("super.users"), !permits(clusterOperations(ctx, client), kmsg.ACLOperationClusterAction):
		return &yes, nil
	}
	return nil, nil
}

// changeFenceRules creates or deletes the ACLs that fence the topics; change is createRules or
// deleteRules. The ACLs of one topic are sent in the same request, so that they take effect
// together.
func changeFenceRules(ctx context.Context, client *kgo.Client, topics []movedTopic, change func(context.Context, kmsg.Requestor, []rule) error) error {
	for some := range slices.Chunk(topics, aclsPerRequest/2) {
		if batch := fenceRules(some); len(batch) > 0 {
			if err := change(ctx, client, batch); err != nil {
				return err
			}
		}
	}
	return nil
}

// confirmRules checks that an ACL change has reached every partition leader of the topics. Each
// leader must have all expected ACLs if present is set, and none of them otherwise.
func confirmRules(ctx context.Context, client *kgo.Client, topics topicSet, expected []rule, present bool) error {
	leaders, err := topics.leaders()
	if err != nil {
		return err
	}
	for _, leader := range leaders {
		existing, err := describeACLs(ctx, client.Broker(int(leader)))
		if err != nil {
			return err
		}
		for _, r := range expected {
			if existing[r] != present {
				return fmt.Errorf("broker %d has not applied the change of ACL %s yet", leader, r)
			}
		}
	}
	return nil
}

// rulesWithoutFence returns the source's ACLs, except those that a switch may have added to stop
// producers. If they were copied, they would block producers on the target, or grant access that no
// user had there.
func (l *Link) rulesWithoutFence(ctx context.Context) (map[rule]bool, error) {
	all, err := describeACLs(ctx, l.sourceClient)
	if err != nil || !slices.ContainsFunc(slices.Collect(maps.Keys(all)), func(r rule) bool { return r.isFenceDenial() || r == allowAll(r.name) }) {
		return all, err
	}
	// The journal is read before and after the ACLs, as a switch may start or be undone meanwhile.
	log := switchLog{client: l.sourceClient}
	before, err := log.read(ctx)
	if err == nil {
		all, err = describeACLs(ctx, l.sourceClient)
	}
	var after *switchHistory
	if err == nil {
		after, err = log.read(ctx)
	}
	unreadable := errors.Is(err, kerr.TopicAuthorizationFailed)
	if err != nil && !unreadable {
		return nil, err
	}
	if !unreadable {
		deleteFences(all, before.claims, after.claims)
		deleteFences(all, before.moved, after.moved)
	}
	// Earlier releases kept no journal, so a deny-writes ACL may come from a switch even if the
	// journal does not list it.
	for _, r := range sortedRules(all) {
		if !r.isFenceDenial() {
			continue
		}
		delete(all, r)
		if unreadable {
			delete(all, allowAll(r.name))
		}
		if l.options.Selection.Topic(r.name) {
			l.notify("an ACL is not copied: %s: %s", r, fenceLikeReason)
		}
	}
	return all, nil
}

// fenceLikeReason is why an ACL for which isFenceDenial is true is not copied.
const fenceLikeReason = "a switch may have added it; if it is yours, add it at the target after the switch"

// isFenceDenial reports whether an ACL has the form of the one with which a switch stops producers.
func (r rule) isFenceDenial() bool { return r.name != "*" && r == denyWrites(r.name) }

// deleteFences removes from all the ACLs that switches have added. before and after are the
// journal's claims as read before and after the ACLs were listed. If a switch had already removed
// its ACLs before the listing, matching ACLs are not from that switch and are kept.
func deleteFences(all map[rule]bool, before, after map[string]claim) {
	for name, c := range after {
		if old, known := before[name]; known && old.owner.Switch == c.owner.Switch && (old.owner.Phase == undone || old.released) {
			continue
		}
		for _, r := range fenceRules([]movedTopic{*c.movedTopic}) {
			delete(all, r)
		}
	}
}

// planDenials adds a note for each ACL that will block all producers of a topic at the target,
// whether it exists there or will be copied. Such ACLs may be intended, so they don't block the
// switch.
func (s *Switch) planDenials(ctx context.Context, opposite *switchHistory) error {
	ours, err := describeACLs(ctx, s.link.targetClient)
	if isPermanent(err) {
		return nil // no ACLs are copied
	}
	if err != nil {
		return fmt.Errorf("ACLs of the target: %w", err)
	}
	theirs, err := describeACLs(ctx, s.link.sourceClient)
	if err != nil && !isPermanent(err) {
		return fmt.Errorf("ACLs of the source: %w", err)
	}
	maps.DeleteFunc(theirs, func(r rule, _ bool) bool { return r.isFenceDenial() })
	for name, c := range opposite.moved {
		if c.Deny && !c.released && c.owner.Target == s.link.sourceID {
			delete(ours, denyWrites(name)) // releaseTarget removes it
		}
	}
	note := func(cluster string, all map[rule]bool) {
		for _, r := range sortedRules(all) {
			stopsWrites := r.operation == kmsg.ACLOperationWrite || r.operation == kmsg.ACLOperationAll
			if !r.denies() || !stopsWrites || r.principal != anyUser || r.host != "*" {
				continue
			}
			if topics := slices.DeleteFunc(slices.Clone(s.Topics), func(name string) bool { return !r.coversTopic(name) }); len(topics) > 0 {
				s.notef("only super users will be able to write to %s at the target, unless you remove the %s's ACL %s", summarize(topics), cluster, r)
			}
		}
	}
	note("source", theirs)
	note("target", ours)
	return nil
}

// releaseTarget removes the ACLs with which a finished switch in the opposite direction blocked
// writes to the target's topics. It is called for topics that are now copied back. A deny ACL has
// no exceptions, so it would also block the mirror's writes. The sync round has already replaced
// sizeLimit by the source's settings.
func (l *Link) releaseTarget(ctx context.Context, topics []follow.Topic) error {
	if l.sameOffsets || len(topics) == 0 {
		return nil
	}
	j := switchLog{client: l.targetClient, options: l.options.Target}
	h, err := j.read(ctx)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		// The user can't even find out whether the target has a switch journal.
		return nil
	}
	if err != nil {
		return err
	}
	bySwitch := map[*switchEntry][]movedTopic{}
	for _, topic := range topics {
		if c, known := h.moved[topic.Mirror]; known && !h.claims[topic.Mirror].owner.Phase.open() && c.owner.Phase == finished && c.owner.Target == l.sourceID && !c.released {
			bySwitch[c.owner] = append(bySwitch[c.owner], *c.movedTopic)
		}
	}
	for e, moved := range bySwitch {
		if err := changeFenceRules(ctx, l.targetClient, moved, deleteRules); err != nil {
			return err
		}
		// Ignore the error: the copier repeats a write that a late leader rejects.
		_ = retryTimeout(attemptMin).retry(ctx, func(ctx context.Context) error { return confirmLifted(ctx, l.targetClient, e.Fence, moved) })
		if _, err := j.append(ctx, switchEntry{Switch: e.Switch, Phase: released, Topics: moved}); err != nil {
			return err
		}
		for _, topic := range moved {
			if topic.Deny || topic.Saved != nil {
				l.notify("topic %s: the target accepts writes again, for the first time since the switch; keep producers away from it until you switch back", topic.Name)
			}
		}
	}
	return nil
}
