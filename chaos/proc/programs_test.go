package proc

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/apps/external"
)

func TestCommandReceivesItsAddresses(t *testing.T) {
	service := chaos.Service{
		Args: []string{"--brokers=localhost:9092", "localhost:90921", `{"dir":"{dir}"}`, "kafka:9092,broker-2:29092", "my-kafka:9092", "schema-registry:8081"},
		Env:  map[string]string{"KAFKA_BROKERS": "kafka://{bootstrap}", "STOCK": "{address:stock}", "URL": "PLAINTEXT://localhost:9092", "JSON": `{"b":"127.0.0.1:9092"}`},
	}
	command := Program{Command: []string{"run", "{instance}:{port}"}}.command(service, external.Placeholders{Placeholders: chaos.Placeholders{
		Bootstrap: "a:1,b:2", Instance: "app-2", Dir: "/d", Port: "7", Address: strings.ToUpper,
	}})
	if want := []string{"run", "app-2:7", "--brokers=BROKERS", "localhost:90921", `{"dir":"/d"}`, "BROKERS,BROKERS", "my-kafka:9092", "SCHEMA-REGISTRY"}; !slices.Equal(command.Args, want) {
		t.Errorf("got the arguments %q, want %q", command.Args, want)
	}
	for _, want := range []string{"KAFKA_BOOTSTRAP_SERVERS=a:1,b:2", "KAFKA_BROKERS=kafka://a:1,b:2", "STOCK=STOCK", "HOSTNAME=app-2", "URL=PLAINTEXT://BROKERS", `JSON={"b":"BROKERS"}`} {
		if !slices.Contains(command.Environ(), want) {
			t.Errorf("the environment lacks %s", want)
		}
	}
}

func TestUserInURLIsNoHostName(t *testing.T) {
	c := external.Config{Dependencies: []external.Dependency{{Name: "postgres", Command: []string{"go"}}}}
	testutil.Must(t, checkHostNames(&chaos.App{Instances: 1}, c, "", []string{"postgresql://postgres@127.0.0.1:{port:postgres}/"}))
}

func TestClusterNamesResolveOnlyToLoopback(t *testing.T) {
	for hosts, want := range map[string]string{
		"127.0.0.1 localhost kafka\n":              "",
		"127.0.0.1 localhost # kafka\n":            "127.0.0.1 kafka\n127.0.0.1 localhost\n",
		"127.0.0.1 kafka\n192.0.2.1 kafka other\n": "127.0.0.1 kafka\n192.0.2.1 other\n",
	} {
		if got, changed := withLoopbackNames(hosts, []string{"kafka"}); changed != (want != "") || changed && got != want {
			t.Errorf("%q: got %q (changed: %t), want %q", hosts, got, changed, want)
		}
	}
}

func TestAppRejectsABranch(t *testing.T) {
	plan := chaos.Plan{App: &chaos.App{Instances: 1}, Branch: &chaos.Branch{Number: 1}}
	if _, err := RunApp(t.Context(), AppOptions{Plan: plan}); err == nil || !strings.Contains(err.Error(), "parts of the plan: branch") {
		t.Errorf("got the error %v, want one that rejects the branch", err)
	}
}

func TestFaultsBetweenInstancesNeedARelay(t *testing.T) {
	app := &chaos.App{
		Services: []chaos.Service{{Name: "a", Instances: 2, Args: []string{"{address:b}"}}, {Name: "b", Instances: 1}},
		NetworkFaults: []chaos.NetworkFault{
			{Instance: "a-1", Peer: "a-2"}, {Instance: "a-1", Peer: "b"}, {Instance: "b-1", Peer: "a-2"}, {Instance: "a-1", Peer: chaos.PeerBrokers},
		},
	}
	plan, changes := (&AppOptions{Plan: chaos.Plan{App: app}}).Playable()
	if !slices.Equal(plan.App.NetworkFaults, app.NetworkFaults[1:]) || len(changes) != 1 {
		t.Errorf("kept %v and stated %q, want all faults but the first, and one change", plan.App.NetworkFaults, changes)
	}
}

func TestLastOutputSkipsEarlierProcesses(t *testing.T) {
	const earlier = "panic: in an earlier process\n"
	name := filepath.Join(t.TempDir(), "log")
	testutil.Must(t, os.WriteFile(name, []byte(earlier+"a\r\nb"), 0o644))
	if got := lastOutput(name, int64(len(earlier))).Lines; !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("got the lines %q, want a and b", got)
	}
}
