package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/base/strset"
	"odradek/broker/metadata"
	"odradek/broker/server"
)

// Operation is an action on a resource, numbered as in Kafka's AclOperation.
type Operation = kmsg.ACLOperation

// The operations that handlers authorize.
const (
	OpRead            = kmsg.ACLOperationRead
	OpWrite           = kmsg.ACLOperationWrite
	OpCreate          = kmsg.ACLOperationCreate
	OpDelete          = kmsg.ACLOperationDelete
	OpAlter           = kmsg.ACLOperationAlter
	OpDescribe        = kmsg.ACLOperationDescribe
	OpClusterAction   = kmsg.ACLOperationClusterAction
	OpDescribeConfigs = kmsg.ACLOperationDescribeConfigs
	OpAlterConfigs    = kmsg.ACLOperationAlterConfigs
	OpIdempotentWrite = kmsg.ACLOperationIdempotentWrite
)

// ResourceType is the type of a resource, numbered as in Kafka's ResourceType.
type ResourceType = kmsg.ACLResourceType

// Resource types.
const (
	ResourceTopic   = kmsg.ACLResourceTypeTopic
	ResourceGroup   = kmsg.ACLResourceTypeGroup
	ResourceCluster = kmsg.ACLResourceTypeCluster
	// ResourceTransactionalID is Kafka's TRANSACTIONAL_ID.
	ResourceTransactionalID = kmsg.ACLResourceTypeTransactionalId
)

// clusterName is the name of the one resource of type ResourceCluster.
const clusterName = acl.ClusterName

// Authorizer reports whether a peer may perform an operation on a resource. It is called for every
// request and must not block.
type Authorizer func(peer *server.Peer, operation Operation, resource ResourceType, name string) bool

// AllowAll is the Authorizer of a cluster without ACLs.
func AllowAll(*server.Peer, Operation, ResourceType, string) bool { return true }

// authorize reports whether the client may perform an operation on a resource. purpose describes
// the consequence of a denial, for the audit log.
func (h *Handler) authorize(c call, operation Operation, resource ResourceType, name string, purpose acl.Purpose) bool {
	if h.ACLs == nil {
		return h.Authorizer(c.peer, operation, resource, name)
	}
	return h.ACLs.Allows(c.action(operation, resource, name), acl.Request{Key: c.Key, Purpose: purpose, Denials: c.denials})
}

// errStaleACLs is the reason for closing a connection when this node has not reached the active
// controller for acl.stale.max.ms, so that its ACLs may be out of date.
var errStaleACLs = errors.New("the node's ACLs may be out of date, as it can't reach the active controller")

// authorizedWaitMax limits how long a fetch waits for records when ACLs are enabled. A fetch is
// authorized before it waits, so it would not notice a permission that is revoked during the wait.
const authorizedWaitMax = 5 * time.Second

// fetchWait returns how long a request may wait for records.
func (h *Handler) fetchWait(maxWaitMs int32) time.Duration {
	wait := max(time.Duration(maxWaitMs)*time.Millisecond, 0)
	if h.ACLs != nil {
		wait = min(wait, authorizedWaitMax)
	}
	return wait
}

func (c call) principal() acl.Principal {
	return acl.Principal{Type: c.peer.Principal.Type, Name: c.peer.Principal.Name}
}

func (c call) action(operation Operation, resource ResourceType, name string) acl.Action {
	return acl.Action{
		Principal: c.principal(), LegacyName: c.peer.LegacyName, Groups: c.peer.Groups, Host: c.peer.Host,
		Operation: operation, Resource: resource, Name: name,
	}
}

// identity returns an action that only identifies the client.
func (c call) identity() acl.Action { return c.action(0, 0, "") }

// withoutGroups returns the call as it is authorized once the client's groups are no longer known.
func (c call) withoutGroups() call {
	peer := *c.peer
	peer.Groups = strset.Set{}
	c.peer = &peer
	return c
}

// restrictingGroup returns a group of the client whose deny rules it would escape without its groups.
func (h *Handler) restrictingGroup(c call) (group acl.Principal, found bool) {
	if h.ACLs == nil {
		return group, false
	}
	return h.ACLs.RestrictingGroup(c.identity())
}

func (h *Handler) authorizeTopic(c call, operation Operation, topic string) bool {
	return h.authorize(c, operation, ResourceTopic, topic, acl.Needed)
}

func (h *Handler) authorizeGroup(c call, operation Operation, group string) bool {
	return h.authorize(c, operation, ResourceGroup, group, acl.Needed)
}

// checkGroupWrite returns an error unless the client may join a group or change its offsets.
func (h *Handler) checkGroupWrite(c call, group string) *kerr.Error {
	switch {
	case !h.authorizeGroup(c, OpRead, group):
		return kerr.GroupAuthorizationFailed
	case len(group) > metadata.GroupIDBytesMax:
		return kerr.InvalidGroupID
	}
	return nil
}

func (h *Handler) authorizeCluster(c call, operation Operation) bool {
	allowed := h.authorize(c, operation, ResourceCluster, clusterName, acl.Needed)
	if allowed && operation == OpClusterAction {
		c.meter.exempt()
	}
	return allowed
}

// canDescribe reports whether the client may describe a resource. Handlers use it to filter
// resources that the client did not request by name out of a response.
func (h *Handler) canDescribe(c call, resource ResourceType, name string) bool {
	return h.authorize(c, OpDescribe, resource, name, acl.Tried)
}

// checkACLs returns an error if the client may not manage ACLs, or if ACLs are disabled.
func (h *Handler) checkACLs(c call, operation Operation) error {
	switch {
	case !h.authorizeCluster(c, operation):
		return kerr.ClusterAuthorizationFailed
	case h.ACLs == nil:
		return noAuthorizer
	}
	return nil
}

// changeACLs forwards a request that changes ACLs to the active controller, and sends the
// controller's response, of type R, to the client. If the request is rejected or cannot be
// forwarded, it sends the response that errorResponse builds.
func changeACLs[R kmsg.Response](ctx context.Context, h *Handler, c call, req kmsg.Request, errorResponse func(code int16, text *string) kmsg.Response) {
	err := h.checkACLs(c, OpAlter)
	if err == nil {
		var forwarded R
		if forwarded, err = callController[R](ctx, h, c, 0, req); err == nil {
			c.reply(forwarded)
			return
		}
	}
	c.reply(errorResponse(codeOf(err), configMessage(err)))
}

var (
	topicOperations   = []Operation{OpRead, OpWrite, OpCreate, OpDelete, OpAlter, OpDescribe, OpDescribeConfigs, OpAlterConfigs}
	groupOperations   = []Operation{OpRead, OpDelete, OpDescribe, OpDescribeConfigs, OpAlterConfigs}
	clusterOperations = []Operation{OpCreate, OpAlter, OpDescribe, OpClusterAction, OpDescribeConfigs, OpAlterConfigs, OpIdempotentWrite}
)

// authorizedOperations returns the operations that the client may perform on a resource, as a bit
// field in which bit n stands for operation n (KIP-430).
func (h *Handler) authorizedOperations(c call, resource ResourceType, name string) int32 {
	all := topicOperations
	switch resource {
	case ResourceGroup:
		all = groupOperations
	case ResourceCluster:
		all = clusterOperations
	}
	var bits int32
	for _, operation := range all {
		if h.authorize(c, operation, resource, name, acl.Told) {
			bits |= 1 << operation
		}
	}
	return bits
}

// authorizedClusterOperations is like authorizedOperations for the cluster resource. It returns 0
// if the client may not describe the cluster.
func (h *Handler) authorizedClusterOperations(c call) int32 {
	if !h.authorizeCluster(c, OpDescribe) {
		return 0
	}
	return h.authorizedOperations(c, ResourceCluster, clusterName)
}
