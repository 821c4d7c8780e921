package main

import (
	"strings"
	"testing"

	"odradek/broker/brokertest"
	"odradek/cmd/internal/cli/remote"
)

// The default client file may be an application's. Reading a topic with it must change nothing.
func TestDefaultClientFileDoesNotMakeConsumeWrite(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 1))
	file := writeTemp(t, "group.id=app\ngroup.instance.id=app-1\nallow.auto.create.topics=true\n")
	t.Setenv(remote.ConfigVariable, file)
	runSteps(t, c, []step{
		{line: "produce --topic t", input: numberedLines(0, 5)},
		{line: "consume --topic t --from-beginning --max-messages 2", want: "line 0\nline 1\n"},
		{line: "group --list", want: "!app"},
		{line: "consume --topic missing --until end", want: "missing", fails: true},
		{line: "topic --list", want: "!missing"},

		// A static member would stay in the group, in the place of the application's.
		{line: "consume --topic t --group other --from-beginning --max-messages 1", want: "line 0\n"},
		{line: "group --describe --group other --state", want: "Empty"},

		// The command line can still name the group, or the file.
		{line: "consume --topic t --command-property group.id=other --max-messages 1", want: "line 1\n"},
		{line: "consume --topic t --command-config " + file + " --from-beginning --max-messages 1", want: "line 0\n"},
		{line: "group --list", want: "app"},
	})
}

func TestBootstrapAddressesMayHaveAProtocol(t *testing.T) {
	source, target := brokertest.Start(t, brokertest.Topic("orders", 1)), brokertest.Start(t)
	from, to := "PLAINTEXT://"+source.Bootstrap()[0], "PLAINTEXT://"+target.Bootstrap()[0]
	for _, arguments := range [][]string{
		{"topic", "--list", "--bootstrap-server", from + ", " + from + ","},
		{"topic", "--list", "--command-config", writeTemp(t, "bootstrap.servers="+from)},
		{"mirror", "status", "--from", from, "--to", to},
	} {
		if out := mustRun(t, "", arguments...).stdout; !strings.Contains(out, "orders") {
			t.Errorf("%v printed %q, want the topic orders", arguments, out)
		}
	}
}
