package cluster

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/permission"
	"odradek/internal/admin/doctor"
)

// permissions fails if the snapshot is incomplete for lack of a permission. No other query would fail
// for a topic that the user may not describe, because the cluster omits it.
func (e *examination) permissions(ctx context.Context) error {
	needs := append(permission.OnCluster(permission.DescribeConfigs), permission.OnTopic(permission.AllTopics, permission.Describe, permission.DescribeConfigs)...)
	return permission.RequireAt(ctx, e.cluster.Source(), needs...)
}

func (e *examination) acls(ctx context.Context) error {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, e.cluster.Source())
	if err != nil || resp.ErrorCode == kerr.SecurityDisabled.Code {
		return err
	}
	for _, resource := range resp.Resources {
		for _, acl := range resource.ACLs {
			e.snapshot.ACLs = append(e.snapshot.ACLs, doctor.ACL{Principal: acl.Principal, Denies: acl.PermissionType == kmsg.ACLPermissionTypeDeny})
		}
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}
