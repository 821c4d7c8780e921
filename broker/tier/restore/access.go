package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/metadata"
	"odradek/broker/protocol/restored"
)

// planUsers plans to create the users that the target does not have. Existing ones keep their
// passwords, because the operator and the nodes log in with them.
func (p *planner) planUsers(ctx context.Context) error {
	saved := p.source.Backup.Users
	if len(saved) == 0 {
		return nil
	}
	var resp *kmsg.DescribeUserSCRAMCredentialsResponse
	err := retryRequest(ctx, func() (err error) {
		if resp, err = kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, p.client); err != nil {
			return err
		}
		return responseError(resp.ErrorCode, resp.ErrorMessage)
	})
	if err != nil {
		return err
	}
	exists := map[string]bool{}
	for _, user := range resp.Results {
		exists[user.User] = len(user.CredentialInfos) > 0
	}
	var kept []string
	for _, user := range saved {
		if exists[user.Name] {
			kept = append(kept, user.Name)
		} else {
			p.content.Users = append(p.content.Users, user)
		}
	}
	if len(kept) > 0 {
		p.changef("Users that the target already has keep their current passwords: %s.", strings.Join(slices.Compact(kept), ", "))
	}
	return nil
}

func (p *Plan) restoreUsers(ctx context.Context, client *kgo.Client, result *Result) error {
	for _, mechanism := range metadata.ScramMechanisms { // a request can name each user only once
		var upsertions []kmsg.AlterUserSCRAMCredentialsRequestUpsertion
		for _, u := range p.content.Users {
			if u.Mechanism == mechanism {
				credential := metadata.ScramCredential{Salt: u.Salt, StoredKey: u.StoredKey, ServerKey: u.ServerKey, Iterations: u.Iterations}
				upsertions = append(upsertions, restored.Upsertion(metadata.ScramUser{Name: u.Name, Mechanism: u.Mechanism}, credential))
			}
		}
		err := inBatches(ctx, result, upsertions, func(batch []kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (failed []error, err error) {
			req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
			req.Upsertions = batch
			resp, err := req.RequestWith(ctx, client)
			for i := 0; err == nil && i < len(resp.Results); i++ {
				if err := responseError(resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage); err != nil {
					failed = append(failed, fmt.Errorf("user %s: %w", resp.Results[i].User, err))
				}
			}
			return failed, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *planner) planACLs(ctx context.Context) error {
	saved := p.source.Backup.ACLs
	if len(saved) == 0 {
		return nil
	}
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeCluster, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	err := retryRequest(ctx, func() error {
		resp, err := req.RequestWith(ctx, p.client)
		if err != nil {
			return err
		}
		return responseError(resp.ErrorCode, resp.ErrorMessage)
	})
	if errors.Is(err, kerr.SecurityDisabled) {
		p.problemf("The backup has %d ACLs, but the target has no authorizer, so every client could read the restored records. "+
			"Set authorizer.class.name on its brokers, or use --skip acls.", len(saved))
		return nil
	}
	p.content.ACLs = saved
	p.warnf("ACLs are restored last. Afterwards, you keep your access only if they or super.users allow it.")
	return err
}

type aclCreation = kmsg.CreateACLsRequestCreation

func (p *Plan) restoreACLs(ctx context.Context, client *kgo.Client, result *Result) error {
	var denials, grants, cluster, missingDenials []aclCreation
	for _, a := range p.content.ACLs {
		creation := aclCreation{
			ResourceType: kmsg.ACLResourceType(a.ResourceType), ResourceName: a.ResourceName, ResourcePatternType: kmsg.ACLResourcePatternType(a.PatternType),
			Principal: a.Principal, Host: a.Host, Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission),
		}
		if creation.ResourceType == kmsg.ACLResourceTypeCluster {
			cluster = append(cluster, creation)
		} else if creation.PermissionType == kmsg.ACLPermissionTypeDeny {
			denials = append(denials, creation)
		} else {
			grants = append(grants, creation)
		}
	}
	send := func(creations []aclCreation) (failed []error, err error) {
		req := kmsg.NewPtrCreateACLsRequest()
		req.Creations = creations
		resp, err := req.RequestWith(ctx, client)
		if err == nil && len(resp.Results) != len(creations) {
			err = errIncompleteResponse
		}
		for i := 0; err == nil && i < len(creations); i++ {
			if err := responseError(resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage); err != nil {
				failed = append(failed, fmt.Errorf("ACL %s: %w", describeACL(creations[i]), err))
				if passing.IsRejection(err) && creations[i].PermissionType == kmsg.ACLPermissionTypeDeny {
					missingDenials = append(missingDenials, creations[i])
				}
			}
		}
		return failed, err
	}
	// Denials come first, so that an interruption or a rejection never allows more than the source did.
	if err := inBatches(ctx, result, denials, send); err != nil {
		return err
	}
	grants = slices.DeleteFunc(grants, func(grant aclCreation) bool {
		restricted := slices.ContainsFunc(missingDenials, func(denial aclCreation) bool { return mayOverlap(grant, denial) })
		if restricted {
			result.failf("The ACL %s was not restored, because a rejected DENY may restrict it.", describeACL(grant))
		}
		return restricted
	})
	if err := inBatches(ctx, result, grants, send); err != nil || len(cluster) == 0 {
		return err
	}
	// These can take away the permission to create further ACLs, so they are sent last, and together.
	return sendBatch(ctx, result, cluster, send)
}

// mayOverlap reports whether two ACLs can apply to the same resource.
func mayOverlap(a, b aclCreation) bool {
	covers := func(a aclCreation, name string) bool {
		return a.ResourceName == name || a.ResourceName == "*" ||
			a.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed && strings.HasPrefix(name, a.ResourceName)
	}
	return a.ResourceType == b.ResourceType && (covers(a, b.ResourceName) || covers(b, a.ResourceName))
}

func describeACL(a aclCreation) string {
	return fmt.Sprintf("%s %s %s on %s %s (%s) from %s", a.PermissionType, a.Principal, a.Operation, a.ResourceType, a.ResourceName, a.ResourcePatternType, a.Host)
}
