package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/coord"
	"odradek/broker/group/assign"
)

// run executes transcript lines.
func (w *world) run(t testing.TB, lines ...string) {
	t.Helper()
	for _, line := range lines {
		w.runLine(t, strings.Fields(line))
	}
}

// withAllGroupTypes returns a world with a stable group of each type, named after the type, and a
// second classic group whose join phase is in progress.
func withAllGroupTypes(t *testing.T) *world {
	w := newWorld()
	w.run(t, "world topics list=t:4,counts:4",
		"a join group=classic", "a sync group=classic id=a-1 generation=1 assign=a-1:x", "a commit group=classic id=a-1 generation=1 offset=5",
		"a join group=joining", "b join group=joining",
		"a consumer group=consumer id=a topics=t", "a share group=share id=a topics=t", "a streams group=streams id=a process=p")
	return w
}

func TestCorruptStateIsFound(t *testing.T) {
	topic := topicNamed("t")
	for _, test := range []struct {
		invariant, group string
		corrupt          func(w *world, g *group)
		then             string // a request that follows
	}{
		{"classic-transition", "classic", func(w *world, g *group) { g.transitionTo(Stable, w.now) }, "a leave group=classic id=x"},
		{"classic-state", "joining", func(_ *world, g *group) { g.joinDeadline = time.Time{} }, "a leave group=joining id=x"},
		{"parked-requests", "joining", func(_ *world, g *group) { g.members[1].joining = nil }, "a leave group=joining id=x"},
		{"classic-responses", "classic", func(w *world, g *group) {
			w.machine.checkChange(g, coord.Effects{Prompt: []coord.Reply{{Response: g.syncResponse(g.members[0])}}})
		}, ""},
		{"classic-assignment", "classic", func(w *world, g *group) { w.machine.checkAssigned(g, nil) }, ""},
		{"member-current", "classic", func(w *world, g *group) { w.machine.checkSyncAccepted(g, newSyncRequest(params{"id": "a-1"})) }, ""},
		{"members", "classic", func(_ *world, g *group) { g.static["i"] = "a-1" }, ""},
		{"members", "consumer", func(_ *world, g *group) { g.consumer.members["a"].revoking.Add(topic, 0) }, ""},
		{"members", "share", func(_ *world, g *group) { g.share.members["a"].epoch++ }, ""},
		{"members", "streams", func(_ *world, g *group) { g.streams.assignmentEpoch++ }, ""},
		{"indexes", "classic", func(_ *world, g *group) { g.supporters["range"]++ }, ""},
		{"indexes", "consumer", func(_ *world, g *group) { clear(g.consumer.owners) }, ""},
		{"indexes", "share", func(_ *world, g *group) { g.share.topics["u"]++ }, ""},
		{"indexes", "streams", func(_ *world, g *group) { clear(g.streams.holdings.active) }, ""},
		{"sessions", "consumer", func(_ *world, g *group) { g.dropSession("a") }, ""},
		{"timer-set", "share", func(w *world, _ *group) { w.machine.timers = coord.Timers{} }, ""},
		{"timeouts", "share", func(w *world, g *group) {
			w.machine.checkTimeouts(g, w.machine.expectTimeouts(g, w.now.Add(time.Hour)))
		}, ""},
		{"tick-progress", "share", func(w *world, g *group) {
			g.pendingIDs["x"] = w.now
			w.machine.Tick(w.now.Add(time.Hour))
		}, ""},
		{"size-limit", "joining", func(w *world, g *group) { w.machine.checkAdmission(g, 2, 3, 2) }, ""},
		{"change-log", "share", func(w *world, _ *group) { w.machine.changes.names++ }, ""},
		{"single-owner", "consumer", func(w *world, g *group) {
			(&beat{baseBeat: baseBeat{m: w.machine, g: g, records: w.log}, c: g.consumer, id: "b", member: g.consumer.members["a"], req: w.consumerRequest(params{})}).check()
		}, ""},
		{"records-replayed", "share", func(w *world, _ *group) {
			e := w.machine.ShareHeartbeat(caller{w, "b"}, Client{}, shareRequest(params{"group": "share", "id": "b", "topics": "t"}), w.now)
			_ = e.Postcondition() // without the records
		}, ""},
		{"assignment", "consumer", func(w *world, g *group) {
			g.consumer.target["a"] = assign.Partitions{topic: {0, 1, 2}}
			w.machine.require("group/assignment", g, g.consumer.checkAssignment(AssignorUniform, w.image))
		}, ""},
		{"assignment", "consumer", func(w *world, g *group) {
			before, after := map[string]assign.Partitions{"a": {topic: {0}}}, map[string]assign.Partitions{"a": {topic: {1}}, "b": {topic: {0}}}
			w.machine.require("group/assignment", g, checkSticky(before, after))
		}, ""},
		{"rejection", "share", func(w *world, _ *group) {
			e := rejectShare(caller{w, "a"}, &requestError{code: kerr.UnknownMemberID})
			w.machine.checkShareResult(&kmsg.ShareGroupHeartbeatRequest{GroupID: "share", MemberID: "a", MemberEpoch: epochLeave}, &e)
		}, ""},
		{"member-left", "share", func(w *world, _ *group) {
			e := w.machine.ShareHeartbeat(caller{w, "a"}, Client{}, &kmsg.ShareGroupHeartbeatRequest{GroupID: "share", MemberID: "a", MemberEpoch: epochLeave}, w.now)
			_ = e.Postcondition() // without the records
		}, ""},
		{"member-left", "classic", func(w *world, _ *group) {
			_ = w.machine.expectRemoved(&kmsg.LeaveGroupRequest{Group: "classic", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "a-1"}}})()
		}, ""},
		{"deletion", "classic", func(w *world, _ *group) { _ = w.machine.KeepOffsets([]string{"t"}, w.now).Postcondition() }, ""},
		{"topics-current", "consumer", func(w *world, g *group) {
			g.consumer.hash, g.consumer.seen = g.consumer.hash+1, w.machine.changes.version
			w.machine.noteChanges([]string{"t"}, false)
		}, "a consumer group=consumer id=a epoch=2"},
		{"offset-indexes", "classic", func(w *world, _ *group) { clear(w.machine.committers) }, ""},
		{"pending-offsets", "classic", func(w *world, _ *group) { w.machine.pending.groups["classic"]++ }, ""},
		{"commit-authorized", "consumer", func(w *world, _ *group) {
			w.machine.expectCommitted(newCommitRequest(params{"group": "consumer", "id": "a", "generation": "1"}), w.now)
		}, ""},
		{"offset-stored", "classic", func(w *world, _ *group) {
			e := w.machine.Commit(caller{w, "a"}, newCommitRequest(params{"group": "classic", "id": "a-1", "generation": "1"}), w.now)
			_ = e.Postcondition() // without the records
		}, ""},
		{"offset-fetched", "classic", func(w *world, g *group) {
			w.machine.checkFetched(kmsg.OffsetFetchResponseGroup{Group: "consumer", Topics: g.allOffsets()}, false)
		}, ""},
		{"offset-expiry", "classic", func(w *world, g *group) {
			w.machine.checkExpired(g, coord.Effects{Records: []coord.Record{offsetTombstone(g.id, "t", 0)}}, w.now)
		}, ""},
		{"state-matches-log", "classic", func(_ *world, g *group) { g.members[0].assignment = nil }, ""},
		{"state-matches-log", "classic", func(_ *world, g *group) { g.offsets["t"][1] = g.offsets["t"][0] }, ""},
		{"state-matches-log", "streams", func(_ *world, g *group) { g.streams.members["a"].client.ID = "b" }, ""},
	} {
		t.Run(test.invariant+"/"+test.group, func(t *testing.T) {
			w := withAllGroupTypes(t)
			strict.Expect(t, "group/"+test.invariant)
			test.corrupt(w, w.machine.groups[test.group])
			if test.then != "" {
				w.run(t, test.then)
			}
			w.perform()
			written := len(w.log)
			if w.run(t, "a commit group=other"); len(w.log) != written {
				t.Error("the machine wrote a record after the violation")
			}
		})
	}
}

// A log that has lost records, for example to a damaged disk, is not a bug in the coordinator.
func TestLostRecordsViolateNoInvariant(t *testing.T) {
	w := withAllGroupTypes(t)
	w.run(t, "b consumer group=consumer id=b topics=t", "a consumer group=consumer id=a epoch=2 owned=t:0+1", "b consumer group=consumer id=b epoch=3",
		"b share group=share id=b topics=t", "b streams group=streams id=b process=q")
	for first := range w.log {
		for _, n := range []int{1, 3, len(w.log)} {
			damaged := newWorld()
			damaged.image = w.image
			damaged.log = append(w.log[:first:first], w.log[min(first+n, len(w.log)):]...)
			damaged.machine, damaged.shadow = loaded(&damaged.cfg, damaged.log), loaded(&damaged.cfg, damaged.log)
			damaged.perform(damaged.machine.Loaded(w.now)...)
			damaged.run(t, "c consumer group=consumer id=c topics=t", "a consumer group=consumer id=a topics=t", "c share group=share id=c topics=t",
				"c streams group=streams id=c process=r", "c join group=classic", "world wait seconds=60")
			if err := damaged.machine.CheckState(true, damaged.now); err != nil {
				t.Fatalf("without %d records from %d on: %v", n, first, err)
			}
		}
	}
}

// Each of these histories once made Tick loop forever, because a group stayed due.
func TestTimersMakeProgress(t *testing.T) {
	for name, lines := range map[string][]string{
		"pending member ID in a streams group": {"a join v=4", "b streams id=b process=p"},
		"absent static member without a rebalance timeout": {
			"b join", "a join v=5 instance=i rebalance=0", "b join id=b-1", "b sync id=b-1 generation=2", "a sync id=i-2 generation=2", "b leave id=b-1",
		},
		"static member that was replaced during an upgrade": {
			"a join v=5 instance=i topics=t", "a sync id=i-1 generation=1", "a consumer id=a instance=i topics=t", "a consumer id=a epoch=-1", "b join session=60",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.run(t, lines...)
			w.advance(5 * time.Minute)
			if g := w.machine.groups["g"]; g != nil && !g.empty() {
				t.Errorf("the group has the members %v, want all to have expired", g.memberIDs())
			}
		})
	}
}

func TestShorterSessionTimeoutTakesEffect(t *testing.T) {
	w := newWorld()
	w.run(t, "a consumer id=a topics=t", "world times session=10", "a consumer id=a epoch=2", "world wait seconds=11")
	if g := w.machine.groups["g"]; !g.empty() {
		t.Errorf("the group has the members %v, want none after the new session timeout", g.memberIDs())
	}
}

func TestGroupsFillExactlyToTheirSizeLimit(t *testing.T) {
	for _, join := range []string{"c join client=%d", "c consumer id=%d topics=t", "c share id=%d topics=t", "c streams id=%d process=p"} {
		w := newWorld()
		w.cfg.InitialRebalanceDelay = time.Second
		w.cfg.SizeMax, w.cfg.Consumer.SizeMax, w.cfg.Share.SizeMax, w.cfg.Streams.SizeMax = 2, 2, 2, 2
		for i := range 3 {
			w.run(t, fmt.Sprintf(join, i))
		}
		if got := w.machine.groups["g"].memberIDs(); len(got) != 2 {
			t.Errorf("%q: the group has the members %v, want 2", join, got)
		}
	}
}

// randomRequest generates a transcript line for group g in any protocol. Its member and epoch are
// usually those of a current member.
func randomRequest(t *rapid.T, w *world) string {
	one := func(options ...string) string { return rapid.SampledFrom(options).Draw(t, "option") }
	id, epoch := one("x", "y", "z"), int32(0)
	if g := w.machine.groups["g"]; g != nil && rapid.IntRange(0, 3).Draw(t, "known") > 0 {
		if ids := append(g.memberIDs(), sortedKeys(g.pendingIDs)...); len(ids) > 0 {
			id, epoch = one(ids...), g.generation
		}
		switch {
		case g.consumer != nil && g.consumer.members[id] != nil:
			epoch = g.consumer.members[id].epoch
		case g.share != nil && g.share.members[id] != nil:
			epoch = g.share.members[id].epoch
		case g.streams != nil && g.streams.members[id] != nil:
			epoch = g.streams.members[id].epoch
		}
		epoch = rapid.SampledFrom([]int32{epoch, epoch, epoch, epoch, epoch - 1, 0, -1, -2}).Draw(t, "epoch")
	}
	instance, topics := one("", "", "instance=i", "instance=j"), one("topics=t", "topics=t,u", "topics=u")
	owned := one("", "owned=none", "owned=none", "owned=t:0+1")
	member := fmt.Sprintf("id=%s epoch=%d generation=%d", id, epoch, epoch)
	return "c " + one(
		fmt.Sprint("join v=", one("3", "5", "9"), " ", one("", "id="+id), " ", instance, " ", topics, " ", one("", "rebalance=0", "session=2"), " ", one("", "protocols=a:,range:")),
		fmt.Sprint("sync ", member, " partitions=", id, ":t:0+1"), "heartbeat "+member, "leave "+member,
		fmt.Sprint("consumer ", member, " ", instance, " ", topics, " ", owned, " ", one("", "regex=[tu]", "regex=", "assignor=range", "rebalance=0")),
		fmt.Sprint("consumer ", member, " ", owned),
		fmt.Sprint("streams ", member, " process=", one("p", "q"), " ", instance, " ", one("", "owned=none", "owned=0:0")),
		fmt.Sprint(one("share", "heartbeat", "heartbeat", "heartbeat"), " ", member, " ", topics),
		fmt.Sprint("commit v=9 ", member, " offset=", one("1", "2")),
		one("delete", "offsets", "delete-offsets topic=t", "commit"),
	)
}

// TestArbitraryRequestsKeepInvariants mixes all protocols in one group, with requests that no
// correct client would send. None may violate an assertion, and the log must match the state.
func TestArbitraryRequestsKeepInvariants(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := newWorld()
		w.cfg.SizeMax, w.cfg.InitialRebalanceDelay = rapid.IntRange(2, 4).Draw(rt, "size"), rapid.SampledFrom([]time.Duration{0, time.Second}).Draw(rt, "delay")
		w.cfg.Consumer.SizeMax, w.cfg.Share.SizeMax, w.cfg.Streams.SizeMax = w.cfg.SizeMax, w.cfg.SizeMax, w.cfg.SizeMax
		w.cfg.OffsetsRetention, w.cfg.ExpiryInterval, w.initialDelay, w.standbys = 40*time.Second, 7*time.Second, w.cfg.InitialRebalanceDelay, 1
		w.run(t, "world topics list=t:3,u:2,counts:3")
		request := func(rt *rapid.T) {
			for range 3 {
				line := randomRequest(rt, w)
				rt.Log(line)
				w.run(t, line)
			}
		}
		control := rapid.SampledFrom([]string{
			"wait seconds=1", "wait seconds=11", "wait seconds=50", "failover", "reject", "accept", "accept", "times session=10 assignment=2", "times",
			"topics list=t:3,counts:3", "topics list=t:3,u:4,counts:3",
		})
		rt.Repeat(map[string]func(*rapid.T){
			"request": request, "more requests": request,
			"control": func(rt *rapid.T) { w.run(t, "world "+control.Draw(rt, "control")) },
		})
	})
}

// offsetModel is a reference model of a group's offsets. Each commit has a higher offset than all
// earlier ones, so the latest commit is the one with the highest offset.
type offsetModel struct {
	committed map[int32]int64
	pending   map[int64]map[int32]int64 // by producer
}

// fetch formats the offsets like txnWorld.offsets.
func (m *offsetModel) fetch(stable bool) string {
	var all []string
	for index := range int32(2) {
		text := "-1"
		if at, ok := m.committed[index]; ok {
			text = fmt.Sprint(at)
		}
		for _, offsets := range m.pending {
			if _, open := offsets[index]; open && stable {
				text = "?"
			}
		}
		all = append(all, text)
	}
	return strings.Join(all, " ")
}

func TestOffsetsMatchModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w, next := newTxnWorld(t), int64(0)
		model := &offsetModel{map[int32]int64{}, map[int64]map[int32]int64{7: {}, 8: {}}}
		indexes, producers := rapid.Int32Range(0, 1), rapid.Int64Range(7, 8)
		rt.Repeat(map[string]func(*rapid.T){
			"commit": func(rt *rapid.T) {
				index := indexes.Draw(rt, "partition")
				next++
				w.perform(w.machine.Commit(caller{w.world, "a"}, newCommitRequest(params{"partition": fmt.Sprint(index), "offset": fmt.Sprint(next)}), w.now))
				model.committed[index] = next
			},
			"commit in a transaction": func(rt *rapid.T) {
				index, producer := indexes.Draw(rt, "partition"), producers.Draw(rt, "producer")
				next++
				if code := w.commitInTransaction(producer, nil, next, index); code != 0 {
					rt.Fatal(kerr.ErrorForCode(code))
				}
				model.pending[producer][index] = next
			},
			"end a transaction": func(rt *rapid.T) {
				producer, committed := producers.Draw(rt, "producer"), rapid.Bool().Draw(rt, "committed")
				w.end(producer, committed)
				for index, at := range model.pending[producer] {
					if committed {
						model.committed[index] = max(model.committed[index], at)
					}
				}
				clear(model.pending[producer])
			},
			"delete the group": func(*rapid.T) {
				w.perform(w.machine.Delete(caller{w.world, "a"}, "g"))
				clear(model.committed)
				for _, offsets := range model.pending {
					clear(offsets)
				}
			},
			"fail over": func(*rapid.T) { w.reload() },
			"": func(rt *rapid.T) {
				for _, stable := range []bool{false, true} {
					if got, want := w.offsets(stable), model.fetch(stable)+" "; got != want {
						rt.Fatalf("fetched %s (stable: %t), want %s", got, stable, want)
					}
				}
			},
		})
	})
}
