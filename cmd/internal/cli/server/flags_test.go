package server

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli/clitest"
)

// A flag's default never overrides a file, whether that sets the key, uses an older name for it, or
// omits it.
func TestFlagDefaultsDoNotOverrideFiles(t *testing.T) {
	const voters = "controller.quorum.voters=1@a:1,2@b:1,3@c:1\n"
	for name, test := range map[string]struct {
		file      string
		arguments []string
		id        int32
		listen    string
		dir       string
		wantErr   string
	}{
		"all from the file":      {"node.id=3\nlisteners=PLAINTEXT://h:1\nlog.dirs=/f\n", nil, 3, "h:1", "/f", ""},
		"older names":            {"broker.id=3\nlog.dir=/f\n" + voters, nil, 3, ":9092", "/f", ""},
		"flags over the file":    {"broker.id=3\nlisteners=PLAINTEXT://h:1\nlog.dir=/f\n" + voters, []string{"--node-id=2", "--listen=g:2", "--data=/d"}, 2, "g:2", "/d", ""},
		"--set over flags":       {"log.dirs=/f\n" + voters, []string{"--node-id=2", "--listen=g:2", "--data=/d", "--set=broker.id=1", "--set=log.dir=/s", "--set=listeners=PLAINTEXT://s:3"}, 1, "s:3", "/s", ""},
		"voters by flag":         {"broker.id=7\nlog.dir=/f\n", []string{"--controllers=1@a:1,2@b:1"}, 7, ":9092", "/f", ""},
		"alone, without an id":   {"log.dir=/f\n", nil, 1, "127.0.0.1:9092", "/f", ""},
		"advertised address":     {"log.dir=/f\nadvertised.listeners=PLAINTEXT://h:9092\n", nil, 1, ":9092", "/f", ""},
		"one of several, no id":  {"log.dir=/f\n" + voters, nil, 0, "", "", "node.id"},
		"two names, two numbers": {"log.dir=/f\nnode.id=1\nbroker.id=2\n", nil, 0, "", "", "broker.id"},
		"two names, one number":  {"log.dir=/f\nnode.id=2\nbroker.id=2 \n", nil, 2, "127.0.0.1:9092", "/f", ""},
	} {
		file := filepath.Join(t.TempDir(), "server.properties")
		if err := os.WriteFile(file, []byte(test.file), 0o644); err != nil {
			t.Fatal(err)
		}
		var o serveOptions
		command := &cobra.Command{}
		o.addFlags(command)
		if err := command.ParseFlags(append(test.arguments, "--config="+file)); err != nil {
			t.Fatal(err)
		}
		static, _, err := o.load(command)
		if test.wantErr != "" {
			if err == nil || !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("%s: got error %v, want one that names %s", name, err, test.wantErr)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if n := static.Node(); n.ID != test.id || n.Listeners[0].Address() != test.listen || len(n.LogDirs) != 1 || n.LogDirs[0] != test.dir {
			t.Errorf("%s: got node %d at %s on %v, want node %d at %s on %s", name, n.ID, n.Listeners[0].Address(), n.LogDirs, test.id, test.listen, test.dir)
		}
	}
}

func TestEnvironmentOverridesFilesButNotFlags(t *testing.T) {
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
		o.addFlags(command)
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

func TestSingleNodeWithoutFileHasNoRebalanceDelay(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for arguments, want := range map[string]string{
		"":                 "0 0",
		"--image-defaults": "0 0",
		"--set group.initial.rebalance.delay.ms=7": "7 0",
		"--config " + file:                         "3000 3000",
		"--controllers 1@a:1,2@b:1":                "3000 3000",
		"--set controller.quorum.bootstrap.servers=a:1 --set process.roles=broker": "3000 3000",
	} {
		var o serveOptions
		command := &cobra.Command{}
		o.addFlags(command)
		if err := command.ParseFlags(strings.Fields("--data /d " + arguments)); err != nil {
			t.Fatal(err)
		}
		static, _, err := o.load(command)
		if err != nil {
			t.Errorf("%q: %v", arguments, err)
			continue
		}
		values := static.Values()
		if got := cmp.Or(values["group.initial.rebalance.delay.ms"], "3000") + " " + cmp.Or(values["group.streams.initial.rebalance.delay.ms"], "3000"); got != want {
			t.Errorf("%q: got the delays %s for classic and streams groups, want %s", arguments, got, want)
		}
	}
}

func TestDefaultNodeIDCanBeAController(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(file, []byte("log.dirs=/data\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	command := Command(Program{})
	if err := command.Flags().Set("controllers", "1@127.0.0.1:9093"); err != nil {
		t.Fatal(err)
	}
	o := serveOptions{configFiles: []string{file}, nodeID: 1, controllers: "1@127.0.0.1:9093"}
	static, _, err := o.load(command)
	if err != nil {
		t.Fatalf("loading a file without node.id: %v", err)
	}
	if !static.Node().Voter {
		t.Error("node 1 is not a voter, although --controllers lists it")
	}
}

func TestDataDirectoryComesFromDataFlagOrLogDirs(t *testing.T) {
	for _, o := range []serveOptions{{data: "/data"}, {settings: []string{"log.dirs=/data"}}, {settings: []string{"log.dir=/data"}}, {data: "/other", settings: []string{"log.dirs=/data"}}} {
		o.listen, o.nodeID = "127.0.0.1:9092", 1
		static, _, err := o.load(Command(Program{}))
		if err != nil {
			t.Errorf("%+v: %v", o, err)
		} else if dirs := static.Node().LogDirs; len(dirs) != 1 || dirs[0] != "/data" {
			t.Errorf("%+v: got the directories %v, want /data", o, dirs)
		}
	}
	if _, _, err := (&serveOptions{listen: "127.0.0.1:9092"}).load(Command(Program{})); err == nil {
		t.Error("load succeeded without a data directory")
	}
}

func TestConfigFileInAnyEncoding(t *testing.T) {
	clitest.CheckEncodings(t, "# ä\nnode.id=2\nlog.dirs=/d,\\\n  /e\nnum.partitions=3\n", func(name string) (any, error) {
		o := serveOptions{configFiles: []string{name}, listen: "127.0.0.1:9092"}
		static, _, err := o.load(Command(Program{}))
		if err != nil {
			return nil, err
		}
		return static.Values(), nil
	})
}
