package main

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/internal/admin/groups"
	"odradek/internal/node/web/webtest"
)

// groupTypes maps each type of group to a setting for it. The group of a type has the type's name.
var groupTypes = map[string]string{
	"classic": "consumer.session.timeout.ms", "consumer": "consumer.session.timeout.ms", "share": "share.session.timeout.ms", "streams": "streams.session.timeout.ms",
}

// TestEveryGroupTypeInEveryOperation runs the operations in order, on groups that read ten old records.
func TestEveryGroupTypeInEveryOperation(t *testing.T) {
	t.Parallel()
	store := "file://" + t.TempDir()
	start := func(store string) *serverProcess {
		return startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--metrics", ":0", "--console", "--log-format", "json",
			"--set", "remote.log.storage.url="+store, "--set", "offsets.topic.num.partitions=1", "--set", "share.coordinator.state.topic.num.partitions=1",
			"--set", "group.initial.rebalance.delay.ms=0", "--set", "group.streams.initial.rebalance.delay.ms=0")
	}
	source, mirrored, restored := start(store), start("file://"+t.TempDir()), start("file://"+t.TempDir())
	jar, err := cookiejar.New(nil)
	testutil.Must(t, err)
	addresses := strings.NewReplacer("SOURCE", source.address, "MIRRORED", mirrored.address, "RESTORED", restored.address, "STORE", store)
	// run runs a command, or requests a path from the source, and collapses the spaces of the result.
	run := func(line string) string {
		var output string
		if strings.HasPrefix(line, "undo ") { // Changes reach the history in the background.
			preview := strings.Fields(addresses.Replace(strings.Replace(line, "--yes", "", 1)))
			testutil.Eventually(t, "the reset to be in the history", func() bool { return strings.Contains(execute(t, "", preview...).stdout, "10 -> 3") })
		}
		if method, path, _ := strings.Cut(line, " "); method == "GET" || method == "POST" {
			_, output = webtest.Do(t, &http.Client{Jar: jar}, method, "http://"+source.metrics(t)+path, "{}", "X-Odradek-Console: 1")
		} else if r := execute(t, numberedLines(0, 10), strings.Fields(addresses.Replace(line))...); r.code > 1 {
			t.Fatalf("%s: got %+v, want it to run", line, r)
		} else {
			output = r.stdout
		}
		return strings.Join(strings.Fields(output), " ")
	}
	run("topic create jobs remote.storage.enable=true retention.ms=-1 -b SOURCE")
	run("produce jobs --timestamp 2020-01-01T00:00:00Z -b SOURCE")
	file := "groups:\n"
	for kind, key := range groupTypes {
		joinGroup(t, source.address, kind)()
		file += fmt.Sprintf("  %s: {config: {%s: 50000}}\n", kind, key)
	}
	for _, operation := range []struct {
		name string
		// once runs before each, which runs for every group and must print want. Commas separate lines.
		once, each, want string
	}{
		{"reset", "", "group reset-offsets GROUP -t jobs --to-offset 2 --execute -b SOURCE", "GROUP jobs 0 2"},
		{"skip", "", "group skip GROUP -t jobs:0 --execute -b SOURCE", "GROUP jobs 0 3"},
		{"undo", "", "group reset-offsets GROUP -t jobs --to-latest --yes -b SOURCE,undo -g GROUP --yes -b SOURCE,group describe GROUP -b SOURCE", "GROUP jobs 0 10 … GROUP jobs 0 3 10 7"},
		{"describe", "", "group describe GROUP -b SOURCE", "GROUP jobs 0 3 10 7"},
		{"lag", "", "group list --type=GROUP --sort lag -b SOURCE", "GROUP … Empty 7"},
		{"alert", "", "GET /metrics", `lag_records{group="GROUP",topic="jobs"} 7 … lag_seconds{group="GROUP",topic="jobs"} … !lag_seconds{group="GROUP",topic="jobs"} 0`},
		{"apply", "apply --execute -b SOURCE " + writeTemp(t, file), "export --only groups -b SOURCE", "GROUP: config: KEY: 50000"},
		{"console", "POST /console/api/login", "GET /console/api/group?name=GROUP", `"lag":7 … "KEY":"50000"`},
		{"restore", "backup now -b SOURCE,restore --from STORE --execute -b RESTORED", "group describe GROUP -b RESTORED,export -b RESTORED", "GROUP jobs 0 3 10 7 … GROUP: config: KEY: 50000"},
		{"switch", "mirror --once --from SOURCE --to MIRRORED,mirror switch --from SOURCE --to MIRRORED --execute",
			"group describe GROUP -b MIRRORED,export -b MIRRORED", "GROUP jobs 0 3 10 7 … GROUP: config: KEY: 50000"},
	} {
		runAll := func(lines string) (output string) {
			for line := range strings.FieldsFuncSeq(lines, func(r rune) bool { return r == ',' }) {
				output += run(line) + " "
			}
			return output
		}
		runAll(operation.once)
		for kind, key := range groupTypes {
			names := strings.NewReplacer("GROUP", kind, "KEY", key)
			if problem := (step{want: names.Replace(operation.want)}).mismatch(result{stdout: runAll(names.Replace(operation.each))}); problem != "" {
				t.Errorf("%s of a %s group: %s", operation.name, kind, problem)
			}
		}
	}
	// Members of each type can join the copies, and doctor notices that they make no progress.
	for kind := range groupTypes {
		joinGroup(t, mirrored.address, kind)
	}
	diagnosis := run("doctor -b MIRRORED")
	for kind := range groupTypes {
		if want := "group " + kind + " may be stuck in jobs-0"; !strings.Contains(diagnosis, want) {
			t.Errorf("doctor printed %q, want %q", diagnosis, want)
		}
	}
}

// joinGroup adds a member that is assigned the topic jobs, and finishes no record.
func joinGroup(t *testing.T, address, kind string) (leave func()) {
	options := map[string][]kgo.Opt{
		"classic":  {kgo.ConsumeTopics("jobs"), kgo.ConsumerGroup(kind), kgo.DisableAutoCommit()},
		"consumer": {kgo.ConsumeTopics("jobs"), kgo.ConsumerGroup(kind), kgo.DisableAutoCommit(), kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer())},
		"share":    {kgo.ConsumeTopics("jobs"), kgo.ShareGroup(kind)},
		"streams":  {kgo.MaxVersions(nil)},
	}
	client := connectTo(t, address, options[kind]...)
	heartbeat := func(epoch int32) error { // franz-go has no member for streams groups.
		req, none := kmsg.NewPtrStreamsGroupHeartbeatRequest(), []kmsg.TaskIDs{}
		if req.Group, req.MemberID, req.MemberEpoch = kind, "thread", epoch; epoch == 0 {
			req.ProcessID, req.RebalanceTimeoutMillis, req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = new("process"), 60_000, none, none, none
			req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"jobs"}}}}
		}
		_, err := req.RequestWith(t.Context(), client.Broker(1))
		return err
	}
	testutil.Eventually(t, "an assignment in the "+kind+" group", func() bool {
		if kind == "streams" {
			testutil.Must(t, heartbeat(0))
		}
		g, err := groups.Describe(t.Context(), client, kind)
		return err == nil && strings.EqualFold(g.Type, kind) && len(g.Members) == 1 && len(g.Members[0].Partitions) == 1
	})
	if kind == "streams" {
		return func() { testutil.Must(t, heartbeat(-1)) }
	}
	return client.Close
}
