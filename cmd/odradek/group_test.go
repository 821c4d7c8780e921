package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func TestGroupCommand(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 1), brokertest.Topic("u", 1))
	share, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ShareGroup("s"), kgo.ConsumeTopics("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer share.Close()
	runSteps(t, c, []step{
		{line: "produce --topic t --timestamp 2026-01-01T00:00:00Z", input: numberedLines(0, 5)},
		{line: "produce --topic t", input: numberedLines(5, 10)},
		{line: "consume --topic t --group g --from-beginning --max-messages 3", want: "line 2\n … !line 3"},
		{line: "consume --topic t --consumer-property group.id=g --max-messages 1", want: "line 3\n"},
		{line: "group --describe --group g --verbose --timeout 9000", want: "LEADER-EPOCH … g      t      0 … 4               10              6"},
		{line: "group --describe --group g --state", want: "COORDINATOR (ID) … (1) … Empty  0         Classic"},
		{line: "group --reset-offsets --group g --topic t --by-duration P1D --execute", want: "g      t      0          5"},
		{line: "group --reset-offsets --group g --topic t --to-datetime 2025-12-31T00:00:00.000 --dry-run", want: "g      t      0          0"},
		{line: "group --reset-offsets --group g --all-topics --shift-by -2 --export", want: "t,0,3\n"},
		{line: "group --reset-offsets --group g --topic u --shift-by 1", want: "no committed offset to shift", fails: true},
		{line: "group --reset-offsets --group h --topic t --topic u --to-latest --execute", want: "h      u      0          0"},
		{line: "group --list --state stable,empty --type classic", want: "GROUP  TYPE     STATE\ng      Classic  Empty\nh      Classic  Empty\n"},
		{line: "group --list --group h", want: "h\n … !g"},
		{line: "group --reset-offsets --group h --topic t --to-earliest --execute"},
		{line: "group --list --group g --group h --sort lag", want: "TIME-LAG\nh      Classic  Empty  10 … \ng      Classic  Empty  5"},
		{line: "group --describe --group g --group h --sort time-lag --output json", want: `[{"Group":"h" … "LagMs":0}`},
		{line: "group --describe --group h", want: "CLIENT-ID  TIME-LAG\n …  0s\n"},
		{line: "group --reset-offsets --group h --topic t --to-latest --execute"},
		{line: "group --list --sort name", want: "lag or time-lag", fails: true},
		{line: "group --describe --group g --members --sort lag", want: "show no lag", fails: true},
		{line: "group --describe --group g --state stable", want: "only with --list", fails: true},
		{line: "group --reset-offsets --group g --all-topics --topic t --to-latest", want: "only one of", fails: true},
		{line: "group --reset-offsets --group g --topic t --to-latest --export --output json", want: "only one of", fails: true},
		{line: "group --reset-offsets --group g --topic t --to-datetime=", want: "to-datetime", fails: true},
		{line: "group --reset-offsets --group j --topic t --topic u --to-latest --execute"},
		{line: "group --delete-offsets --group j --topic u --output json", want: `[{"Topic":"u","Partition":0,"Status":"Successful"}]`},
		{line: "group --delete --group j --output json", want: `{"Deleted":["j"]}`},
		{line: "group --list --type sharing", want: `unexpected argument "sharing"`, fails: true},
		{line: "group --list --state=sleepy", want: "Stable, Empty, ", fails: true},
		{line: "group --delete-offsets --group h --topic u", want: "u      0          Successful"},
		{line: "group --delete-offsets --group h --topic gone", want: "topic gone: UNKNOWN_TOPIC", fails: true},
		{line: "group --describe --all-groups --members --state", want: "only one of", fails: true},
	})
	execute(t, "", "group", "--reset-offsets", "--group", "a\nb", "--topic", "t", "--to-latest", "--execute", "--bootstrap-server", c.Bootstrap()[0])
	runSteps(t, c, []step{{line: "group --list", want: "a\\x0ab\ng\n"}})
	execute(t, "", "group", "--delete", "--group", "a\nb", "--bootstrap-server", c.Bootstrap()[0])
	plan := filepath.Join(t.TempDir(), "plan.csv")
	r := execute(t, "", "group", "--reset-offsets", "--group", "g", "--group", "h", "--all-topics", "--to-earliest", "--export", "--dry-run", "--bootstrap-server", c.Bootstrap()[0])
	if r.stdout != "g,t,0,0\nh,t,0,0\n" || r.stderr != "" {
		t.Fatalf("exported: got %+v, want %q and %q", r, "g,t,0,0\nh,t,0,0\n", "")
	}
	if err := os.WriteFile(plan, []byte(r.stdout), 0o600); err != nil {
		t.Fatal(err)
	}
	// A group that has read nothing resumes from its start offset.
	testutil.EventuallyWithin(t, commandTimeout, "the group to commit its start offset", func() bool {
		execute(t, "", "consume", "--topic", "u", "--group", "new", "--timeout-ms", "500", "--bootstrap-server", c.Bootstrap()[0])
		r := execute(t, "", "group", "--describe", "--group", "new", "--bootstrap-server", c.Bootstrap()[0])
		return strings.Contains(r.stdout, "u      0          0 ")
	})
	runSteps(t, c, []step{
		{line: "produce --topic u", input: "later\n"},
		{line: "consume --topic u --group new --max-messages 1", want: "later"},
	})
	// A share group is described like the others as soon as its member has joined.
	testutil.EventuallyWithin(t, commandTimeout, "the share group to become stable", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		share.PollFetches(ctx)
		r := execute(t, "", "group", "--describe", "--group", "s", "--state", "--bootstrap-server", c.Bootstrap()[0])
		return strings.Contains(r.stdout, "Share") && strings.Contains(r.stdout, "Stable")
	})
	runSteps(t, c, []step{
		{line: "group --reset-offsets --group g --group h --execute --from-file " + plan, want: "g      t      0          0\nh      t      0          0\n"},
		{line: "group --describe --all-groups --output json", want: `"Group":"g" … "Group":"h" … "Type":"Share"`},
		{line: "group --list --type share", want: "s      Share … !Classic"},
		{line: "group --describe --group s --members --verbose", want: "t:0"},
		{line: "group --delete --group g --group h --group new"},
		{line: "group --list", want: "s\n … !g … !h"},
	})
}

// TestStreamsGroup describes an application with one thread, which reads both partitions of a topic.
func TestStreamsGroup(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 2))
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.MaxVersions(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	part := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
	part.SubtopologyID, part.SourceTopics = "0", []string{"t"}
	topology := kmsg.NewStreamsGroupHeartbeatRequestTopology()
	topology.Subtopologies = append(topology.Subtopologies, part)
	none := []kmsg.TaskIDs{}
	var epoch int32
	testutil.Retry(t, "the member to get tasks", func() error {
		req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
		req.Group, req.MemberID, req.MemberEpoch = "app", "thread", epoch
		if epoch == 0 {
			req.ProcessID, req.RebalanceTimeoutMillis = kmsg.StringPtr("process"), 20_000
			req.Topology, req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = &topology, none, none, none
		}
		kadm.NewClient(client).FindGroupCoordinators(t.Context(), req.Group) // creates the offsets topic
		resp, err := req.RequestWith(t.Context(), client.Broker(1))
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			return err
		}
		if epoch = resp.MemberEpoch; len(resp.ActiveTasks) == 0 {
			return fmt.Errorf("no active tasks in %+v", resp)
		}
		return nil
	})
	runSteps(t, c, []step{
		{line: "group --describe --group app --members --verbose", want: "thread … t:0,1"},
		{line: "group --describe --group app --state", want: "Streams"},
		{line: "group --list --type=streams", want: "app    Streams"},
	})
}

func TestTopicFlagLimitsAResetFromAFile(t *testing.T) {
	plan := filepath.Join(t.TempDir(), "plan.csv")
	testutil.Must(t, os.WriteFile(plan, []byte("t,0,0\nt,1,0\nu,0,0\n"), 0o600))
	reset := "group --reset-offsets --group g --export --from-file " + plan
	runSteps(t, brokertest.Start(t, brokertest.Topic("t", 3), brokertest.Topic("u", 1)), []step{
		{line: "group --delete --all-groups --output json", want: `{"Deleted":[]}`},
		{line: reset + " --topic t", want: "t,0,0\nt,1,0\n … !u,0"},
		{line: reset + " --topic t:0", want: "t,0,0\n … !t,1 … !u,0"},
	})
}
