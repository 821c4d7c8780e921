package report

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos/apps/traffic"
	"odradek/reports"
)

const s = time.Second

var orders = traffic.Partition{Topic: "orders"}

// handover is a run in which app-2 is killed, and app-10 takes over its partition.
func handover() *traffic.Log {
	records := []traffic.Record{{Offset: 0, Key: []byte("<b>a</b>")}, {Offset: 1, Value: []byte("b")}}
	return &traffic.Log{
		Processes: []traffic.Process{{Instance: "app-10", From: s}, {Instance: "app-2", From: s, To: 5 * s, End: "killed"}, {Instance: "app-2", From: 6 * s}},
		Faults: []traffic.Fault{
			{From: 5 * s, To: 6 * s, Kind: "kill", Machines: []string{"app-2"}, Text: "kill app-2"},
			{From: 7 * s, To: 8 * s, Kind: "isolate", Machines: []string{"node-1"}, Text: "isolate node-1"},
		},
		Leaders: []traffic.Leader{{At: s, Partition: orders, Broker: "node-1"}, {At: 8 * s, Partition: orders, Broker: "node-2", Epoch: 1}},
		Produces: []traffic.Produce{
			{Client: traffic.InputClient, Broker: "node-1", Sent: 2 * s, Answered: 3 * s, Partition: orders, Acks: -1, ProducerID: -1, Records: records},
			{Client: "app-2", Broker: "node-1", Sent: 4 * s, Partition: orders, Acks: 1, ProducerID: -1, Records: records[:1], BaseOffset: -1},
		},
		Fetches: []traffic.Fetch{
			{Client: "node-2", Follower: true, Sent: 2 * s, Answered: 2 * s, Partition: orders, Records: records[:1]},
			{Client: "app-2", Broker: "node-1", Sent: 3 * s, Answered: 4 * s, Partition: orders, HighWatermark: 2, Records: records},
		},
		Assignments: []traffic.Assignment{
			{At: 2 * s, Client: "app-2", Group: "billing", Partitions: []traffic.Partition{orders}}, {At: 5 * s, Client: "app-2", Group: "billing"},
			{At: 7 * s, Client: "app-10", Group: "billing", Partitions: []traffic.Partition{orders}},
		},
		Commits: []traffic.Commit{
			{Client: "app-2", Group: "billing", Sent: 4 * s, Answered: 4 * s, Partition: orders, Offset: 1},
			{Client: "app-10", Group: "billing", Sent: 8 * s, Answered: 8 * s, Partition: orders, Offset: 2, Error: 22},
			{Client: "app-10", Group: "billing", Sent: 9 * s, Answered: 9 * s, Partition: orders, Offset: 2, Transactional: true, Aborted: true},
		},
		Final: map[traffic.Partition]traffic.Contents{orders: {EndOffset: 2, Records: records}},
	}
}

func expect(t *testing.T, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func TestPageShowsInstancesTopicsAndGroups(t *testing.T) {
	var run reports.Run
	Add(&run, handover(), nil)
	app := run.App
	expect(t, "instances", fmt.Sprint(app.Instances[0].Name, app.Instances[0].Lives, app.Instances[0].Faults[0].Class, " ", app.Instances[1].Name),
		"app-2[{killed 1000000 5000000} { 6000000 -1}]process app-10")
	expect(t, "topics", app.Topics, []reports.AppTopic{
		{Name: "orders", Partitions: 1, Producers: []string{"app-2", "input"}, Consumers: []string{"app-2"}, Groups: []string{"billing"}, Records: 2},
	})
	expect(t, "groups", app.Consumed, []reports.Consumed{{
		Group: "billing", Partition: "orders-0",
		Owners:    []reports.Span{{Name: "app-2", From: 2e6, To: 5e6}, {Name: "app-10", From: 7e6, To: reports.Never}},
		Committed: []reports.OffsetPoint{{At: 4e6, Offset: 1}}, LogEnd: []reports.OffsetPoint{{At: 2e6, Offset: 1}, {At: 3e6, Offset: 2}},
	}})
	expect(t, "leaders", fmt.Sprint(len(app.Brokers), app.Leaders), "2 [{orders-0 [{node-1 1000000 8000000} {node-2 8000000 -1}]}]")
	var outcomes []string
	for _, o := range run.Operations {
		outcomes = append(outcomes, o.Kind+" "+o.Outcome)
	}
	expect(t, "operations", outcomes, []string{"produce ok", "fetch ok", "produce unknown", "commit ok", "commit fail", "commit fail"})
}

func TestPageExplainsFindings(t *testing.T) {
	story := []traffic.Step{{At: 4 * s, Machine: "app-2", Text: "commits offset 1 of orders-0 for group billing"}, {At: 5 * s, Text: "kill app-2", Fault: true}}
	run := reports.Run{Title: "Seed 1", Verdict: reports.Fail, Length: 10e6, Violations: []reports.Violation{{Kind: "app-died", At: 9e6}, {Kind: "pipeline-missing"}}}
	Add(&run, handover(), []traffic.Finding{
		{Kind: "pipeline-missing", At: 4 * s, Client: "app-2", Records: []string{"order-1", "order-2", "order-3"}, Text: "key <b>a</b> is missing", Advice: "commit after the output", Story: story},
		{Kind: "retry-duplicate", Warning: true, Text: "stored twice", Advice: "enable idempotence"},
	})
	run.Story = Story("order-7", story)
	if len(run.Violations) != 2 || run.Violations[0].At != 4e6 || run.Violations[1].Kind != "app-died" {
		t.Errorf("got the violations %+v, want the finding at 4s and app-died", run.Violations)
	}
	if i := run.Violations[0].Evidence[0].Operation; i < 0 || run.Operations[i].Kind != "commit" {
		t.Errorf("the first step refers to operation %d, want the commit", i)
	}
	var page bytes.Buffer
	testutil.Must(t, reports.Write(&page, run))
	visible, _, _ := strings.Cut(page.String(), `<script type="application/json"`)
	for _, want := range []string{"key &lt;b&gt;a&lt;/b&gt; is missing (3 records", "<li>order-3</li>", "commit after the output", "enable idempotence", "Followed record: order-7", "commits offset 1", "<td>billing</td>"} {
		if !strings.Contains(visible, want) {
			t.Errorf("the page does not show %q", want)
		}
	}
}

func TestBusyProgramGivesASmallPage(t *testing.T) {
	log := handover()
	for i := range 20_000 {
		now := 10*s + time.Duration(i)*time.Millisecond
		log.Commits = append(log.Commits, traffic.Commit{Client: "app-2", Group: fmt.Sprint("group-", i%50), Sent: now, Answered: now, Partition: orders, Offset: int64(i)})
	}
	run := reports.Run{Length: 30e6}
	Add(&run, log, nil)
	var page bytes.Buffer
	testutil.Must(t, reports.Write(&page, run))
	if page.Len() > 2<<20 || !strings.Contains(page.String(), "40 of 51 partitions of groups") {
		t.Errorf("got a page of %d bytes, want at most 2 MiB and a note about the omitted partitions", page.Len())
	}
}
