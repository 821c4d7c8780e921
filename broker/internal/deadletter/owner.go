package deadletter

import (
	"fmt"
	"net/netip"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
)

// A node writes dead letters on behalf of their owner: the user who last configured the queue. It
// checks that user's permissions for each batch, because the group may subscribe to further topics
// later, and permissions may be revoked.

const ownerFormat = "%q %q %q %q"

// FormatOwner returns the value of config.DeadLetterOwner for the user of an action.
func FormatOwner(a acl.Action) string {
	return fmt.Sprintf(ownerFormat, a.Principal.Type, a.Principal.Name, a.LegacyName, a.Host)
}

func parseOwner(text string) (a acl.Action, err error) {
	var host string
	_, err = fmt.Sscanf(text, ownerFormat, &a.Principal.Type, &a.Principal.Name, &a.LegacyName, &host)
	a.Host, _ = netip.ParseAddr(host) // the address may be unknown
	return a, err
}

// authorize checks that the owner may perform an operation on a topic.
func (w *Writer) authorize(owner string, operation kmsg.ACLOperation, topic string) *Failure {
	if w.ACLs == nil || owner == "" {
		return nil
	}
	action, err := parseOwner(owner)
	if err != nil {
		return failf(denied, "the queue's owner %s is malformed: %v", owner, err)
	}
	if w.ACLs.StaleFor(action) {
		return failf(unavailable, "the node's ACLs may be out of date")
	}
	allows := func(resource kmsg.ACLResourceType, name string) bool {
		action.Operation, action.Resource, action.Name = operation, resource, name
		return w.ACLs.Allows(action, acl.Request{Name: "DeadLetter", Purpose: acl.Tried})
	}
	if allows(kmsg.ACLResourceTypeTopic, topic) || operation == kmsg.ACLOperationCreate && allows(kmsg.ACLResourceTypeCluster, acl.ClusterName) {
		return nil
	}
	return failf(denied, "%s, who configured the queue, lacks the permission %s on topic %s", action.Principal, operation, topic)
}
