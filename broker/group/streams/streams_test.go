package streams

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
)

// TestConfigure checks the status, the missing topics and the task counts for various existing
// topics.
func TestConfigure(t *testing.T) {
	counted := Topology{Subtopologies: []Subtopology{
		{ID: "0", Sources: []string{"lines"}, Sinks: []string{"by-word"}},
		{ID: "1", Repartitioned: []InternalTopic{{Name: "by-word"}}, Changelogs: []InternalTopic{{Name: "counts"}}},
	}}
	joined := func(left, right int32) *Topology {
		return &Topology{Subtopologies: []Subtopology{
			{ID: "0", Sources: []string{"lines"}, Sinks: []string{"left"}}, {ID: "1", Sources: []string{"words"}, Sinks: []string{"right"}},
			{ID: "2", Repartitioned: []InternalTopic{{Name: "left", Partitions: left}, {Name: "right", Partitions: right}}, Alike: []Alike{{Repartitioned: []int16{0, 1}}}},
		}}
	}
	joinedWithSource := func(partitions int32) *Topology {
		return &Topology{Subtopologies: []Subtopology{
			{ID: "0", Sources: []string{"lines"}, Sinks: []string{"own"}},
			{ID: "1", Sources: []string{"words"}, Repartitioned: []InternalTopic{{Name: "own", Partitions: partitions}}, Alike: []Alike{{Sources: []int16{0}, Repartitioned: []int16{0}}}},
		}}
	}
	withSource := []Alike{{Sources: []int16{0}, Repartitioned: []int16{0}}}
	foreignKey := Topology{Subtopologies: []Subtopology{
		{ID: "0", Sources: []string{"lines"}, Repartitioned: []InternalTopic{{Name: "response"}}, Sinks: []string{"subscription", "joined"}, Alike: withSource},
		{ID: "1", Sources: []string{"words"}, Repartitioned: []InternalTopic{{Name: "subscription"}}, Sinks: []string{"response"}, Alike: withSource},
		{ID: "2", Repartitioned: []InternalTopic{{Name: "joined"}}},
	}}
	feedback := Topology{Subtopologies: []Subtopology{
		{ID: "0", Repartitioned: []InternalTopic{{Name: "own"}}, Sinks: []string{"own"}},
		{ID: "1", Sources: []string{"lines"}, Sinks: []string{"own"}},
	}}
	merged := Topology{Subtopologies: []Subtopology{
		{ID: "0", Sources: []string{"lines"}, Repartitioned: []InternalTopic{{Name: "first"}}, Sinks: []string{"second"}},
		{ID: "1", Sources: []string{"words"}, Sinks: []string{"first"}},
		{ID: "2", Repartitioned: []InternalTopic{{Name: "second"}}},
	}}
	for _, test := range []struct {
		name   string
		t      *Topology
		topics string
		want   string
	}{
		{"no topics exist", &counted, "", "1: Source topics lines are missing."},
		{"only the source topic exists", &counted, "lines=3", "3: Internal topics are missing: by-word, counts; make by-word=3 counts=3; tasks map[0:3 1:3]"},
		{"one internal topic is missing", &counted, "lines=3 by-word=3", "3: Internal topics are missing: counts; make counts=3; tasks map[0:3 1:3]"},
		{"all topics exist", &counted, "lines=3 by-word=3 counts=3", "ready; tasks map[0:3 1:3]"},
		{"wrong partition count", &counted, "lines=3 by-word=2 counts=3", "2: Existing topic by-word has different number of partitions: 2 instead of 3"},
		{"join without explicit counts", joined(0, 0), "lines=3 words=5", "3: Internal topics are missing: left, right; make left=5 right=5; tasks map[0:3 1:5 2:5]"},
		{"join with one explicit count", joined(4, 0), "lines=3 words=5", "3: Internal topics are missing: left, right; make left=4 right=4; tasks map[0:3 1:5 2:4]"},
		{"join with conflicting counts", joined(4, 2), "lines=3 words=5", "2: Following topics do not have the same number of partitions: [{left=4, right=2}]"},
		{"join with a source topic", joinedWithSource(0), "lines=3 words=5", "3: Internal topics are missing: own; make own=5; tasks map[0:3 1:5]"},
		{"join with a source topic and an explicit count", joinedWithSource(4), "lines=3 words=5", "2: Number of partitions [4] of repartition topic [own] doesn't match number of partitions [5] of the source topic."},
		{"foreign-key join", &foreignKey, "lines=3 words=5 response=3 subscription=5 joined=3", "ready; tasks map[0:3 1:5 2:3]"},
		{"cycle with a second writer", &feedback, "lines=3 own=3", "ready; tasks map[0:3 1:3]"},
		{"input from a later subtopology", &merged, "lines=3 words=5 first=5 second=5", "ready; tasks map[0:5 1:5 2:5]"},
		{"cycle without a source", &Topology{Subtopologies: []Subtopology{{ID: "0", Repartitioned: []InternalTopic{{Name: "own"}}, Sinks: []string{"own"}}}}, "",
			"2: Failed to compute number of partitions for all repartition topics, make sure all user input topics are created and all Pattern subscriptions match at least one topic in the cluster"},
	} {
		sizes := map[string]int32{}
		for _, topic := range strings.Fields(test.topics) {
			name, n, _ := strings.Cut(topic, "=")
			var size int32
			fmt.Sscan(n, &size)
			sizes[name] = size
		}
		c := Configure(test.t, func(topic string) int32 { return sizes[topic] })
		got := "ready"
		if !c.Ready {
			got = fmt.Sprintf("%d: %s", c.Status, c.Detail)
		}
		if len(c.Missing) > 0 {
			got += "; make"
			for _, topic := range c.Missing {
				got += fmt.Sprintf(" %s=%d", topic.Name, topic.Partitions)
			}
		}
		if c.Tasks != nil {
			got += fmt.Sprintf("; tasks %v", c.Tasks)
		}
		if got != test.want {
			t.Errorf("%s: got\n%s\nwant\n%s", test.name, got, test.want)
		}
	}
}

// TestAssign adds and removes members at random. Every task must be active once, standbys must be
// on other processes, the load must be balanced, and an unchanged group must keep its assignment.
func TestAssign(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &Configuration{Ready: true, Tasks: map[string]int32{}, Stateful: map[string]bool{}}
		for _, id := range []string{"0", "1", "2"} {
			c.Tasks[id] = rapid.Int32Range(0, 6).Draw(t, "tasks")
			c.Stateful[id] = rapid.Bool().Draw(t, "stateful")
		}
		standbys := rapid.IntRange(0, 2).Draw(t, "standbys")
		var members []Member
		for range rapid.IntRange(1, 6).Draw(t, "changes") {
			if len(members) > 1 && rapid.Bool().Draw(t, "remove a member") {
				members = slices.Delete(members, 0, 1)
			} else {
				members = append(members, Member{ID: fmt.Sprint("m", rapid.IntRange(0, 1<<20).Draw(t, "id"), "-", len(members)), Process: fmt.Sprint("p", rapid.IntRange(0, 3).Draw(t, "process")), Had: NoRoles()})
			}
			assigned := Assign(members, c, standbys)
			checkAssigned(t, members, c, standbys, assigned)
			for i := range members {
				members[i].Had = assigned[i]
			}
			for i, again := range Assign(members, c, standbys) {
				if !again.Active.Equal(assigned[i].Active) {
					t.Fatalf("the active tasks of %s changed from %v to %v in an unchanged group", members[i].ID, assigned[i].Active, again.Active)
				}
			}
		}
	})
}

func checkAssigned(t *rapid.T, members []Member, c *Configuration, standbys int, assigned []Roles) {
	processes := map[string]bool{}
	least, most := 1<<20, 0
	for i, m := range members {
		processes[m.Process] = true
		least, most = min(least, assigned[i].Active.Count()), max(most, assigned[i].Active.Count())
	}
	if most-least > 1 {
		t.Fatalf("members have %d to %d active tasks, want a difference of at most 1", least, most)
	}
	for id, n := range c.Tasks {
		for index := range n {
			active, on := 0, map[string]int{}
			for i, m := range members {
				if assigned[i].Active.Has(id, index) {
					active++
				}
				if assigned[i].Has(id, index) {
					on[m.Process]++
				}
			}
			copies := 1
			if c.Stateful[id] {
				copies = min(1+standbys, len(processes))
			}
			if active != 1 || len(on) != copies {
				t.Fatalf("%s/%d is active %d times and on processes %v, want active once and %d copies", id, index, active, on, copies)
			}
			for process, n := range on {
				if n > 1 {
					t.Fatalf("%s/%d has %d copies on %s, want 1", id, index, n, process)
				}
			}
		}
	}
}

func TestTopologyWithTooManyTasksIsNotReady(t *testing.T) {
	topology := &Topology{Subtopologies: []Subtopology{{ID: "0", Sources: []string{"t"}}, {ID: "1", Sources: []string{"other"}}}}
	for partitions, want := range map[int32]bool{tasksMax / 2: true, tasksMax/2 + 1: false} {
		if got := Configure(topology, func(string) int32 { return partitions }); got.Ready != want {
			t.Errorf("two subtopologies with %d partitions: ready = %t (%s), want %t", partitions, got.Ready, got.Detail, want)
		}
	}
}

func TestLongCycleNeedsLinearlyManyLookups(t *testing.T) {
	const n = 2000
	topology := &Topology{}
	for i := range n {
		topology.Subtopologies = append(topology.Subtopologies, Subtopology{
			ID: fmt.Sprint(i), Sources: []string{"t"}, Repartitioned: []InternalTopic{{Name: fmt.Sprint((i + 1) % n)}}, Sinks: []string{fmt.Sprint(i)},
		})
	}
	lookups := 0
	if got := Configure(topology, func(string) int32 { lookups++; return 2 }); !got.Ready || lookups > 10*n {
		t.Errorf("ready = %t (%s) after %d lookups, want true after at most %d", got.Ready, got.Detail, lookups, 10*n)
	}
}

func TestRepeatedInputsAreLimited(t *testing.T) {
	for name, repeated := range map[string][]Subtopology{
		"sources":       {{ID: "0", Sources: slices.Repeat([]string{"a"}, 251)}},
		"subtopologies": slices.Repeat([]Subtopology{{ID: "0", Sources: []string{"a"}}}, 251),
	} {
		if c := Configure(&Topology{Subtopologies: repeated}, func(string) int32 { return 1000 }); c.Ready {
			t.Errorf("251 equal %s with 1,000 partitions are ready, want a status", name)
		}
	}
}

func TestTasksAreLimitedByThePartitions(t *testing.T) {
	for topics, want := range map[[3]string]bool{{"a", "b", "c"}: true, {"a", "a", "a"}: false} {
		var topology Topology
		for i, topic := range topics {
			topology.Subtopologies = append(topology.Subtopologies, Subtopology{ID: string(rune('0' + i)), Sources: []string{topic}})
		}
		if c := Configure(&topology, func(string) int32 { return 1000 }); c.Ready != want {
			t.Errorf("subtopologies that read %v: ready is %t, want %t", topics, c.Ready, want)
		}
	}
}

// A member that gets all tasks of an expensive subtopology limits the whole application.
func TestNewTasksOfEachSubtopologyAreSpreadEvenly(t *testing.T) {
	c := &Configuration{Ready: true, Tasks: map[string]int32{"a": 12, "b": 12, "c": 12, "d": 12}}
	var members []Member
	for _, id := range []string{"1", "2", "3", "4"} {
		members = append(members, Member{ID: id, Process: id})
		for i, roles := range Assign(members, c, 0) {
			for subtopology, count := range c.Tasks {
				if got, want := len(roles.Active[subtopology]), int(count)/len(members); got != want {
					t.Errorf("member %d of %d has %d tasks of subtopology %s, want %d", i+1, len(members), got, subtopology, want)
				}
			}
		}
	}
}

// One pass per configured standby would never finish.
func TestStandbysAreLimitedByTheMembers(t *testing.T) {
	c := &Configuration{Ready: true, Tasks: map[string]int32{"a": 2}, Stateful: map[string]bool{"a": true}}
	for _, roles := range Assign([]Member{{ID: "1", Process: "1"}, {ID: "2", Process: "2"}}, c, math.MaxInt) {
		if len(roles.Active["a"]) != 1 || len(roles.Standby["a"]) != 1 {
			t.Errorf("a member has %+v, want one active task and one standby", roles)
		}
	}
}
