package undo

import (
	"strings"
	"testing"

	"odradek/broker/protocol/changes"
)

func FuzzBindingOf(f *testing.F) {
	f.Add("DENY DESCRIBE_CONFIGS from 10.0.0.0/8 on PREFIXED TRANSACTIONAL_ID")
	f.Fuzz(func(t *testing.T, rule string) {
		b, err := bindingOf("t", changes.Item{Key: "User:a", Old: &rule})
		if err == nil && (b.Permission == 0 || b.Operation == 0 || !strings.Contains(rule, " "+b.Host+" ")) {
			t.Errorf("%q was parsed as %v, want an error or all of its fields", rule, b)
		}
	})
}
