package acls

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDeniedNamesMustBeAbleToMatch(t *testing.T) {
	const topic, group = kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup
	const literal, prefixed = kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed
	for b, matches := range map[Binding]bool{
		{Principal: "User:*", ResourceType: topic, PatternType: literal, ResourceName: "*"}:           true,
		{Principal: "User:CN=*.a", ResourceType: topic, PatternType: prefixed, ResourceName: "."}:     true,
		{Principal: "User:eve", ResourceType: group, PatternType: literal, ResourceName: "a, b"}:      true,
		{Principal: "User:eve", ResourceType: topic, PatternType: literal, ResourceName: "a, b"}:      false,
		{Principal: "User:eve", ResourceType: topic, PatternType: literal, ResourceName: "*.secret"}:  false,
		{Principal: "User:eve", ResourceType: topic, PatternType: prefixed, ResourceName: "*"}:        false,
		{Principal: "User:eve", ResourceType: group, PatternType: literal, ResourceName: "pay*"}:      false,
		{Principal: "User:guest-*", ResourceType: topic, PatternType: literal, ResourceName: "notes"}: false,
	} {
		if err := CheckDeniedNames(b); err != nil {
			t.Errorf("%v is not a DENY, but got the error %v", b, err)
		}
		b.Permission = kmsg.ACLPermissionTypeDeny
		if err := CheckDeniedNames(b); (err == nil) != matches {
			t.Errorf("%v: got the error %v, want it accepted: %t", b, err, matches)
		}
	}
}
