package vectors

import "github.com/twmb/franz-go/pkg/kmsg"

// staticThreads covers the static members of a streams group.
func staticThreads(p *player) {
	p.awaitGroupCoordinator()
	t := streamsGroup{p, "streams-static"}
	t.disableAssignmentDelay()
	for _, suffix := range []string{"-in", "-keyed", "-counts"} {
		p.createTopic(t.group+suffix, 2)
	}
	beat := func(name, member, instance string, epoch int32, change ...func(*streamsHeartbeatRequest)) {
		identify := func(r *streamsHeartbeatRequest) {
			if r.InstanceID = &instance; epoch == 0 {
				t.initialHeartbeat()(r)
				r.ProcessID = text("on " + instance)
			}
		}
		t.beat("static: "+name, member, epoch, append([]func(*streamsHeartbeatRequest){identify}, change...)...)
	}
	beat("leaves an unknown group", "a", "i", -2)
	beat("joins", "a", "i", 0)
	beat("instance in use", "x", "i", 0)
	for _, epoch := range []int32{2, -1, -2} {
		beat("instance of another member", "x", "i", epoch)
		beat("unknown instance", "a", "k", epoch)
	}
	beat("epoch too high", "a", "i", 9)
	t.beat("static: omits its instance", "a", 2)
	beat("leaves", "a", "i", -2)
	beat("leaves again", "a", "i", -2)
	beat("heartbeat while absent", "a", "i", 2)
	t.describe("static: an absent member", t.group)
	commit(p, "commit while absent", 9, t.group, "a", 2, t.group+"-in", 0)
	p.do("delete", 3, &kmsg.DeleteGroupsRequest{Groups: []string{t.group}})
	beat("returns with another topology", "b", "i", 0, func(r *streamsHeartbeatRequest) { r.Topology.Subtopologies = r.Topology.Subtopologies[:1] })
	beat("returns without a rebalance", "b", "i", 0, func(r *streamsHeartbeatRequest) { r.RebalanceTimeoutMillis = 40000 })
	beat("was replaced", "a", "i", 2)
	commit(p, "commit of the replaced member", 9, t.group, "a", 2, t.group+"-in", 0)
	commit(p, "commit of its successor", 9, t.group, "b", 2, t.group+"-in", 0)
	t.describe("static: the successor", t.group)

	beat("another instance", "c", "j", 0)
	beat("must revoke tasks", "b", "i", 2)
	beat("leaves while it revokes", "b", "i", -2)
	beat("gets the released tasks", "c", "j", 3)
	beat("returns with the same member ID", "b", "i", 0)
	beat("leaves", "b", "i", -2)
	beat("returns in another process", "d", "i", 0, func(r *streamsHeartbeatRequest) { r.ProcessID = text("new") })
	beat("changes its rack", "c", "j", 3, func(r *streamsHeartbeatRequest) { r.RackID = text("r") })
	beat("leaves permanently", "c", "j", -1)
	beat("gets all tasks", "d", "i", 4)
	beat("requests a shutdown", "d", "i", -2, func(r *streamsHeartbeatRequest) { r.ShutdownApplication = true })
	beat("returns after the shutdown", "e", "i", 0)
	beat("leaves", "e", "i", -2)
	membership{p, t.group}.leave("an administrator removes it", 5, leavingMember("", text("i")))
	beat("leaves permanently", "e", "i", -1)
	t.describe("static: an empty group", t.group)
}
