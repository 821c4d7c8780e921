package undo

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/permission"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/internal/admin/acls"
)

// planACLs reverts changes of ACLs, the oldest of which is first.
func (u *undoer) planACLs(ctx context.Context, list ...changes.Change) error {
	current, err := acls.Describe(ctx, u.client, acls.MatchAll())
	if err != nil {
		return permission.Explain(err, permission.Alter)
	}
	var create, remove []acls.Binding
	seen := map[acls.Binding]bool{}
	for _, c := range list {
		for _, item := range c.Items {
			b, err := bindingOf(c.Name, item)
			switch exists := slices.Contains(current, b); {
			case err != nil:
				u.cannotRestore("An ACL of change %d can't be restored: %v.", c.ID, err)
			case seen[b]:
			case item.Old != nil && !exists:
				create = append(create, b)
				addf(&u.Steps, "Add the ACL %s", changes.Printable(b.String()))
			case item.Old == nil && exists:
				remove = append(remove, b)
				addf(&u.Steps, "Remove the ACL %s", changes.Printable(b.String()))
			}
			seen[b] = true
		}
	}
	// Additions come first, because a resource without any ACL may be open to everyone.
	if len(create) > 0 {
		u.actions = append(u.actions, func(ctx context.Context) error {
			_, err := acls.Create(ctx, u.client, create)
			return err
		})
	}
	if len(remove) > 0 {
		u.actions = append(u.actions, func(ctx context.Context) error {
			_, err := acls.Delete(ctx, u.client, acls.Filters(remove))
			return err
		})
	}
	if len(create)+len(remove) == 0 {
		return nil
	}
	return u.require(ctx, permission.OnCluster(permission.Alter)...)
}

// bindingOf parses an item whose value is like "ALLOW READ from * on LITERAL TOPIC".
func bindingOf(resource string, item changes.Item) (acls.Binding, error) {
	b, rule := acls.Binding{ResourceName: resource, Principal: item.Key}, cmdutil.Deref(cmp.Or(item.Old, item.New))
	words := strings.Split(rule, " ")
	if len(words) != 7 || item.Redacted || changes.IsShortened(resource) {
		return b, fmt.Errorf("%q was not stored exactly", rule)
	}
	var errs [4]error
	b.Permission, errs[0] = kmsg.ParseACLPermissionType(words[0])
	b.Operation, errs[1] = kmsg.ParseACLOperation(words[1])
	b.Host = words[3]
	b.PatternType, errs[2] = kmsg.ParseACLResourcePatternType(words[5])
	b.ResourceType, errs[3] = kmsg.ParseACLResourceType(words[6])
	return b, cmp.Or(errs[:]...)
}
