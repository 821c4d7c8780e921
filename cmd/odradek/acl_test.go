package main

import (
	"strings"
	"testing"

	"odradek/broker/brokertest"
)

func TestACLCommands(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--set", "super.users=User:ANONYMOUS",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	defer s.stop(t)
	at := []string{"--bootstrap-server", s.address}
	run := func(input, arguments string) string {
		return mustRun(t, input, append(append([]string{"acl"}, strings.Fields(arguments)...), at...)...).stdout
	}
	run("", "--add --allow-principal User:alice --producer --idempotent --topic orders --transactional-id pay")
	run("", "--add --allow-principal User:bob --consumer --topic or --group billing --resource-pattern-type prefixed --allow-host 10.0.0.0/8")
	run("", "--add --deny-principal User:eve --deny-host 10.0.0.1 --operation read --operation write --topic orders")
	all := `topic orders: deny User:eve read from 10.0.0.1
topic orders: deny User:eve write from 10.0.0.1
topic orders: allow User:alice write from *
topic orders: allow User:alice create from *
topic orders: allow User:alice describe from *
topic or…: allow User:bob read from 10.0.0.0/8
topic or…: allow User:bob describe from 10.0.0.0/8
group billing…: allow User:bob read from 10.0.0.0/8
cluster kafka-cluster: allow User:alice idempotent_write from *
transactional_id pay: allow User:alice write from *
transactional_id pay: allow User:alice describe from *
`
	if listed := run("", "--list"); listed != all {
		t.Errorf("got the ACLs\n%s\nwant\n%s", listed, all)
	}
	if listed := run("", "--list --topic orders --resource-pattern-type match --principal User:bob"); strings.Count(listed, "\n") != 2 {
		t.Errorf("got bob's ACLs for orders\n%s\nwant two", listed)
	}
	if removed := run("", "--remove --deny-principal User:eve --deny-host 10.0.0.1 --operation read --topic orders"); removed != "removed topic orders: deny User:eve read from 10.0.0.1\n" {
		t.Errorf("got %q, want %q", removed, "removed topic orders: deny User:eve read from 10.0.0.1\n")
	}
	if output := run("n\n", "--remove --topic orders"); !strings.HasSuffix(output, "(y/n) ") {
		t.Errorf("not confirmed: got %q, want the suffix %q", output, "(y/n) ")
	}
	if output := run("y\n", "--remove --topic orders"); strings.Count(output, "removed topic orders") != 4 {
		t.Errorf("after confirmation: got %q, want four ACLs removed", output)
	}
	run("", "--remove --force --topic or --resource-pattern-type prefixed")
	if listed := run("", "--list"); strings.Contains(listed, "topic") {
		t.Errorf("got %q, want no %q", listed, "topic")
	}
	for want, arguments := range map[string]string{
		"needs --allow-principal or":    "--add --topic t",
		"no resource given":             "--add --allow-principal User:a",
		"--producer needs --topic":      "--add --allow-principal User:a --producer --group g",
		"--consumer needs --topic and":  "--add --allow-principal User:a --consumer --topic t",
		"cannot be combined with":       "--add --allow-principal User:a --producer --topic t --operation read",
		"as User:alice":                 "--add --allow-principal a --topic t",
		"a range such as 10.0.0.0/8":    "--add --allow-principal User:a --allow-host example.org --topic t",
		"literal or prefixed":           "--add --allow-principal User:a --topic t --resource-pattern-type match",
		`--operation "fly"`:             "--add --allow-principal User:a --topic t --operation fly",
		"--list filters by --principal": "--list --allow-principal User:a",
		"--principal needs --list":      "--remove --principal User:a --topic t",
		"--idempotent needs":            "--add --allow-principal User:a --idempotent --topic t",
		"none of the others can be":     "--add --list",
	} {
		if r := odradek(t, "", append(append([]string{"acl"}, strings.Fields(arguments)...), at...)...); r.code != 2 || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: got %+v, want exit code 2 and %q", arguments, r, want)
		}
	}
}

// ACL requests fail if no authorizer is configured.
func TestACLCommandFailsWithoutAuthorizer(t *testing.T) {
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0")
	defer s.stop(t)
	if r := odradek(t, "", "acl", "--list", "--bootstrap-server", s.address); r.code != 2 || !strings.Contains(r.stderr, "No Authorizer is configured") {
		t.Errorf("got %+v, want exit code 2 and %q", r, "No Authorizer is configured")
	}
}

func TestDenyWithoutEffectIsRejected(t *testing.T) {
	t.Parallel()
	const add = "acl add --topic t --allow-principal User:ann --deny-principal "
	apply := func(denied string) string {
		return "apply --execute " + writeTemp(t, "acls:\n  - {topic: t, principal: 'User:ann', allow: [read]}\n  - {topic: t, principal: '"+denied+"', deny: [read]}\n")
	}
	authorizer := brokertest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	runSteps(t, brokertest.Start(t, authorizer, superUser), []step{
		{line: add + "Group:temps", fails: true, want: "does not set sasl.oauthbearer.groups.claim.name"},
		{line: add + "user:eve", fails: true, want: "must be User or Group"},
		{line: add + "User:ANONYMOUS", fails: true, want: "super.users"},
		{line: apply("Group:temps"), fails: true, want: "does not set sasl.oauthbearer.groups.claim.name"},
		{line: apply("User:ANONYMOUS"), fails: true, want: "super.users"},
		{line: "acl list", want: "!ann"},
		{line: apply("User:eve"), want: "deny User:eve"},
	})
	runSteps(t, brokertest.Start(t, authorizer, superUser, brokertest.Set("sasl.oauthbearer.groups.claim.name", "groups")), []step{
		{line: add + "Group:*", fails: true, want: "no wildcard"},
		{line: add + "Group:temps", want: "deny Group:temps"},
	})
}
