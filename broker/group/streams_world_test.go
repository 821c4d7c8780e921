package group

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"odradek/broker/coord"
	"odradek/broker/group/streams"
)

// countingTopology reads topic t and counts in a state store. If keyed is set, it also has a
// repartition topic.
func countingTopology(keyed bool) *kmsg.StreamsGroupHeartbeatRequestTopology {
	t := kmsg.NewStreamsGroupHeartbeatRequestTopology()
	first := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
	first.SubtopologyID, first.SourceTopics = "0", []string{"t"}
	store := []kmsg.TopicInfo{{Topic: "counts", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}}
	if !keyed {
		first.StateChangelogTopics = store
		t.Subtopologies = append(t.Subtopologies, first)
		return &t
	}
	first.RepartitionSinkTopics = []string{"keyed"}
	second := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
	second.SubtopologyID, second.RepartitionSourceTopics, second.StateChangelogTopics = "1", []kmsg.TopicInfo{{Topic: "keyed"}}, store
	t.Subtopologies = append(t.Subtopologies, first, second)
	return &t
}

// parseTasks parses tasks in the form "0:0+1,1:2".
func parseTasks(text string) []kmsg.TaskIDs {
	tasks := []kmsg.TaskIDs{}
	for each := range strings.SplitSeq(text, ",") {
		id, list, ok := strings.Cut(each, ":")
		if !ok {
			continue
		}
		one := kmsg.TaskIDs{SubtopologyID: id}
		for index := range strings.SplitSeq(list, "+") {
			var n int32
			fmt.Sscan(index, &n)
			one.Partitions = append(one.Partitions, n)
		}
		tasks = append(tasks, one)
	}
	return tasks
}

// streamsRequest builds a streams group heartbeat from arguments.
func streamsRequest(args params) *kmsg.StreamsGroupHeartbeatRequest {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = args.group(), args["id"], int32(args.number("epoch", 0))
	req.InstanceID = args.instance()
	if req.MemberEpoch == epochJoin {
		process := args["process"]
		req.ProcessID, req.RebalanceTimeoutMillis = &process, 20_000
		req.Topology = countingTopology(args["topology"] == "keyed")
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	}
	if args["full"] == "yes" {
		req.RebalanceTimeoutMillis = 20_000
	}
	req.ShutdownApplication = args["shutdown"] == "yes"
	if has, ok := args["owned"]; ok {
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = parseTasks(has), parseTasks(args["copies"]), []kmsg.TaskIDs{}
	}
	return req
}

func formatTasks(tasks streams.Tasks) string {
	var parts []string
	for _, id := range sortedKeys(tasks) {
		parts = append(parts, id+":"+strings.ReplaceAll(strings.Trim(fmt.Sprint(tasks[id]), "[]"), " ", "+"))
	}
	return "{" + strings.Join(parts, ",") + "}"
}

func formatRoles(r streams.Roles) string {
	text := formatTasks(r.Active)
	if len(r.Standby) > 0 {
		text += " copies " + formatTasks(r.Standby)
	}
	return text
}

func describeThread(a StreamsAnswer) string {
	if a.ErrorCode != 0 {
		return "streams: " + code(a.ErrorCode)
	}
	text := fmt.Sprintf("streams: id=%s epoch=%d", a.MemberID, a.MemberEpoch)
	if a.ActiveTasks != nil {
		text += " assigned " + formatRoles(streams.Roles{Active: tasksOf(a.ActiveTasks), Standby: tasksOf(a.StandbyTasks)})
	}
	for _, status := range a.Status {
		text += fmt.Sprintf(" (%d: %s)", status.StatusCode, status.StatusDetail)
	}
	for _, topic := range a.Missing {
		text += fmt.Sprintf(" create %s:%d", topic.Name, topic.Partitions)
	}
	return text
}

func describeThreads(r kmsg.StreamsGroupDescribeResponseGroup) string {
	if r.ErrorCode != 0 {
		return "streams group: " + code(r.ErrorCode)
	}
	text := fmt.Sprintf("streams group: %s epoch=%d assignment=%d subtopologies=%d", r.State, r.Epoch, r.AssignmentEpoch, len(r.Topology.Subtopologies))
	shown := func(a kmsg.StreamsAssignment) string {
		return formatRoles(streams.Roles{Active: tasksOf(a.ActiveTasks), Standby: tasksOf(a.StandbyTasks)})
	}
	for _, m := range r.Members {
		text += fmt.Sprintf("\n  %s process=%s epoch=%d assigned %s target %s", m.MemberID, m.ProcessID, m.MemberEpoch, shown(m.Assignment), shown(m.TargetAssignment))
	}
	return text
}

// describeStreamsRecord formats a streams group record by replaying it into a machine.
func describeStreamsRecord(r coord.Record, kind int16) (string, bool) {
	kinds := map[int16]string{
		keyStreamsGroup: "streams epoch", keyStreamsMember: "streams member", keyStreamsTarget: "streams target", keyStreamsTargetEpoch: "streams assignment",
		keyStreamsCurrent: "streams current", keyStreamsTopology: "topology",
	}
	name, known := kinds[kind]
	if !known {
		return "", false
	}
	n := 2
	if kind == keyStreamsGroup || kind == keyStreamsTargetEpoch || kind == keyStreamsTopology {
		n = 1
	}
	names, err := keyNames(r.Key, n)
	if err != nil {
		return err.Error(), true
	}
	text := name + " " + strings.Join(names, "/")
	if r.Value == nil {
		return text + " deleted", true
	}
	m := New(&newWorld().cfg)
	if err := m.Replay(r); err != nil {
		return err.Error(), true
	}
	s := m.streamsOf(names[0])
	switch kind {
	case keyStreamsGroup:
		return fmt.Sprintf("%s = %d validated=%d", text, s.epoch, s.validated), true
	case keyStreamsTargetEpoch:
		return fmt.Sprintf("%s = %d", text, s.assignmentEpoch), true
	case keyStreamsTopology:
		return fmt.Sprintf("%s reads %s", text, strings.Join(s.topology.Topics(), "+")), true
	case keyStreamsTarget:
		return fmt.Sprintf("%s = %s", text, formatRoles(s.target[names[1]])), true
	}
	each := s.members[names[1]]
	if kind == keyStreamsMember {
		return fmt.Sprintf("%s process=%s", text, each.process), true
	}
	return fmt.Sprintf("%s epoch=%d<-%d state=%d assigned %s revoking %s", text, each.epoch, each.previous, each.state, formatRoles(each.assigned), formatRoles(each.revoking)), true
}

func describeStreamsState(s *streamsGroup) string {
	if s == nil {
		return "nothing"
	}
	text := fmt.Sprintf("epoch %d hash %d validated %d standbys %d assignment %d at %d", s.epoch, s.hash, s.validated, s.standbys, s.assignmentEpoch, s.assignedMs)
	if s.topology != nil {
		text += " reads " + strings.Join(s.topology.Topics(), "+")
	}
	for _, m := range sortedMembers(s.members) {
		text += fmt.Sprintf("\n%s (%s) process=%s: %d<-%d %d %s revoking %s since %v target %s", m.id, or(m.instance), m.process, m.epoch, m.previous, m.state,
			formatRoles(m.assigned), formatRoles(m.revoking), m.assignedEpochs, formatRoles(s.target[m.id]))
	}
	return text
}

// thread is a client in a randomized streams group test.
type thread struct {
	id, process string
	instance    *string
	epoch       int32
	has         streams.Roles
	// full is set if the last response was lost, so that the next heartbeat must be a full request.
	full bool
}

type streamsModel struct {
	*world
	t       *rapid.T
	threads []*thread
	serial  int
}

func (d *streamsModel) restart(c *thread) {
	d.serial++
	c.id, c.epoch, c.has = fmt.Sprint("m", d.serial), 0, streams.NoRoles()
}

func (d *streamsModel) beat(c *thread, lost bool) {
	req := streamsRequest(params{"id": c.id, "process": c.process, "topology": "keyed", "epoch": fmt.Sprint(c.epoch)})
	req.InstanceID = c.instance
	if c.epoch != 0 {
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = taskIDs(c.has.Active), taskIDs(c.has.Standby), []kmsg.TaskIDs{}
	}
	if c.full {
		req.RebalanceTimeoutMillis = 20_000
	}
	c.full = true
	d.responseHook = func(_ string, response any) {
		r, ok := response.(StreamsAnswer)
		switch {
		case !ok || lost:
		case r.ErrorCode == kerr.NotEnoughReplicas.Code:
		case r.ErrorCode != 0:
			d.restart(c)
		default:
			c.epoch, c.full = r.MemberEpoch, false
			if r.ActiveTasks != nil {
				c.has = streams.Roles{Active: tasksOf(r.ActiveTasks), Standby: tasksOf(r.StandbyTasks), Warmup: streams.Tasks{}}
			}
			for _, topic := range r.Missing { // create them, as the broker does
				d.ensureTopic(topic.Name, topic.Partitions)
			}
		}
	}
	d.perform(d.machine.StreamsHeartbeat(caller{d.world, "c"}, Client{ID: "c"}, req, d.now))
	if lost && c.epoch == 0 {
		d.restart(c) // it loses its state and never uses this ID again
	}
}

// ensureTopic creates a topic or adds partitions to it.
func (d *streamsModel) ensureTopic(name string, n int32) {
	list := []string{fmt.Sprintf("%s:%d", name, n)}
	for topic := range d.image.AllTopics() {
		if topic.Name != name {
			list = append(list, fmt.Sprintf("%s:%d", topic.Name, len(topic.Partitions)))
		}
	}
	slices.Sort(list)
	d.topics(list)
}

// check verifies the group's invariants: no client runs a task that it does not own, no process has
// a task twice, and the log matches the machine's state.
func (d *streamsModel) check(t *rapid.T) {
	checkIndexes(t, d.machine)
	s := d.machine.streamsOf("g")
	for name, m := range map[string]*Machine{"the log": loaded(&d.cfg, d.log), "the log, compacted": loaded(&d.cfg, compacted(d.log, true)),
		"the log, compacted without tombstones": loaded(&d.cfg, compacted(d.log, false))} {
		if got, want := describeStreamsState(m.streamsOf("g")), describeStreamsState(s); got != want {
			t.Fatalf("state loaded from %s:\n%s\nwant:\n%s", name, got, want)
		}
	}
	if s == nil {
		return
	}
	active, held := map[streamsTask]string{}, map[string]string{}
	for _, m := range sortedMembers(s.members) {
		all := m.assigned.With(m.revoking)
		for id, list := range all.Active {
			for _, index := range list {
				if other := active[streamsTask{id, index}]; other != "" {
					t.Fatalf("%s:%d is active on %s and on %s", id, index, other, m.id)
				}
				active[streamsTask{id, index}] = m.id
			}
		}
		all.Each(func(tasks streams.Tasks) {
			for id, list := range tasks {
				for _, index := range list {
					at := fmt.Sprint(m.process, "/", id, ":", index)
					if other := held[at]; other != "" && other != m.id {
						t.Fatalf("%s is held by both %s and %s", at, other, m.id)
					}
					held[at] = m.id
				}
			}
		})
		if m.epoch > max(1, s.assignmentEpoch) || s.assignmentEpoch > s.epoch {
			t.Fatalf("%s: got member epoch %d, assignment epoch %d and group epoch %d, want ascending order", m.id, m.epoch, s.assignmentEpoch, s.epoch)
		}
		if d.machine.groups["g"].sessions[m.id].IsZero() {
			t.Fatalf("%s has no session", m.id)
		}
	}
	for _, c := range d.threads {
		if m := s.members[c.id]; m != nil && !within(c.has, m.assigned.With(m.revoking)) {
			t.Fatalf("%s runs %s, but is assigned only %s", c.id, formatRoles(c.has), formatRoles(m.assigned))
		}
	}
}

// TestStreamsInvariants runs random joins, leaves, timeouts, lost responses, partition additions
// and failovers. In the end, every task must be active exactly once, with its standby on another
// process.
func TestStreamsInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := &streamsModel{world: newWorld(), t: t}
		d.times.AssignmentInterval = time.Second
		d.standbys = rapid.IntRange(0, 1).Draw(t, "standbys")
		for i, process := range []string{"p", "p", "q", "r"} {
			c := &thread{process: process}
			if rapid.Bool().Draw(t, "static") {
				c.instance = new(fmt.Sprint("i", i))
			}
			d.restart(c)
			d.threads = append(d.threads, c)
		}
		d.ensureTopic("t", 3)
		who := func() *thread { return d.threads[rapid.IntRange(0, len(d.threads)-1).Draw(t, "who")] }
		beat := func(*rapid.T) { d.beat(who(), rapid.IntRange(0, 9).Draw(t, "lost") == 0) }
		t.Repeat(map[string]func(*rapid.T){
			"": d.check, "beat": beat, "beat too": beat, "beat three": beat,
			"leave": func(*rapid.T) {
				c := who()
				d.responseHook = func(string, any) {}
				req := streamsRequest(params{"id": c.id, "epoch": "-1"})
				if req.InstanceID = c.instance; c.instance != nil {
					req.MemberEpoch = epochLeaveStatic
				}
				d.perform(d.machine.StreamsHeartbeat(caller{d.world, "c"}, Client{ID: "c"}, req, d.now))
				if c.process != "r" { // standbys need a second process
					c.process = rapid.SampledFrom([]string{"p", "q"}).Draw(t, "process")
				}
				d.restart(c)
			},
			"die":       func(*rapid.T) { d.restart(who()) },
			"standbys":  func(*rapid.T) { d.standbys = 1 - d.standbys },
			"wait":      func(*rapid.T) { d.advance(2 * time.Second) },
			"wait long": func(*rapid.T) { d.advance(25 * time.Second) },
			"fail over": func(*rapid.T) { d.reload(compacted(d.log, rapid.Bool().Draw(t, "tombstones"))) },
			"refuse": func(*rapid.T) {
				d.appendErr = rapid.SampledFrom([]*kerr.Error{nil, nil, kerr.NotEnoughReplicas}).Draw(t, "refusal")
			},
		})
		d.appendErr = nil
		for range 30 {
			for _, c := range d.threads {
				d.beat(c, false)
			}
			d.advance(3 * time.Second)
			d.check(t)
		}
		if s := d.machine.streamsOf("g"); s.state() != Stable {
			t.Fatalf("the group is %s, want Stable\n%s", s.state(), describeStreamsState(s))
		}
		runs, copies := map[streamsTask]int{}, 0
		for _, c := range d.threads {
			for id, list := range c.has.Active {
				for _, index := range list {
					runs[streamsTask{id, index}]++
				}
			}
			copies += c.has.Standby.Count()
		}
		if len(runs) != 6 || copies != 3*d.standbys {
			t.Fatalf("got active tasks %v and %d standbys, want 6 tasks and %d standbys\n%s", runs, copies, 3*d.standbys, describeStreamsState(d.machine.streamsOf("g")))
		}
	})
}
