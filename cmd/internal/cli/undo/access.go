package undo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/base/strset"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/permission"
	"odradek/internal/admin/acls"
)

const (
	// everyone stands for the users that no ACL names.
	everyone         = "User:*"
	allowUnlistedKey = "allow.everyone.if.no.acl.found"
)

// findNewAccess adds a conflict if the ACLs of a topic's new name allow more than those of its old one.
func (u *undoer) findNewAccess(ctx context.Context, old, name string) error {
	bindings, err := acls.Describe(ctx, u.client, acls.MatchAll())
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		addf(&u.Conflicts, "Other users may gain access to the records of %s under the name %s. Checking that needs the permission Describe on the cluster.", old, name)
		return nil
	case err != nil:
		return err
	}
	gains := newAccess(bindings, false, old, name)
	if ifAllowed := newAccess(bindings, true, old, name); !slices.Equal(gains, ifAllowed) {
		allowed, err := u.allowsUnlisted(ctx)
		if errors.Is(err, kerr.ClusterAuthorizationFailed) {
			addf(&u.Conflicts, "Who gains access to %s depends on %s. Checking that needs the permission DescribeConfigs on the cluster.", name, allowUnlistedKey)
		} else if err != nil {
			return err
		} else if allowed {
			gains = ifAllowed
		}
	}
	if len(gains) > 0 {
		addf(&u.Conflicts, "Under the name %s, these users gain access to the records of %s: %s. To avoid that, use --replace, or choose a name with --as.",
			name, old, changes.Printable(strings.Join(gains, "; ")))
	}
	return nil
}

// allowsUnlisted reports whether any broker allows everything on a topic without ACLs.
func (u *undoer) allowsUnlisted(ctx context.Context) (allowed bool, err error) {
	admin := kadm.NewClient(u.client)
	brokers, err := admin.ListBrokers(ctx)
	if err != nil {
		return false, err
	}
	described, err := admin.DescribeBrokerConfigs(ctx, brokers.NodeIDs()...)
	for _, broker := range described {
		if broker.Err != nil {
			return false, broker.Err
		}
		allowed = allowed || slices.ContainsFunc(broker.Configs, func(c kadm.Config) bool {
			return c.Key == allowUnlistedKey && strings.EqualFold(c.MaybeValue(), "true")
		})
	}
	return allowed, err
}

// newAccess lists each principal with the operations that it may perform on the topic name, but not on
// the topic old. It asks the broker's own authorizer, once for each address that an ACL names.
func newAccess(bindings []acls.Binding, allowUnlisted bool, old, name string) (gains []string) {
	var relevant []metadata.ACL
	principals, denied, hosts := map[string]bool{everyone: true}, map[string]bool{}, map[netip.Addr]bool{{}: true}
	for _, b := range bindings {
		covers := func(topic string) bool {
			return b.ResourceName == "*" || b.ResourceName == topic || b.PatternType == kmsg.ACLResourcePatternTypePrefixed && strings.HasPrefix(topic, b.ResourceName)
		}
		if b.ResourceType != kmsg.ACLResourceTypeTopic || !covers(old) && !covers(name) {
			continue
		}
		relevant, principals[b.Principal] = append(relevant, metadata.ACL{
			ResourceType: b.ResourceType, PatternType: b.PatternType, ResourceName: b.ResourceName, Permission: b.Permission, Principal: b.Principal, Host: b.Host, Operation: b.Operation,
		}), true
		if b.Permission == kmsg.ACLPermissionTypeDeny {
			denied[b.Principal] = true
		}
		for _, host := range boundaries(b.Host) {
			hosts[host] = true
		}
	}
	slices.SortFunc(relevant, metadata.CompareACLs)
	table := acl.Compile(acl.Options{AllowUnlisted: allowUnlisted}, relevant)
	gained := func(names ...string) (operations []string) {
		action, possible := clientWith(names)
		if !possible {
			return nil
		}
		for _, action.Operation = range recordOperations {
			for action.Host = range hosts {
				allows := func(topic string) bool {
					action.Resource, action.Name = kmsg.ACLResourceTypeTopic, topic
					return table.Decide(&action).Allowed
				}
				if allows(name) && !allows(old) {
					operations = append(operations, permission.OperationName(action.Operation))
					break
				}
			}
		}
		return operations
	}
	report := func(who string, operations []string) {
		if len(operations) > 0 {
			gains = append(gains, fmt.Sprintf("%s (%s)", who, strings.Join(operations, ", ")))
		}
	}
	for _, principal := range slices.Sorted(maps.Keys(principals)) {
		alone := gained(principal)
		report(principal, alone)
		// With groups, one principal can allow a client what another denies it only under the old name.
		for _, other := range slices.Sorted(maps.Keys(denied)) {
			known := append(gained(other), alone...)
			report(principal+" with "+other, slices.DeleteFunc(gained(principal, other), func(o string) bool { return slices.Contains(known, o) }))
		}
	}
	return gains
}

// recordOperations are the operations with which a client can read or change a topic's records.
var recordOperations = []kmsg.ACLOperation{
	kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter, kmsg.ACLOperationAlterConfigs,
}

// clientWith returns an action of a client that has all the principals. That is possible if at most one
// of them is not a group.
func clientWith(principals []string) (action acl.Action, possible bool) {
	var groups []string
	for _, text := range principals {
		principal, _ := acl.ParsePrincipal(text) // the ACL of a malformed one applies to no client
		if principal.Type == acl.GroupType {
			groups = append(groups, principal.Name)
		} else {
			action.Principal = principal
		}
	}
	action.Groups = strset.Of(groups...)
	return action, len(principals) <= len(groups)+1
}

// boundaries returns the first address of an ACL's host, and the first one after it. A decision can
// change only there. It returns none for the wildcard.
func boundaries(host string) []netip.Addr {
	if address, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{address.Unmap(), address.Unmap().Next()}
	}
	prefix, err := netip.ParsePrefix(host)
	if err != nil {
		return nil
	}
	bytes := prefix.Addr().AsSlice()
	for bit := prefix.Bits(); bit < 8*len(bytes); bit++ {
		bytes[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(bytes) // they came from an address
	return []netip.Addr{prefix.Masked().Addr(), last.Next()}
}
