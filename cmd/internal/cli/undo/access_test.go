package undo

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/admin/acls"
)

func TestNewAccess(t *testing.T) {
	const allow, deny = kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny
	read := func(permission kmsg.ACLPermissionType, user, host, pattern string) acls.Binding {
		b := acls.Binding{ResourceType: kmsg.ACLResourceTypeTopic, PatternType: kmsg.ACLResourcePatternTypeLiteral, Permission: permission, Principal: "User:" + user, Operation: kmsg.ACLOperationRead, Host: host}
		if strings.HasPrefix(user, "Group:") {
			b.Principal = user
		}
		if b.ResourceName = strings.TrimSuffix(pattern, "…"); b.ResourceName != pattern {
			b.PatternType = kmsg.ACLResourcePatternTypePrefixed
		}
		return b
	}
	for _, test := range []struct {
		name     string
		bindings []acls.Binding
		want     string
	}{
		{"a prefix of both names", []acls.Binding{read(allow, "ann", "*", "pay…")}, ""},
		{"a prefix of the new name", []acls.Binding{read(allow, "ann", "*", "pay"), read(allow, "bob", "*", "pay-…")}, "User:bob (Read)"},
		{"a denial of the old name", []acls.Binding{read(allow, "*", "*", "*"), read(deny, "eve", "*", "pay")}, "User:eve (Read)"},
		{"a denial for one address", []acls.Binding{read(allow, "ann", "*", "*"), read(deny, "ann", "10.0.0.7", "pay")}, "User:ann (Read)"},
		{"a group", []acls.Binding{read(allow, "Group:ops", "*", "pay-…")}, "Group:ops (Read)"},
		{"a denial of a group", []acls.Binding{read(allow, "ann", "*", "*"), read(deny, "Group:temps", "*", "pay")}, "User:ann with Group:temps (Read)"},
		{"a denial of a member", []acls.Binding{read(allow, "Group:ops", "*", "*"), read(deny, "eve", "*", "pay")}, "Group:ops with User:eve (Read)"},
		{"a denial of another user", []acls.Binding{read(allow, "ann", "*", "*"), read(deny, "eve", "*", "pay")}, ""},
		{"a wider range", []acls.Binding{read(allow, "ann", "10.0.0.0/24", "pay"), read(allow, "ann", "10.0.0.0/8", "pay-…")}, "User:ann (Read)"},
	} {
		if got := strings.Join(newAccess(test.bindings, false, "pay", "pay-restored"), "; "); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}
