package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/internal/admin/acls"
	"odradek/internal/mirror/stall"
)

// rule is an ACL.
type rule struct {
	resource        kmsg.ACLResourceType
	name            string
	pattern         kmsg.ACLResourcePatternType
	principal, host string
	operation       kmsg.ACLOperation
	permission      kmsg.ACLPermissionType
}

func (r rule) String() string {
	return fmt.Sprintf("%s %s %s on %s %s (%s) from %s", r.permission, r.principal, r.operation, r.resource, r.name, r.pattern, r.host)
}

// aclKeyPrefix starts the keys of the ACLs that the mirror manages. The values are storedACLs.
const aclKeyPrefix = "acl/"

type storedACL struct {
	Resource   kmsg.ACLResourceType   `json:"resource"`
	Name       string                 `json:"name"`
	Principal  string                 `json:"principal"`
	Host       string                 `json:"host"`
	Operation  kmsg.ACLOperation      `json:"operation"`
	Permission kmsg.ACLPermissionType `json:"permission"`
}

func (r rule) stateKey() string {
	return fmt.Sprintf("%s%d/%q/%q/%q/%d/%d", aclKeyPrefix, r.resource, r.name, r.principal, r.host, r.operation, r.permission)
}

// copiedACLs returns the ACLs that the mirror manages on the target.
func (l *Link) copiedACLs() map[rule]bool {
	copied := map[rule]bool{}
	for _, key := range l.store.Keys(aclKeyPrefix) {
		var a storedACL
		if l.store.Get(key, &a) {
			copied[rule{a.Resource, a.Name, kmsg.ACLResourcePatternTypeLiteral, a.Principal, a.Host, a.Operation, a.Permission}] = true
		}
	}
	return copied
}

// syncACLs gives the mirrored topics and their groups the ACLs that they have on the source, and
// removes copies of ACLs that were revoked there. It adds the changes that the target rejects to
// rejected.
func (l *Link) syncACLs(ctx context.Context, topics []string, rejected rejectedRules) error {
	theirs, err := l.rulesWithoutFence(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil
	}
	if passing.IsUnsupported(err) {
		l.reportACLs([]string{"permissions are not copied: the source does not offer Kafka's ACL requests"})
		return nil
	}
	if err != nil {
		return fmt.Errorf("ACLs of the source: %w", err)
	}
	ours, err := describeACLs(ctx, l.targetClient)
	if errors.Is(err, kerr.SecurityDisabled) || passing.IsUnsupported(err) {
		if len(theirs) > 0 {
			l.reportACLs([]string{"ACLs are not copied: the target has no authorizer"})
		}
		return nil
	}
	if err != nil {
		return fmt.Errorf("ACLs of the target: %w", err)
	}
	state := aclState{source: theirs, target: ours, copied: l.copiedACLs(), lock: true}
	if len(theirs) == 0 && len(state.copied) == 0 {
		return nil
	}
	if state.scope, err = l.aclScope(ctx, topics); err != nil {
		return err
	}
	plan := planACLs(state)
	if slices.ContainsFunc(sortedRules(plan.managed), func(r rule) bool { return r.principal == lockPrincipal }) {
		sourceOpen, _ := allowsUnlisted(ctx, l.source)
		targetOpen, known := allowsUnlisted(ctx, l.target)
		state.lock = (targetOpen || !known) && !sourceOpen
		plan = planACLs(state)
	}
	l.reportACLs(describeUncopied(state, plan))
	if err := l.rejectInertDenials(ctx, plan, rejected); err != nil {
		return err
	}
	return l.applyACLs(ctx, state, plan, rejected)
}

// applyACLs applies a plan to the target. It records each ACL in the state topic before creating
// the ACL, and deletes the record only after removing the ACL. If the process is killed between the
// two steps, the target therefore has no copied ACL that the mirror does not track.
func (l *Link) applyACLs(ctx context.Context, state aclState, plan aclPlan, rejected rejectedRules) error {
	added, removed := map[string]any{}, map[string]any{}
	for r := range plan.managed {
		if !state.copied[r] {
			added[r.stateKey()] = storedACL{r.resource, r.name, r.principal, r.host, r.operation, r.permission}
		}
	}
	if err := l.saveState(ctx, added); err != nil {
		return err
	}
	// After a rejection, no change may widen the access to that resource. Others are not affected.
	blocked := map[aclResource]bool{}
	for r := range rejected {
		blocked[aclResource{r.resource, r.name}] = true
	}
	apply := func(all []rule, widening kmsg.ACLPermissionType, change func(context.Context, kmsg.Requestor, []rule) error) error {
		return inRequests(all, func(batch []rule) error {
			batch = slices.DeleteFunc(slices.Clone(batch), func(r rule) bool { return r.permission == widening && blocked[aclResource{r.resource, r.name}] })
			if len(batch) == 0 {
				return nil
			}
			err := change(ctx, l.targetClient, batch)
			rules, ok := errors.AsType[rejectedRules](err)
			if !ok {
				return err
			}
			for r, err := range rules {
				rejected[r], blocked[aclResource{r.resource, r.name}] = err, true
			}
			return nil
		})
	}
	// A failure to create ACLs must not delay the revocation of permissions.
	failed := apply(plan.create, kmsg.ACLPermissionTypeAllow, createRules)
	if failed != nil {
		plan.remove = slices.DeleteFunc(plan.remove, rule.denies)
	}
	if err := errors.Join(failed, apply(plan.remove, kmsg.ACLPermissionTypeDeny, deleteRules)); err != nil {
		return err
	}
	for r := range state.copied {
		if resource := (aclResource{r.resource, r.name}); !plan.managed[r] && state.scope[resource] != 0 && !blocked[resource] {
			removed[r.stateKey()] = nil
		}
	}
	return l.saveState(ctx, removed)
}

// rejectedRules is the error of a request that was applied except for these ACLs.
type rejectedRules map[rule]error

func (r rejectedRules) Error() string { return summarize(r.Unwrap()) }

func (r rejectedRules) Unwrap() (errs []error) {
	for _, each := range slices.SortedFunc(maps.Keys(r), compareRules) {
		errs = append(errs, r[each])
	}
	return errs
}

func (r rejectedRules) orNil() error {
	if len(r) == 0 {
		return nil
	}
	return r
}

// aclsPerRequest stays well below the 10,000 records that Kafka's controller writes per request.
const aclsPerRequest = 1000

// inRequests splits ACLs into batches and passes them to send in order, stopping at the first
// error. No batch mixes DENY and ALLOW, because a broker may apply only part of a request.
func inRequests(all []rule, send func([]rule) error) error {
	for len(all) > 0 {
		n := 1
		for n < min(len(all), aclsPerRequest) && all[n].permission == all[0].permission {
			n++
		}
		if err := send(all[:n]); err != nil {
			return err
		}
		all = all[n:]
	}
	return nil
}

func createRules(ctx context.Context, client kmsg.Requestor, batch []rule) error {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, r := range batch {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: r.resource, ResourceName: r.name, ResourcePatternType: r.pattern,
			Principal: r.principal, Host: r.host, Operation: r.operation, PermissionType: r.permission,
		})
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return fmt.Errorf("create ACLs: %w", err)
	}
	rejected := rejectedRules{}
	for i, result := range resp.Results[:min(len(resp.Results), len(batch))] {
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
			if err = fmt.Errorf("create ACL %s: %w", batch[i], err); !passing.IsRejection(err) {
				return err
			}
			rejected[batch[i]] = err
		}
	}
	return rejected.orNil()
}

func deleteRules(ctx context.Context, client kmsg.Requestor, batch []rule) error {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, r := range batch {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: r.resource, ResourceName: &r.name, ResourcePatternType: r.pattern,
			Principal: &r.principal, Host: &r.host, Operation: r.operation, PermissionType: r.permission,
		})
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return fmt.Errorf("delete ACLs: %w", err)
	}
	rejected := rejectedRules{}
	for i, result := range resp.Results[:min(len(resp.Results), len(batch))] {
		err := kerr.ErrorForCode(result.ErrorCode)
		for _, match := range result.MatchingACLs {
			err = errors.Join(err, kerr.ErrorForCode(match.ErrorCode))
		}
		if err != nil {
			if err = fmt.Errorf("delete ACL %s: %w", batch[i], err); !passing.IsRejection(err) {
				return err
			}
			rejected[batch[i]] = err
		}
	}
	return rejected.orNil()
}

// describeUncopied returns a message for each source ACL that is not copied, or that is copied only
// as literal ACLs for the mirrored resources.
func describeUncopied(state aclState, plan aclPlan) (lines []string) {
	for _, r := range sortedRules(state.source) {
		reason := uncopiedReason(r, state, plan)
		if reason == "" {
			continue
		}
		verb := "not copied"
		if plan.narrowed[r] {
			verb = "narrowed"
		}
		copiedBefore := r.resource == kmsg.ACLResourceTypeGroup || r.resource == kmsg.ACLResourceTypeTransactionalId ||
			r.resource == kmsg.ACLResourceTypeTopic && !r.isLiteral()
		if copiedBefore && state.target[r] {
			reason += " (the target has the same ACL: remove it there if an earlier release of the mirror copied it and it is not wanted)"
		}
		lines = append(lines, fmt.Sprintf("an ACL is %s: %s: %s", verb, r, reason))
	}
	return lines
}

// rejectInertDenials adds to rejected each DENY for a group of users that would restrict no client of
// the target, unless the user accepts that.
func (l *Link) rejectInertDenials(ctx context.Context, plan aclPlan, rejected rejectedRules) error {
	checked := map[string]error{}
	for _, r := range sortedRules(plan.managed) {
		if !r.denies() || !strings.HasPrefix(r.principal, "Group:") {
			continue
		}
		inert, known := checked[r.principal]
		if !known {
			inert = acls.CheckDenials(ctx, l.targetClient, []string{r.principal})
			checked[r.principal] = inert
		}
		switch {
		case inert == nil:
		case isTransient(inert):
			return asPending("settings of the target", inert)
		case l.options.AcceptOpenTarget:
			l.notify("ACL %s: on the target, %v", r, inert)
		default:
			rejected[r] = fmt.Errorf("ACL %s: on the target, %w; replace it by ACLs for users%s", r, inert, acceptOpenTarget)
		}
	}
	return nil
}

// uncopiedReason returns why the target does not get an ACL of the source as it is, or "" if it does.
func uncopiedReason(r rule, state aclState, plan aclPlan) string {
	switch {
	case r.isLiteral() && (plan.narrowed[r] || state.copied[r]):
		return ""
	case plan.narrowed[r]:
		return "it is copied as a literal ACL for each mirrored resource that it matches"
	case r.resource == kmsg.ACLResourceTypeTopic:
		return "it applies to no mirrored topic"
	case r.resource == kmsg.ACLResourceTypeGroup:
		return "it applies to no group that is mirrored and not also used for the target's own topics"
	case r.resource == kmsg.ACLResourceTypeTransactionalId:
		return "transactional IDs are not mirrored; add it on the target before its producers move"
	}
	return "it applies to the source cluster itself"
}

func (l *Link) reportACLs(lines []string) {
	l.mu.Lock()
	l.uncopiedACLs = lines
	l.mu.Unlock()
	for _, line := range lines {
		l.notify("%s", line)
	}
}

// UncopiedACLs returns a message for each source ACL that the last sync round did not copy, or
// copied only as literal ACLs for the mirrored resources.
func (l *Link) UncopiedACLs() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.uncopiedACLs
}

// describeACLs returns all ACLs of a cluster.
func describeACLs(ctx context.Context, client kmsg.Requestor) (map[rule]bool, error) {
	all := kmsg.NewPtrDescribeACLsRequest()
	all.ResourceType, all.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	all.Operation, all.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := all.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	stall.Progress(ctx)
	found := map[rule]bool{}
	for _, resource := range resp.Resources {
		for _, acl := range resource.ACLs {
			found[rule{resource.ResourceType, resource.ResourceName, resource.ResourcePatternType, acl.Principal, acl.Host, acl.Operation, acl.PermissionType}] = true
		}
	}
	return found, nil
}
