package decide

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/metadata"
)

// clusterName is the only valid name for a resource of type CLUSTER.
const clusterName = "kafka-cluster"

// CreateACLs adds ACLs, each independently of the others. Adding an existing ACL is not an error.
// The errors match Kafka's AclControlManager.
func (p *Plan) CreateACLs(req *kmsg.CreateACLsRequest) *kmsg.CreateACLsResponse {
	resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
	for i := range req.Creations {
		want := &req.Creations[i]
		rule := metadata.ACL{
			ResourceType: want.ResourceType, PatternType: want.ResourcePatternType, ResourceName: want.ResourceName,
			Permission: want.PermissionType, Principal: want.Principal, Host: want.Host, Operation: want.Operation,
		}
		f := checkACL(&rule)
		if f == nil {
			f = p.requireLevel(metadata.Level43, "ACLs")
		}
		if f == nil && !p.Image().HasACL(rule) {
			p.add(&metadata.ACLRecord{ACL: rule})
		}
		result := kmsg.NewCreateACLsResponseResult()
		result.ErrorCode, result.ErrorMessage = f.wire()
		resp.Results = append(resp.Results, result)
	}
	return resp
}

func checkACL(rule *metadata.ACL) *failure {
	_, principal := acl.ParsePrincipal(rule.Principal)
	_, host := acl.ParseHost(rule.Host)
	long := tooLong("A name, principal or host", rule.ResourceName, rule.Principal, rule.Host)
	switch {
	case rule.ResourceType <= kmsg.ACLResourceTypeAny:
		return failf(kerr.InvalidRequest, "Invalid resourceType %s", rule.ResourceType)
	case rule.PatternType != kmsg.ACLResourcePatternTypeLiteral && rule.PatternType != kmsg.ACLResourcePatternTypePrefixed:
		return failf(kerr.InvalidRequest, "Invalid patternType %s", rule.PatternType)
	case rule.Operation <= kmsg.ACLOperationAny:
		return failf(kerr.InvalidRequest, "Invalid operation %s", rule.Operation)
	case rule.Permission != kmsg.ACLPermissionTypeDeny && rule.Permission != kmsg.ACLPermissionTypeAllow:
		return failf(kerr.InvalidRequest, "Invalid permissionType %s", rule.Permission)
	case rule.ResourceName == "":
		return failf(kerr.InvalidRequest, "Invalid empty resource name")
	case rule.ResourceType == kmsg.ACLResourceTypeCluster && rule.ResourceName != clusterName:
		return failf(kerr.InvalidRequest, "The only valid name for the CLUSTER resource is %s", clusterName)
	case long != nil:
		return long
	case !principal:
		return failf(kerr.InvalidRequest, "Invalid principal %q: expected a type and a name, such as User:alice", rule.Principal)
	case strings.Contains(rule.Host, "/") && !host:
		return failf(kerr.InvalidRequest, "Invalid address range %q: expected CIDR notation, such as 10.0.0.0/8", rule.Host)
	}
	return nil
}

// DeleteACLs removes the ACLs that match the filters. An ACL that matches several filters appears
// in the result of each.
func (p *Plan) DeleteACLs(req *kmsg.DeleteACLsRequest) *kmsg.DeleteACLsResponse {
	resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
	var matched []metadata.ACL
	for i := range req.Filters {
		result := kmsg.NewDeleteACLsResponseResult()
		filter := acl.FilterOf(&req.Filters[i])
		for _, rule := range filter.Select(p.Image()) {
			matched = append(matched, rule)
			one := kmsg.NewDeleteACLsResponseResultMatchingACL()
			one.ResourceType, one.ResourcePatternType, one.ResourceName = rule.ResourceType, rule.PatternType, rule.ResourceName
			one.PermissionType, one.Principal, one.Host, one.Operation = rule.Permission, rule.Principal, rule.Host, rule.Operation
			result.MatchingACLs = append(result.MatchingACLs, one)
		}
		resp.Results = append(resp.Results, result)
	}
	for _, rule := range matched {
		if p.Image().HasACL(rule) {
			p.add(&metadata.ACLRecord{ACL: rule, Remove: true})
		}
	}
	return resp
}
