package restore

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/internal/protocol/restored"
	"odradek/internal/tier/backup"
)

// planUsers plans to create the users that the target does not have. Existing ones keep their
// passwords, because the operator and the nodes log in with them.
func (p *planner) planUsers(ctx context.Context) error {
	saved := p.source.backup.Users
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

func (p *Plan) restoreUsers(ctx context.Context, client *kgo.Client) error {
	for _, mechanism := range metadata.ScramMechanisms { // a request can name each user only once
		var upsertions []kmsg.AlterUserSCRAMCredentialsRequestUpsertion
		for _, u := range p.content.Users {
			if u.Mechanism == mechanism {
				credential := metadata.ScramCredential{Salt: u.Salt, StoredKey: u.StoredKey, ServerKey: u.ServerKey, Iterations: u.Iterations}
				upsertions = append(upsertions, restored.Upsertion(metadata.ScramUser{Name: u.Name, Mechanism: u.Mechanism}, credential))
			}
		}
		err := inBatches(ctx, upsertions, func(batch []kmsg.AlterUserSCRAMCredentialsRequestUpsertion) error {
			req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
			req.Upsertions = batch
			resp, err := req.RequestWith(ctx, client)
			for i := 0; err == nil && i < len(resp.Results); i++ {
				err = responseError(resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *planner) planACLs(ctx context.Context) error {
	saved := p.source.backup.ACLs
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
	// Denials come first, so that an interruption never allows more than the source did.
	p.content.ACLs = slices.SortedStableFunc(slices.Values(saved), func(a, b backup.ACL) int { return cmp.Compare(a.Permission, b.Permission) })
	p.warnf("ACLs are restored last. Afterwards, you keep your access only if they or super.users allow it.")
	return err
}

func (p *Plan) restoreACLs(ctx context.Context, client *kgo.Client) error {
	var others, cluster []kmsg.CreateACLsRequestCreation
	for _, a := range p.content.ACLs {
		creation := kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(a.ResourceType), ResourceName: a.ResourceName, ResourcePatternType: kmsg.ACLResourcePatternType(a.PatternType),
			Principal: a.Principal, Host: a.Host, Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission),
		}
		if creation.ResourceType == kmsg.ACLResourceTypeCluster {
			cluster = append(cluster, creation)
		} else {
			others = append(others, creation)
		}
	}
	send := func(creations []kmsg.CreateACLsRequestCreation) error {
		req := kmsg.NewPtrCreateACLsRequest()
		req.Creations = creations
		resp, err := req.RequestWith(ctx, client)
		for i := 0; err == nil && i < len(resp.Results); i++ {
			err = responseError(resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage)
		}
		return err
	}
	if err := inBatches(ctx, others, send); err != nil || len(cluster) == 0 {
		return err
	}
	// These can take away the permission to create further ACLs, so they are sent last, and together.
	return retryRequest(ctx, func() error { return send(cluster) })
}
