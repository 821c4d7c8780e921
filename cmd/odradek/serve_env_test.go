package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestEnvironmentIsBetweenFilesAndFlags(t *testing.T) {
	t.Setenv("KAFKA_NODE_ID", "2")
	t.Setenv("KAFKA_CFG_LISTENERS", "PLAINTEXT://env:2")
	t.Setenv("KAFKA_LOG_DIRS", "/env")
	file := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(file, []byte("node.id=3\nlisteners=PLAINTEXT://file:3\nlog.dirs=/file\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for arguments, want := range map[string]string{
		"--from-env":                                        "2 env:2 [/env]",
		"--from-env --image-defaults":                       "2 env:2 [/env]",
		"--from-env --config " + file:                       "2 env:2 [/env]",
		"--from-env --node-id 4 --listen flag:4 --data /f":  "4 flag:4 [/f]",
		"--from-env --set listeners=PLAINTEXT://set:5":      "2 set:5 [/env]",
		"--config " + file:                                  "3 file:3 [/file]",
		"--data /f":                                         "1 127.0.0.1:9092 [/f]",
		"--data /f --image-defaults":                        "1 :9092 [/f]",
		"--data /f --image-defaults --listen 127.0.0.1:444": "1 127.0.0.1:444 [/f]",
	} {
		var o serveOptions
		command := &cobra.Command{}
		o.define(command)
		if err := command.ParseFlags(strings.Fields(arguments)); err != nil {
			t.Fatal(err)
		}
		static, warnings, err := o.load(command)
		if err != nil {
			t.Errorf("%s: %v", arguments, err)
			continue
		}
		n := static.Node()
		if got := fmt.Sprintf("%d %s %v", n.ID, n.Listeners[0].Address(), n.LogDirs); got != want {
			t.Errorf("%s: got %s, want %s", arguments, got, want)
		}
		text := strings.Join(warnings, "\n")
		if named := strings.Contains(text, "KAFKA_CFG_LISTENERS, KAFKA_LOG_DIRS, KAFKA_NODE_ID"); named == o.fromEnv || strings.Contains(text, "env:2") {
			t.Errorf("%s: got the warnings %q, want the names of the variables only if they are ignored", arguments, warnings)
		}
	}
}

func TestServeWithClusterIDFromEnvironment(t *testing.T) {
	const id = "q1Sh-9_ISia_zwGINzRvyQ"
	t.Setenv("CLUSTER_ID", id)
	t.Setenv("KAFKA_LISTENERS", "PLAINTEXT://127.0.0.1:0")
	t.Setenv("KAFKA_LOG_DIRS", t.TempDir())
	s := serving(t, "--from-env")
	client, err := kgo.NewClient(kgo.SeedBrokers(s.address))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if cluster, err := kadm.NewClient(client).BrokerMetadata(t.Context()); err != nil || cluster.Cluster != id {
		t.Errorf("got cluster ID %q and error %v, want %s", cluster.Cluster, err, id)
	}
	s.stop(t)
	t.Setenv("CLUSTER_ID", "another")
	if r := odradek(t, "", "serve", "--from-env"); r.code == 0 || !strings.Contains(r.stderr, "belongs to cluster "+id) {
		t.Errorf("with another cluster ID, got %v, want an error that names the data's cluster", r)
	}
}
