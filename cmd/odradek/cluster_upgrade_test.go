package main

import (
	"strings"
	"testing"
)

// TestFinalizeUpgrade raises a cluster from metadata.version 4.2 to the newest level.
func TestFinalizeUpgrade(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--set", "initial.metadata.version=4.2", "--set", "super.users=User:ANONYMOUS",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	defer s.stop(t)
	at := []string{"--bootstrap-server", s.address}
	allow := append(strings.Fields("acl --add --allow-principal User:ann --operation read --topic t"), at...)
	if r := odradek(t, "", allow...); r.code == 0 || !strings.Contains(r.stderr, "odradek cluster upgrade finalize") {
		t.Errorf("an ACL before the upgrade is finalized: got %+v, want a failure and %q", r, "odradek cluster upgrade finalize")
	}
	queue := append(strings.Fields("config --alter --entity-type groups --entity-name g --add-config errors.deadletterqueue.topic.name=dlq.g"), at...)
	if r := odradek(t, "", queue...); r.code == 0 || !strings.Contains(r.stderr, "need share.version 2") {
		t.Errorf("a dead-letter queue before the upgrade is finalized: got %+v, want a failure that names share.version", r)
	}
	for _, c := range []struct{ arguments, want string }{
		{"finalize --dry-run", "can be raised to 4.6"}, {"status --output json", `"level":29,"newest":33`}, {"finalize", "is now 4.6"}, {"finalize", "already 4.6"},
	} {
		if r := mustRun(t, "", append(strings.Fields("cluster upgrade "+c.arguments), at...)...); !strings.Contains(r.stdout, c.want) {
			t.Errorf("%s: got %+v, want %q", c.arguments, r, c.want)
		}
	}
	mustRun(t, "", allow...)
	mustRun(t, "", queue...)
}
