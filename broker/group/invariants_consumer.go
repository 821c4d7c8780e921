package group

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/group/assign"
	"odradek/broker/metadata"
)

// checkOwned checks that member id's set of partitions or tasks is well-formed, and that no element
// is already in owners. It then adds the elements to owners.
func checkOwned[K comparable](owners map[element[K]]string, id string, set assign.Set[K]) error {
	for key, list := range set {
		if len(list) == 0 || !slices.IsSorted(list) {
			return fmt.Errorf("member %s has the malformed set %v", id, set)
		}
		for _, index := range list {
			if other, taken := owners[element[K]{key, index}]; taken {
				return fmt.Errorf("%v-%d belongs to both %s and %s", key, index, other, id)
			}
			owners[element[K]{key, index}] = id
		}
	}
	return nil
}

// element is a partition or a task.
type element[K comparable] struct {
	key   K
	index int32
}

// allElements reports whether every element of set satisfies the predicate.
func allElements[K comparable](set assign.Set[K], is func(key K, index int32) bool) bool {
	for key, list := range set {
		for _, index := range list {
			if !is(key, index) {
				return false
			}
		}
	}
	return true
}

// checkTargets checks a heartbeat group's epochs, and that only members have a target assignment.
func checkTargets[T, M any](epoch, assignmentEpoch int32, target map[string]T, members map[string]*M) error {
	if assignmentEpoch > epoch {
		return fmt.Errorf("assignment epoch %d is after group epoch %d", assignmentEpoch, epoch)
	}
	for id := range target {
		if members[id] == nil {
			return fmt.Errorf("%s has a target assignment, but is no member", id)
		}
	}
	return nil
}

func (c *consumerGroup) checkMembers() error {
	if err := checkTargets(c.epoch, c.assignmentEpoch, c.target, c.members); err != nil {
		return err
	}
	owners, targets, used := map[element[metadata.UUID]]string{}, map[element[metadata.UUID]]string{}, map[string]bool{}
	for id, each := range c.members {
		if err := cmp.Or(checkOwned(owners, id, each.assigned), checkOwned(owners, id, each.revoking), checkOwned(targets, id, c.target[id])); err != nil {
			return err
		}
		hasEpoch := func(topic metadata.UUID, index int32) bool {
			since, ok := each.assignedEpochs[partition{topic, index}]
			return ok && since <= c.assignmentEpoch
		}
		away := each.epoch == epochLeaveStatic
		switch {
		case each.id != id || each.epoch > c.assignmentEpoch || each.previous > each.epoch && !away,
			(len(each.revoking) > 0) != (each.state == memberUnrevoked) && !away,
			each.epoch == c.assignmentEpoch && !allElements(each.assigned, c.target[id].Has),
			len(each.assignedEpochs) != each.assigned.Count()+each.revoking.Count(),
			!allElements(each.assigned, hasEpoch), !allElements(each.revoking, hasEpoch),
			each.instance != nil && c.static[*each.instance] != id:
			return fmt.Errorf("member %+v is invalid with target %v at assignment epoch %d", *each, c.target[id], c.assignmentEpoch)
		case each.regex != "":
			used[each.regex] = true
		}
	}
	if got, want := sortedKeys(c.regexes), sortedKeys(used); !slices.Equal(got, want) {
		return fmt.Errorf("the resolved expressions are %q, but the members use %q", got, want)
	}
	return nil
}

func (c *consumerGroup) checkIndexes() error {
	topics, users, owned := counts[string]{}, counts[string]{}, 0
	for id, each := range c.members {
		for _, topic := range each.topics {
			topics[topic]++
		}
		if each.regex != "" {
			users[each.regex]++
		}
		owned += len(each.assignedEpochs)
		for p := range each.assignedEpochs {
			if c.owners[p] != id {
				return fmt.Errorf("member %s owns %v, which is indexed under %q", id, p, c.owners[p])
			}
		}
	}
	for _, r := range c.regexes {
		for _, topic := range r.topics {
			topics[topic]++
		}
	}
	if owned != len(c.owners) || !maps.Equal(topics, c.topics) || !maps.Equal(users, c.regexUsers) {
		return fmt.Errorf("members have %d partitions, topics %v and expressions %v, but the group counts %d, %v and %v",
			owned, topics, users, len(c.owners), c.topics, c.regexUsers)
	}
	return nil
}

// check checks the result of a heartbeat before its records are written. It returns a postcondition
// that checks the group after the records are applied, or nil.
func (b *beat) check() func() error {
	before, after := b.c.members[b.id], b.member
	if b.replaced != nil {
		before = b.replaced
	}
	b.m.checkAdmission(b.g, len(b.c.members), b.size, b.m.cfg.Consumer.SizeMax)
	if len(b.records) > 0 {
		b.m.require("group/single-owner", b.g, b.checkNewPartitions(before))
	}
	if !b.m.audits(b.g.id) {
		return nil
	}
	if before == nil {
		before = newConsumerMember(b.id)
	}
	b.m.require("group/heartbeat-applied", b.g, b.checkRequestApplied(before))
	b.m.require("group/topics-current", b.g, b.checkNotified())
	b.m.require("group/reconciliation", b.g, b.checkReconciled(before))
	if len(b.records) == 0 && after == before {
		return nil
	}
	assigned := b.assignmentEpoch != b.c.assignmentEpoch
	var earlier map[string]assign.Partitions
	if assigned && b.replaced == nil {
		earlier = maps.Clone(b.c.target)
	}
	return b.m.postcondition(func() {
		c := b.m.consumerOf(b.g.id)
		if c == nil {
			c = newConsumerGroup()
		}
		got := []any{c.epoch, c.assignmentEpoch, c.hash, len(c.members), c.members[b.id], c.target[b.id]}
		if want := []any{b.epoch, b.assignmentEpoch, b.hash, b.size, after, b.target}; !equivalent(got, want) {
			b.m.violate("group/records-replayed", "group %q is %+v with member %+v, want %+v with %+v", b.g.id, got, c.members[b.id], want, after)
		}
		if assigned {
			assignor := b.m.preferredAssignor(sortedMembers(c.members))
			b.m.require("group/assignment", b.g, c.checkAssignment(assignor, b.img))
			if assignor == AssignorUniform && len(c.topics) == 1 {
				b.m.require("group/assignment", b.g, checkSticky(earlier, c.target))
			}
		}
	})
}

// checkNewPartitions checks that the partitions that a member gains have no owner. It takes time
// linear in the member's assignment, like the record that was just encoded.
func (b *beat) checkNewPartitions(before *consumerMember) error {
	for topic, list := range b.member.assigned {
		for _, index := range list {
			owner, taken := b.c.owners[partition{topic, index}]
			if taken && (before == nil || !before.assigned.Has(topic, index)) {
				return fmt.Errorf("partition %v-%d was assigned to %s while %s owns it", topic, index, b.id, owner)
			}
		}
	}
	return nil
}

// checkRequestApplied checks that an accepted heartbeat had a valid epoch, and that its fields were
// applied to the member and the group.
func (b *beat) checkRequestApplied(before *consumerMember) error {
	req, after := b.req, b.member
	resubscribed := !slices.Equal(before.topics, after.topics) || before.regex != after.regex
	switch {
	case req.MemberEpoch != epochJoin && req.MemberEpoch != before.epoch && (req.MemberEpoch != before.previous || req.Topics == nil || !allElements(b.reported(), before.assigned.Has)):
		return fmt.Errorf("member %s at epoch %d (previously %d) was not fenced for epoch %d", b.id, before.epoch, before.previous, req.MemberEpoch)
	case req.SubscribedTopicNames != nil && !slices.Equal(after.topics, sortedTopics(req.SubscribedTopicNames)),
		req.SubscribedTopicRegex != nil && after.regex != *req.SubscribedTopicRegex,
		req.RebalanceTimeoutMillis != -1 && after.rebalanceTimeout != duration(req.RebalanceTimeoutMillis),
		req.InstanceID != nil && !equivalent(req.InstanceID, after.instance), after.client != b.client, !equivalent(after.classic, b.classic):
		return fmt.Errorf("member %+v does not match its request %+v", *after, req)
	case b.epoch != b.c.epoch+1 && (b.epoch != b.c.epoch || resubscribed || b.hash != b.c.hash):
		return fmt.Errorf("the group epoch went from %d to %d; subscription changed: %t", b.c.epoch, b.epoch, resubscribed)
	}
	return b.m.checkSessionExtended(b.g, b.id, b.now.Add(b.m.consumerSessionTimeout(b.g, after)), b.img)
}

// reported returns the partitions that the request reports as owned.
func (b *beat) reported() assign.Partitions {
	owned := assign.Partitions{}
	for _, topic := range b.req.Topics {
		for _, index := range topic.Partitions {
			owned.Add(topic.TopicID, index)
		}
	}
	return owned
}

// checkReconciled checks that the member's change from before is a valid reconciliation step
// towards its target assignment.
func (b *beat) checkReconciled(before *consumerMember) error {
	after := b.member
	if after == before && after.state == memberStable && after.epoch == b.assignmentEpoch {
		return nil
	}
	reported := b.reported()
	keptOrReleased := func(topic metadata.UUID, index int32) bool {
		return after.assigned.Has(topic, index) || after.revoking.Has(topic, index) || b.req.Topics != nil && !reported.Has(topic, index)
	}
	regex, _ := b.resolved(after.regex)
	subscribed := after.subscribedTo(b.img, regex)
	assignedOrTaken := func(topic metadata.UUID, index int32) bool {
		_, taken := b.c.owners[partition{topic, index}]
		return after.assigned.Has(topic, index) || !subscribed(topic) || taken && after.state == memberUnreleased
	}
	hasItsEpoch := func(topic metadata.UUID, index int32) bool {
		want := after.epoch
		if before.assigned.Has(topic, index) {
			want = before.assignedEpochs[partition{topic, index}]
		}
		return after.assignedEpochs[partition{topic, index}] == want
	}
	advanced := after.state != memberUnrevoked && (after.epoch != before.epoch && b.replaced == nil || before.state != memberStable)
	var problem string
	switch {
	case !allElements(before.assigned, keptOrReleased) || !allElements(before.revoking, keptOrReleased):
		problem = "lost a partition without confirming its revocation"
	case after.state == memberUnrevoked && b.req.Topics != nil && !reported.Overlaps(after.revoking):
		problem = "has revoked its partitions, but did not advance"
	case after.state != memberUnrevoked && after.epoch != b.assignmentEpoch, after.epoch != before.epoch && b.replaced == nil && after.previous != before.epoch:
		problem = "has the wrong epoch"
	case advanced && !allElements(b.target, assignedOrTaken):
		problem = "lacks part of its target"
	case !allElements(after.assigned, hasItsEpoch):
		problem = "has the wrong assignment epoch for a partition"
	default:
		return nil
	}
	return fmt.Errorf("member %s %s: from %+v to %+v with target %v at epoch %d", b.id, problem, *before, *after, b.target, b.assignmentEpoch)
}

// checkResponse checks that a response contains the member's epoch, and also the member's
// assignment if it has changed.
func (b *beat) checkResponse(before *consumerMember, resp *kmsg.ConsumerGroupHeartbeatResponse) {
	if !b.m.audits(b.g.id) {
		return
	}
	known := before.assigned
	if resp.Assignment != nil || b.req.MemberEpoch == epochJoin {
		known = assign.Partitions{}
	}
	if resp.Assignment != nil {
		for _, topic := range resp.Assignment.Topics {
			known[topic.TopicID] = topic.Partitions
		}
	}
	if resp.MemberEpoch != b.member.epoch || !known.Equal(b.member.assigned) {
		b.m.violate("group/heartbeat-response", "member %+v of group %q was told epoch %d and partitions %v", *b.member, b.g.id, resp.MemberEpoch, known)
	}
}
