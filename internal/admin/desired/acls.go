package desired

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/permission"
	"odradek/internal/admin/acls"
	"odradek/internal/admin/groups"
	"odradek/internal/mirror"
)

// aclBatchMax keeps a request well below the 10,000 records that Kafka's controller writes at once.
const aclBatchMax = 2000

// resourceKeys has the key in a file for each type of resource. They match the flags of `odradek acl`.
var resourceKeys = map[kmsg.ACLResourceType]string{
	kmsg.ACLResourceTypeTopic: "topic", kmsg.ACLResourceTypeGroup: "group", kmsg.ACLResourceTypeCluster: "cluster",
	kmsg.ACLResourceTypeTransactionalId: "transactional-id", kmsg.ACLResourceTypeDelegationToken: "delegation-token", kmsg.ACLResourceTypeUser: "user-principal",
}

func (c Cluster) readACLs(ctx context.Context) (map[acls.Binding]bool, error) {
	found, err := acls.Describe(ctx, c.Brokers, acls.MatchAll())
	if err != nil {
		return nil, permission.Explain(err, permission.Describe)
	}
	set := map[acls.Binding]bool{}
	for _, b := range found {
		set[b] = true
	}
	return set, nil
}

// sortedACLs returns the ACLs of set that are not in except. Those that differ only in their
// operation are adjacent.
func sortedACLs(set, except map[acls.Binding]bool) []acls.Binding {
	all := slices.SortedFunc(maps.Keys(set), func(a, b acls.Binding) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.ResourceType, b.ResourceType), cmp.Compare(a.ResourceName, b.ResourceName),
			cmp.Compare(a.PatternType, b.PatternType), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Permission, b.Permission), cmp.Compare(a.Operation, b.Operation))
	})
	return slices.DeleteFunc(all, func(b acls.Binding) bool { return except[b] })
}

// planACLs creates before it deletes, so that a client keeps its access while an ACL is replaced.
func (p *planner) planACLs(ctx context.Context) error {
	have, err := p.readACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		if len(p.want.acls) > 0 {
			p.plan.Problems = append(p.plan.Problems, "the cluster has no authorizer, so ACLs would have no effect; leave out the section acls, or see odradek secure")
		}
		return nil
	}
	if err != nil {
		return err
	}
	missing := sortedACLs(p.want.acls, have)
	p.checkDenials(ctx, missing)
	p.addACLs("create", missing, func(ctx context.Context, batch []acls.Binding) error {
		_, err := acls.Create(ctx, p.Brokers, batch)
		return err
	})
	unlisted := slices.DeleteFunc(sortedACLs(have, p.want.acls), func(b acls.Binding) bool { return !p.coversACL(b) })
	if p.prunes(ACLs) {
		if unlisted, err = p.withoutFences(ctx, unlisted); err != nil {
			return err
		}
		if client, ok := p.Brokers.(*kgo.Client); ok {
			p.plan.Notes = append(p.plan.Notes, groups.OwnerWarnings(ctx, client, acls.TopicGrantees(unlisted)...)...)
		}
		p.addACLs("delete", unlisted, func(ctx context.Context, batch []acls.Binding) error {
			_, err := acls.Delete(ctx, p.Brokers, acls.Filters(batch))
			return err
		})
	} else if len(unlisted) > 0 {
		// A user who has removed an ACL from the file must not assume that the access is revoked.
		p.plan.Notes = append(p.plan.Notes, fmt.Sprintf("ACLs that are not in the file stay in effect (%d); --prune %s deletes them", len(unlisted), ACLs))
	}
	return nil
}

// checkDenials adds a problem if one of the sorted ACLs is a DENY that would have no effect.
func (p *planner) checkDenials(ctx context.Context, sorted []acls.Binding) {
	client, ok := p.Brokers.(*kgo.Client)
	if !ok {
		return // a single broker is only checked for changes that were already made
	}
	var principals []string
	for _, b := range sorted {
		if b.Permission == kmsg.ACLPermissionTypeDeny {
			principals = append(principals, b.Principal)
		}
	}
	if err := cmp.Or(acls.CheckDeniedNames(sorted...), acls.CheckDenials(ctx, client, slices.Compact(principals))); err != nil {
		p.plan.Problems = append(p.plan.Problems, err.Error())
	}
}

// coversACL goes by the name of the ACL's resource. No prefix covers the cluster.
func (c Cluster) coversACL(b acls.Binding) bool {
	return len(c.Prefixes) == 0 || b.ResourceType != kmsg.ACLResourceTypeCluster && c.covers(b.ResourceName)
}

// withoutFences leaves out the ACLs with which `odradek mirror switch` may have stopped the producers
// of topics that have moved away from this cluster. It may have if its journal exists, or if the user
// may not know whether it does.
func (p *planner) withoutFences(ctx context.Context, unlisted []acls.Binding) ([]acls.Binding, error) {
	if !slices.ContainsFunc(unlisted, mayBeFence) {
		return unlisted, nil
	}
	resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(mirror.JournalTopic)}}}).RequestWith(ctx, p.Brokers)
	if err != nil || len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == kerr.UnknownTopicOrPartition.Code {
		return unlisted, err
	}
	return slices.DeleteFunc(unlisted, func(b acls.Binding) bool {
		if mayBeFence(b) {
			p.note(object{"acl", b.String()}, "not deleted, because odradek mirror switch may have added it")
		}
		return mayBeFence(b)
	}), nil
}

func mayBeFence(b acls.Binding) bool {
	return b.ResourceType == kmsg.ACLResourceTypeTopic && b.PatternType == kmsg.ACLResourcePatternTypeLiteral && b.Principal == "User:*" && b.Host == "*" &&
		b.Operation == kmsg.ACLOperationWrite && b.Permission == kmsg.ACLPermissionTypeDeny
}

// addACLs adds changes in batches, because a single one could revoke the permission to make the next.
func (p *planner) addACLs(action string, all []acls.Binding, send func(context.Context, []acls.Binding) error) {
	for batch := range slices.Chunk(all, aclBatchMax) {
		p.need(permission.OnCluster(permission.Alter))
		for _, b := range batch {
			p.plan.Changes = append(p.plan.Changes, Change{Action: action, Kind: "acl", Name: b.String()})
		}
		run := p.retrying(object{kind: "acl"}, func(ctx context.Context) error { return send(ctx, batch) })
		p.plan.steps = append(p.plan.steps, step{what: action + " ACLs", changes: len(batch), run: run})
	}
}
