// Package acls lists, creates and deletes the ACLs of a cluster through Kafka's admin requests.
package acls

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/errorcode"
)

// ClusterName is the name of the only resource of the type cluster.
const ClusterName = "kafka-cluster"

// Binding is an ACL together with its resource.
type Binding struct {
	ResourceType kmsg.ACLResourceType        `json:"resource_type"`
	PatternType  kmsg.ACLResourcePatternType `json:"pattern_type"`
	ResourceName string                      `json:"resource_name"`
	Permission   kmsg.ACLPermissionType      `json:"permission"`
	Principal    string                      `json:"principal"`
	Operation    kmsg.ACLOperation           `json:"operation"`
	Host         string                      `json:"host"`
}

// String formats an ACL for listings: "topic orders: allow User:alice write from *".
func (b Binding) String() string {
	resource := strings.ToLower(b.ResourceType.String()) + " " + b.ResourceName
	if b.PatternType == kmsg.ACLResourcePatternTypePrefixed {
		resource += "…"
	}
	return fmt.Sprintf("%s: %s %s %s from %s", resource, strings.ToLower(b.Permission.String()), b.Principal, strings.ToLower(b.Operation.String()), b.Host)
}

// MatchAll returns a filter that matches every ACL.
func MatchAll() kmsg.DeleteACLsRequestFilter {
	return kmsg.DeleteACLsRequestFilter{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
}

// Filters returns one filter per ACL that matches only that ACL.
func Filters(bindings []Binding) (filters []kmsg.DeleteACLsRequestFilter) {
	for _, b := range bindings {
		filters = append(filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: b.ResourceType, ResourcePatternType: b.PatternType, ResourceName: &b.ResourceName,
			Principal: &b.Principal, Host: &b.Host, Operation: b.Operation, PermissionType: b.Permission,
		})
	}
	return filters
}

// Describe queries a client or a single broker for the ACLs that match a filter.
func Describe(ctx context.Context, cluster kmsg.Requestor, f kmsg.DeleteACLsRequestFilter) (found []Binding, err error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType, req.ResourceName = f.ResourceType, f.ResourcePatternType, f.ResourceName
	req.Principal, req.Host, req.Operation, req.PermissionType = f.Principal, f.Host, f.Operation, f.PermissionType
	resp, err := req.RequestWith(ctx, cluster)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		for _, a := range r.ACLs {
			found = append(found, Binding{r.ResourceType, r.ResourcePatternType, r.ResourceName, a.PermissionType, a.Principal, a.Operation, a.Host})
		}
	}
	return found, errorcode.Err(resp.ErrorCode, resp.ErrorMessage)
}

// Create adds ACLs in one request. It returns those that were added, and the first error.
func Create(ctx context.Context, cluster kmsg.Requestor, bindings []Binding) (added []Binding, err error) {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, b := range bindings {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: b.ResourceType, ResourcePatternType: b.PatternType, ResourceName: b.ResourceName,
			Principal: b.Principal, Host: b.Host, Operation: b.Operation, PermissionType: b.Permission,
		})
	}
	resp, err := req.RequestWith(ctx, cluster)
	if err != nil {
		return nil, err
	}
	if len(resp.Results) != len(bindings) {
		return nil, fmt.Errorf("the broker returned %d results for %d ACLs", len(resp.Results), len(bindings))
	}
	for i, result := range resp.Results {
		if result.ErrorCode == 0 {
			added = append(added, bindings[i])
		}
		err = cmp.Or(err, errorcode.Err(result.ErrorCode, result.ErrorMessage))
	}
	return added, err
}

// Delete removes the ACLs that match any filter. It returns those that were removed, and the first
// error.
func Delete(ctx context.Context, cluster kmsg.Requestor, filters []kmsg.DeleteACLsRequestFilter) (removed []Binding, err error) {
	req := kmsg.NewPtrDeleteACLsRequest()
	req.Filters = filters
	resp, err := req.RequestWith(ctx, cluster)
	if err != nil {
		return nil, err
	}
	for _, result := range resp.Results {
		err = cmp.Or(err, errorcode.Err(result.ErrorCode, result.ErrorMessage))
		for _, a := range result.MatchingACLs {
			if a.ErrorCode == 0 {
				removed = append(removed, Binding{a.ResourceType, a.ResourcePatternType, a.ResourceName, a.PermissionType, a.Principal, a.Operation, a.Host})
			}
			err = cmp.Or(err, errorcode.Err(a.ErrorCode, a.ErrorMessage))
		}
	}
	return removed, err
}

// TopicGrantees returns the principals to which some of the bindings allow access to topics.
func TopicGrantees(bindings []Binding) (principals []string) {
	for _, b := range bindings {
		if b.ResourceType == kmsg.ACLResourceTypeTopic && b.Permission == kmsg.ACLPermissionTypeAllow {
			principals = append(principals, b.Principal)
		}
	}
	return principals
}
