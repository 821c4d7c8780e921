package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
	"odradek/internal/admin/readonly"
)

// dryRuns has a row for every command with --dry-run, --yes or --execute. Each line would change
// something if it were executed. MAIN, OLD and SECURED stand for running clusters, DATA for the directory
// of a stopped node, and STORE for another cluster's object store.
var dryRuns = []struct {
	line string
	want string // part of the plan, on standard output
	// unconfirmed marks a line that is not a dry run, and fails for lack of confirmation.
	unconfirmed bool
	// pending marks a dry run that reports its changes with the exit code 1.
	pending bool
}{
	{line: "apply DESIRED --prune topics --bootstrap-server MAIN", want: "delete topic t", pending: true},
	{line: "backup remove --cluster fYn54MwcRi-XasTIFr6Lcg file://STORE", want: "Nothing was changed"},
	{line: "cluster balance --dry-run --throttle 1MiB --bootstrap-server MAIN", want: "pinned topics are moved: t"},
	{line: "cluster balance --throttle 1MiB --bootstrap-server MAIN", want: "partitions change", unconfirmed: true},
	{line: "cluster drain 2 --dry-run --yes --throttle 1MiB --bootstrap-server MAIN", want: "node 2 is cordoned"},
	{line: "cluster drain 2 --bootstrap-server MAIN", want: "node 2 is cordoned", unconfirmed: true},
	{line: "cluster drain 4 --dry-run --bootstrap-server MAIN", want: "node 4 is cordoned"},
	{line: "cluster drain 3 --undo --dry-run --bootstrap-server MAIN", want: "node 3 is uncordoned"},
	{line: "cluster decommission 3 --dry-run --bootstrap-server MAIN", want: "node 3 is removed from the voters of the metadata quorum\nnode 3 is unregistered\n0 partitions change"},
	{line: "cluster decommission 2 --bootstrap-server MAIN", want: "node 2 is unregistered", unconfirmed: true},
	{line: "cluster replace 1 4 --dry-run --bootstrap-server MAIN", want: "node 4 becomes a voter"},
	{line: "cluster replace 1 4 --bootstrap-server MAIN", want: "node 4 becomes a voter", unconfirmed: true},
	{line: "cluster upgrade finalize --dry-run --bootstrap-server OLD", want: "can be raised to"},
	{line: "dead-letters --topic t --source-topic t --bootstrap-server MAIN", want: "Nothing was changed"},
	{line: "group --reset-offsets --group g --topic t --to-latest --dry-run --bootstrap-server MAIN", want: "NEW-OFFSET"},
	{line: "group --reset-offsets --group g --topic t --to-latest --bootstrap-server MAIN", want: "NEW-OFFSET"},
	{line: "mirror schemas --from-config STRICT --to-config LENIENT", want: `configure the registry with {"compatibility":"FULL"}`},
	{line: "mirror switch --from OLD --to MAIN", want: "Nothing was changed"},
	{line: "quorum mark-copy --data DATA --cluster-id staging", want: "Nothing was changed"},
	{line: "quorum mark-restored --data DATA", want: "Nothing was changed"},
	{line: "quorum recover --data DATA", want: "Nothing was changed"},
	{line: "reassign --generate --broker-list 2,4 --topics-to-move-json-file TOPICS --bootstrap-server MAIN", want: "Proposed"},
	{line: "restore --from file://STORE --topic orders --bootstrap-server MAIN", want: "Nothing was changed"},
	{line: "acl remove -t mirrored --dry-run -b SECURED", want: "Would remove"},
	{line: "config alter -t t retention.ms=1 --dry-run -b MAIN", want: "Would set retention.ms of topic t"},
	{line: "delete-records --offset-json-file OFFSETS --dry-run -b MAIN", want: "Would delete the records of t-0"},
	{line: "elect-leaders --election-type unclean --all-topic-partitions --dry-run -b MAIN", want: "Nothing was changed"},
	{line: "group delete g --dry-run -b MAIN", want: "Would delete group g"},
	{line: "group delete-offsets g -t t --dry-run -b MAIN", want: "Would delete the offsets"},
	{line: "quorum add-controller 4 --dry-run -b MAIN", want: "Would make node 4 a voter"},
	{line: "quorum remove-controller 3 --dry-run -b MAIN", want: "Would remove node 3"},
	{line: "quorum replace-controller 3 --with 4 --dry-run -b MAIN", want: "Would remove node 3"},
	{line: "quorum unregister 3 --dry-run -b MAIN", want: "unregister node 3"},
	{line: "reassign execute --reassignment-json-file MOVES --dry-run -b MAIN", want: "Would move t-0 from brokers 1,2 to 4"},
	{line: "topic alter t -p 20 retention.ms=1 --dry-run -b MAIN", want: "Would increase"},
	{line: "topic create new --dry-run -b MAIN", want: "Would create topic new"},
	{line: "topic delete t --dry-run -b MAIN", want: "Would delete topic t"},
	{line: "transactions abort t -p 0 --producer-id 1 --producer-epoch 0 --coordinator-epoch 0 --dry-run -b MAIN", want: "Would abort"},
	{line: "transactions force-terminate payer --dry-run -b SECURED", want: "Would abort"},
	{line: "user delete ann --dry-run -b SECURED", want: "Would delete the credentials of ann"},
	{line: "dead-letters discard t --dry-run -b MAIN", want: "Nothing was changed"},
	{line: "mirror promote --topics mirrored --dry-run --to MAIN", want: "Would promote mirrored"},
	{line: "undo --group g --bootstrap-server MAIN", want: "Nothing was changed"},
}

func TestEveryDryRunCommandIsTested(t *testing.T) {
	tested := map[string]bool{}
	for _, row := range dryRuns {
		command, _, err := root().Find(strings.Fields(row.line))
		if err != nil {
			t.Fatal(err)
		}
		tested[command.CommandPath()] = true
	}
	var visit func(*cobra.Command)
	visit = func(command *cobra.Command) {
		for _, flag := range []string{"dry-run", "yes", "execute"} {
			if command.Flags().Lookup(flag) != nil && !tested[command.CommandPath()] {
				t.Errorf("%s has --%s, and needs a row in dryRuns", command.CommandPath(), flag)
			}
		}
		for _, child := range command.Commands() {
			visit(child)
		}
	}
	visit(root())
}

func TestDryRunsChangeNothing(t *testing.T) {
	current := brokertest.Start(t, brokertest.Nodes(4), brokertest.TieredStorage(), brokertest.Set("offsets.topic.replication.factor", "1"), brokertest.Set("offsets.topic.num.partitions", "1"))
	old := brokertest.Start(t, brokertest.Set("initial.metadata.version", "4.2"), brokertest.Topic("mirrored", 1))
	data := t.TempDir()
	startServer(t, "--data", data, "--listen", "127.0.0.1:0").stop(t)
	store := t.TempDir()
	if err := os.CopyFS(store, os.DirFS("../../broker/tier/restore/testdata/bucket-1")); err != nil {
		t.Fatal(err)
	}
	names := strings.NewReplacer("DATA", data, "STORE", store, "MAIN", current.Bootstrap()[0], "OLD", old.Bootstrap()[0], "DESIRED", writeTemp(t, "topics: {new: {}}"),
		"STRICT", readOnlyRegistry(t, "FULL"), "LENIENT", readOnlyRegistry(t, "NONE"),
		"SECURED", startWithAccessState(t), "OFFSETS", writeTemp(t, `{"partitions": [{"topic": "t", "partition": 0, "offset": -1}]}`),
		"MOVES", writeTemp(t, `{"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [4]}]}`),
		"TOPICS", writeTemp(t, `{"version": 1, "topics": [{"topic": "t"}]}`))
	// Node 3 is a cordoned voter without replicas, and node 4 is no voter. Topic t is large enough to
	// unbalance the cluster wherever the other topics are placed.
	createTopic(t, current.Bootstrap()[0], admintest.AssignedTopic("t", slices.Repeat([][]int32{{1, 2}, {2, 1}}, 6)))
	runSteps(t, current, []step{
		{line: "quorum remove-controller --controller-id 4"},
		{line: "produce --topic t " + shareHeaders("t", 0), input: numberedLines(0, 8)},
		{line: "group --reset-offsets --group g --topic t --to-earliest --execute"},
		{line: "changes --group g", want: "reset-offsets"},
	})
	if r := execute(t, "", strings.Fields(names.Replace("mirror --once --from OLD --to MAIN"))...); r.code != 0 {
		t.Fatalf("mirroring failed: got %+v, want exit code 0", r)
	}
	// The drain comes last, because its cordon takes effect only with the node's next heartbeat.
	stateOfCluster(t, current) // waits until every node knows the mirror topic
	runSteps(t, current, []step{{line: "cluster drain 3 --yes"}})
	state := func() string {
		return stateOfCluster(t, current) + stateOfCluster(t, old) + stateOfDir(t, data) + stateOfDir(t, store)
	}
	before := state()
	for _, row := range dryRuns {
		var stdout bytes.Buffer
		program := root()
		program.SetArgs(strings.Fields(names.Replace(row.line)))
		program.SetIn(strings.NewReader(""))
		program.SetOut(&stdout)
		program.SetErr(io.Discard)
		ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
		command, err := program.ExecuteContextC(ctx)
		cancel()
		switch {
		case row.unconfirmed && (err == nil || !strings.Contains(err.Error(), "--yes is required")):
			t.Errorf("%s: got error %v, want a request for --yes", row.line, err)
		case !row.unconfirmed && err != nil && !(row.pending && errors.Is(err, cmdutil.ExitError{Code: 1})):
			t.Errorf("%s failed: %v", row.line, err)
		case !row.unconfirmed && command.Flags().Lookup("data") == nil && !remote.IsDryRun(command):
			t.Errorf("%s: its clients can write; call remote.MarkDryRun before it connects", row.line)
		}
		if !strings.Contains(stdout.String(), row.want) {
			t.Errorf("%s: printed\n%s\nwant %q in it", row.line, &stdout, row.want)
		}
		if after := state(); after != before {
			t.Fatalf("%s: changed the state from\n%s\nto\n%s", row.line, before, after)
		}
	}
}

// readOnlyRegistry returns the client file of a schema registry without subjects, which fails the test at any change.
func readOnlyRegistry(t *testing.T, level string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("a dry run sent %s %s", r.Method, r.URL)
		}
		body, found := map[string]string{"/subjects": "[]", "/config": `{"compatibilityLevel":"` + level + `"}`}[r.URL.Path]
		if !found {
			w.WriteHeader(http.StatusNotFound)
			body = `{"error_code":404,"message":"HTTP 404 Not Found"}`
		}
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return writeTemp(t, "schema.registry.url="+server.URL)
}

// startWithAccessState returns the address of a cluster with an ACL, a user and a transactional ID.
func startWithAccessState(t *testing.T) string {
	c := newSite(t, superUser).cluster
	runSteps(t, c, []step{{line: "acl add --allow-principal User:ann -t mirrored"}, {line: "user add ann", input: "secret\n"}})
	_, _, err := connectTo(t, c.Bootstrap()[0], kgo.TransactionalID("payer")).ProducerID(t.Context())
	testutil.Must(t, err)
	return c.Bootstrap()[0]
}

func TestClientsOfADryRunCannotWrite(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Topic("t", 1))
	command := &cobra.Command{}
	command.SetContext(t.Context())
	command.Flags().Bool("dry-run", true, "")
	remote.BootstrapFlags(command)
	client, err := remote.Connect(command, cluster.Bootstrap())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).DeleteTopics(t.Context(), "t"); !errors.Is(err, readonly.ErrWrite) {
		t.Errorf("deleting a topic: got %v, want readonly.ErrWrite", err)
	}
}

// stateOfCluster describes what commands can change, and leaves out what changes by itself.
func stateOfCluster(t *testing.T, cluster *brokertest.Cluster) string {
	t.Helper()
	ctx := t.Context()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	c, err := operate.Survey(ctx, client)
	if err == nil {
		err = c.LoadMarks(ctx)
	}
	if err != nil {
		t.Fatal(err)
	}
	throttles, throttlesErr := c.Throttles(ctx, client) // This also waits until all nodes are current.
	upgrade := execute(t, "", "cluster", "upgrade", "status", "--output", "json", "--bootstrap-server", cluster.Bootstrap()[0])
	var level struct{ Level int16 }
	upgradeErr := json.Unmarshal([]byte(upgrade.stdout), &level)
	state := fmt.Sprintln("pinned", c.PinnedTopics, "throttles", throttles)
	for _, n := range c.Nodes {
		state += fmt.Sprintln("node", n.ID, "cordoned", n.Cordoned, "pinned", n.Pinned, "observer", n.Quorum == "observer")
	}
	var topics []string
	for _, p := range c.Partitions {
		state += fmt.Sprintln(p.Name(), p.Replicas, p.Removing)
		topics = append(topics, p.Topic)
	}
	topics = slices.Compact(topics)
	admin := kadm.NewClient(client)
	configs, configsErr := admin.DescribeTopicConfigs(ctx, topics...)
	ends, endsErr := admin.ListEndOffsets(ctx, topics...) // Offset commits are records too.
	if err := errors.Join(throttlesErr, upgradeErr, configsErr, endsErr); err != nil {
		t.Fatal(err)
	}
	for _, topic := range configs {
		for _, config := range topic.Configs {
			if config.Source == kmsg.ConfigSourceDynamicTopicConfig {
				state += fmt.Sprintln(topic.Name, config.Key, config.MaybeValue())
			}
		}
	}
	for _, end := range ends.Offsets().Sorted() {
		state += fmt.Sprintln(end.Topic, end.Partition, "ends at", end.At)
	}
	return state + fmt.Sprintln("metadata.version", level.Level)
}

// stateOfDir lists the files below a directory with their checksums.
func stateOfDir(t *testing.T, dir string) (state string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		state += fmt.Sprintln(path, crc32.ChecksumIEEE(content))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return state
}
