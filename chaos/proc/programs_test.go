package proc

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/internal/apps/external"
	"odradek/internal/base/testutil"
)

func TestCommandReceivesItsAddresses(t *testing.T) {
	service := chaos.Service{
		Args: []string{"--brokers=localhost:9092", "localhost:90921", `{"dir":"{dir}"}`},
		Env:  map[string]string{"KAFKA_BROKERS": "kafka://{bootstrap}", "STOCK": "{address:stock}", "URL": "PLAINTEXT://localhost:9092", "JSON": `{"b":"127.0.0.1:9092"}`},
	}
	command := Program{Command: []string{"run", "{instance}:{port}"}}.command(service, chaos.Placeholders{
		Bootstrap: "a:1,b:2", Instance: "app-2", Dir: "/d", Port: "7", Address: strings.ToUpper,
	})
	if want := []string{"run", "app-2:7", "--brokers=a:1,b:2", "localhost:90921", `{"dir":"/d"}`}; !slices.Equal(command.Args, want) {
		t.Errorf("got the arguments %q, want %q", command.Args, want)
	}
	for _, want := range []string{"KAFKA_BOOTSTRAP_SERVERS=a:1,b:2", "KAFKA_BROKERS=kafka://a:1,b:2", "STOCK=STOCK", "HOSTNAME=app-2", "URL=PLAINTEXT://a:1,b:2", `JSON={"b":"a:1,b:2"}`} {
		if !slices.Contains(command.Environ(), want) {
			t.Errorf("the environment lacks %s", want)
		}
	}
}

func TestLinksToAddressedDependenciesHaveFaults(t *testing.T) {
	app := chaos.App{Services: []chaos.Service{
		{Name: "a", Instances: 1, Args: []string{"postgresql://postgres@127.0.0.1:{port:postgres}/"}}, {Name: "b", Instances: 1},
	}}
	o := AppOptions{
		Plan: chaos.WithAppOf(chaos.DrawForApp(1, chaos.RunDefault), app), Programs: Programs{"a": {Command: []string{"go"}}},
		External: external.Config{Dependencies: []external.Dependency{{Name: "postgres", Command: []string{"go"}}, {Name: "unused", Command: []string{"go"}}}},
	}
	planned := len(o.Plan.App.NetworkFaults)
	o.AddLinkFaults()
	testutil.Must(t, o.checkPlan())
	testutil.Must(t, checkHostNames(&app, o.External, app.Services[0].Args)) // the user's name is no host name
	added := o.Plan.App.NetworkFaults[planned:]
	if len(added) == 0 || slices.ContainsFunc(added, func(f chaos.NetworkFault) bool { return f.Instance != "a-1" || f.Peer != "postgres" }) {
		t.Errorf("got the faults %v, want some, all between a-1 and postgres", added)
	}
}

func TestAppRejectsABranch(t *testing.T) {
	plan := chaos.Plan{App: &chaos.App{Instances: 1}, Branch: &chaos.Branch{Number: 1}}
	if _, err := RunApp(t.Context(), AppOptions{Plan: plan}); err == nil || !strings.Contains(err.Error(), "only a simulation can run") {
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
	plan, changes := Programs{}.Playable(chaos.Plan{App: app})
	if !slices.Equal(plan.App.NetworkFaults, app.NetworkFaults[1:]) || len(changes) != 1 {
		t.Errorf("kept %v and stated %q, want all faults but the first, and one change", plan.App.NetworkFaults, changes)
	}
}

func TestLastOutputExplainsAnExit(t *testing.T) {
	const earlier = "panic: in an earlier process\n"
	for output, want := range map[string]string{
		"start\nException: a\n\tat inner\n\tat outer\n": "start|Exception: a|\tat inner",
		"start\npanic: b\n\ngoroutine 1\n":              "panic: b|goroutine 1",
		"first\n" + strings.Repeat("x\r\n", 10):         "x|x|x|x|x|x|x|x|x|x",
	} {
		name := filepath.Join(t.TempDir(), "log")
		testutil.Must(t, os.WriteFile(name, []byte(earlier+output), 0o644))
		lines, panicked := lastOutput(name, int64(len(earlier)))
		if got := strings.Join(lines, "|"); got != want || panicked != strings.HasPrefix(want, "panic") {
			t.Errorf("got %q (panicked: %t), want %q", got, panicked, want)
		}
	}
}
