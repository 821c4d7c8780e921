package decide

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// electors simulates a cluster whose Raft configuration follows the voter list immediately, unless
// slow is set.
type electors struct {
	*world
	votes      map[int32]bool
	down       map[int32]bool
	slow       bool
	designated map[int32]bool
	// pending holds the nodes in down whose first heartbeat a new leader is still waiting for.
	pending map[int32]bool
}

// newElectors returns five controllers, of which the given ones are voters, and the broker 6.
func newElectors(t *testing.T, voters ...int32) *electors {
	e := &electors{world: newWorld(), votes: map[int32]bool{}, down: map[int32]bool{}}
	delete(e.image.Features, metadata.KRaftVersion)
	e.settings.Members = e.members
	for id := int32(1); id <= 6; id++ {
		req := e.registration(id, clean)
		if id < 6 {
			req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{Name: metadata.Controls})
		}
		e.decide(t, func(p *Plan) { p.RegisterBroker(req) })
		e.decide(t, func(p *Plan) { p.Heartbeat(e.heartbeat(id)) })
	}
	for _, id := range voters {
		e.votes[id] = true
	}
	return e
}

func (e *electors) members() (members []Member) {
	for id, broker := range e.image.Brokers {
		members = append(members, Member{Directory: broker.DirectoryID, Votes: e.votes[id], Designated: e.designated[id], Reachable: !e.down[id], CaughtUp: true, Pending: e.pending[id]})
	}
	return members
}

func (e *electors) directory(id int32) metadata.UUID {
	if broker := e.image.Brokers[id]; broker != nil {
		return broker.DirectoryID
	}
	return metadata.UUID{99}
}

// request adds a voter, or removes voter -node if node is negative. It returns Kafka's name for the
// error.
func (e *electors) request(t *testing.T, node int32, change func(cluster **string, id *int32, directory *[16]byte)) string {
	t.Helper()
	var code int16
	var text *string
	e.decide(t, func(p *Plan) {
		if node > 0 {
			req := kmsg.NewPtrAddRaftVoterRequest()
			req.VoterID, req.VoterDirectoryID = node, e.directory(node)
			change(&req.ClusterID, &req.VoterID, &req.VoterDirectoryID)
			resp := p.Handle(req).(*kmsg.AddRaftVoterResponse)
			code, text = resp.ErrorCode, resp.ErrorMessage
			return
		}
		req := kmsg.NewPtrRemoveRaftVoterRequest()
		req.VoterID, req.VoterDirectoryID = -node, e.directory(-node)
		change(&req.ClusterID, &req.VoterID, &req.VoterDirectoryID)
		resp := p.Handle(req).(*kmsg.RemoveRaftVoterResponse)
		code, text = resp.ErrorCode, resp.ErrorMessage
	})
	if (text != nil) != (code != 0) {
		t.Errorf("error code %d with message %v, want a message exactly for errors", code, text)
	}
	if !e.slow && e.image.Voters != nil {
		clear(e.votes)
		for _, id := range e.image.Voters {
			e.votes[id] = true
		}
	}
	if code == 0 {
		return ""
	}
	return kerr.TypedErrorForCode(code).Message
}

func asIs(**string, *int32, *[16]byte) {}

func TestAddAndRemoveVotersUpdateVoterList(t *testing.T) {
	e := newElectors(t, 1)
	for _, c := range []struct {
		node int32
		want []int32
	}{{2, []int32{1, 2}}, {3, []int32{1, 2, 3}}, {-1, []int32{2, 3}}, {5, []int32{2, 3, 5}}, {-3, []int32{2, 5}}, {-2, []int32{5}}} {
		if err := e.request(t, c.node, asIs); err != "" || !slices.Equal(e.image.Voters, c.want) {
			t.Fatalf("change %d: error %q, voters %v; want %v", c.node, err, e.image.Voters, c.want)
		}
	}
	if e.image.FeatureLevel(metadata.KRaftVersion) != 1 {
		t.Error("kraft.version is not 1 after a voter change")
	}
	e.decide(t, func(p *Plan) {
		if r := p.UpdateFeatures(featureUpdate(metadata.KRaftVersion, 0, safeDowngrade)); r.ErrorCode != kerr.InvalidUpdateVersion.Code {
			t.Errorf("downgrading kraft.version: error code %d, want INVALID_UPDATE_VERSION", r.ErrorCode)
		}
	})
}

// Node 3 has a new disk, and has not regained its vote yet.
func TestFirstVoterChangeKeepsAConfiguredVoter(t *testing.T) {
	e := newElectors(t, 1, 2)
	e.designated = map[int32]bool{3: true}
	if err := e.request(t, 4, asIs); err != kerr.RequestTimedOut.Message || e.image.Voters != nil {
		t.Fatalf("while node 3 catches up: error %q, voters %v; want a timeout, and no list", err, e.image.Voters)
	}
	e.votes[3] = true
	if err := e.request(t, 4, asIs); err != "" || !slices.Equal(e.image.Voters, []int32{1, 2, 3, 4}) {
		t.Errorf("afterwards: error %q, voters %v; want [1 2 3 4]", err, e.image.Voters)
	}
}

// The expected errors are those of Kafka's AddVoterHandler and RemoveVoterHandler.
func TestInvalidVoterChangesAreRejected(t *testing.T) {
	other := "another"
	for _, c := range []struct {
		name   string
		node   int32 // negative to remove
		change func(cluster **string, id *int32, directory *[16]byte)
		given  func(*electors)
		want   string
	}{
		{"already a voter", 2, asIs, nil, "DUPLICATE_VOTER"},
		{"another cluster", 4, func(cluster **string, _ *int32, _ *[16]byte) { *cluster = &other }, nil, "INCONSISTENT_CLUSTER_ID"},
		{"another cluster", -2, func(cluster **string, _ *int32, _ *[16]byte) { *cluster = &other }, nil, "INCONSISTENT_CLUSTER_ID"},
		{"an unknown node", 7, asIs, nil, "REQUEST_TIMED_OUT"},
		{"an unknown node", -7, asIs, nil, "VOTER_NOT_FOUND"},
		{"another directory", 4, func(_ **string, _ *int32, d *[16]byte) { d[0]++ }, nil, "REQUEST_TIMED_OUT"},
		{"another directory", -2, func(_ **string, _ *int32, d *[16]byte) { d[5]++ }, nil, "VOTER_NOT_FOUND"},
		{"another node's directory", -2, func(_ **string, id *int32, _ *[16]byte) { *id = 3 }, nil, "VOTER_NOT_FOUND"},
		{"not a voter", -4, asIs, nil, "VOTER_NOT_FOUND"},
		{"a negative node ID", 4, func(_ **string, id *int32, _ *[16]byte) { *id = -1 }, nil, "INVALID_REQUEST"},
		{"no directory", -2, func(_ **string, _ *int32, d *[16]byte) { *d = [16]byte{} }, nil, "INVALID_REQUEST"},
		{"not a controller", 6, asIs, nil, "INVALID_REQUEST"},
		{"another addition in progress", 5, asIs, func(e *electors) { e.slow = true; e.request(t, 4, asIs) }, "REQUEST_TIMED_OUT"},
		{"another removal in progress", -1, asIs, func(e *electors) { e.slow = true; e.request(t, -2, asIs) }, "REQUEST_TIMED_OUT"},
		{"the same change again", 4, asIs, func(e *electors) { e.slow = true; e.request(t, 4, asIs) }, ""},
		{"the same change reverted", -4, asIs, func(e *electors) { e.slow = true; e.request(t, 4, asIs) }, ""},
		{"the only voter", -1, asIs, func(e *electors) { e.request(t, -2, asIs); e.request(t, -3, asIs) }, "INVALID_REQUEST"},
		{"half of the rest is down", -2, asIs, func(e *electors) { e.down[3] = true }, "INVALID_REQUEST"},
		{"a voter that is down", -3, asIs, func(e *electors) { e.down[3] = true }, ""},
		{"an upgrade that isn't finalized", 4, asIs, func(e *electors) { delete(e.image.Features, metadata.MetadataVersion) }, "UNSUPPORTED_VERSION"},
	} {
		e := newElectors(t, 1, 2, 3)
		if c.given != nil {
			c.given(e)
		}
		before := e.image.Voters
		if got := e.request(t, c.node, c.change); got != c.want || got != "" && !reflect.DeepEqual(e.image.Voters, before) {
			t.Errorf("%s, %d: %q, want %q; voters %v", c.name, c.node, got, c.want, e.image.Voters)
		}
	}
}

// Otherwise, a new node that reuses the ID would become a voter.
func TestUnregisteredNodeLeavesVoterList(t *testing.T) {
	e := newElectors(t, 1, 2, 3)
	e.request(t, 4, asIs)
	e.decide(t, func(p *Plan) { p.UnregisterBroker(&kmsg.UnregisterBrokerRequest{BrokerID: 3}) })
	if !slices.Equal(e.image.Voters, []int32{1, 2, 4}) {
		t.Errorf("voters = %v, want [1 2 4]", e.image.Voters)
	}
}

// A retry of a request that took effect, but whose response was lost, must succeed.
func TestRetriedVoterChangesSucceed(t *testing.T) {
	e := newElectors(t, 1, 2, 3)
	e.decide(t, func(p *Plan) {
		add, remove := kmsg.NewPtrAddRaftVoterRequest(), kmsg.NewPtrRemoveRaftVoterRequest()
		add.VoterID, add.VoterDirectoryID, remove.VoterID, remove.VoterDirectoryID = 2, e.directory(2), 4, e.directory(4)
		for _, repeated := range []bool{false, true} {
			if repeated {
				add.UnknownTags.Set(RepeatedTag, nil)
				remove.UnknownTags.Set(RepeatedTag, nil)
			}
			if a, r := p.AddRaftVoter(add).ErrorCode, p.RemoveRaftVoter(remove).ErrorCode; (a == 0) != repeated || (r == 0) != repeated {
				t.Errorf("repeated = %v: error codes %d and %d, want success only for a retry", repeated, a, r)
			}
		}
	})
}

func TestSurvivesWithout(t *testing.T) {
	for states, want := range map[string]bool{ // the other voters: u is up, d is down
		"": false, "u": true, "d": false, "uu": true, "ud": false, "uud": true, "udd": false, "uudd": false, "uuudd": true,
	} {
		members := []Member{{Directory: metadata.UUID{1}, Votes: true, Reachable: true}, {Directory: metadata.UUID{2}, Reachable: true}}
		for i, state := range states {
			members = append(members, Member{Directory: metadata.UUID{3, byte(i)}, Votes: true, Reachable: string(state) == "u"})
		}
		if got := SurvivesWithout(members, metadata.UUID{1}); got != want {
			t.Errorf("%s: SurvivesWithout = %v, want %v", strings.ToUpper(states), got, want)
		}
	}
}

// A new leader doesn't know yet which voters are reachable, so it returns a retriable error.
func TestRemovalWaitsForFirstHeartbeats(t *testing.T) {
	e := newElectors(t, 1, 2, 3, 4)
	for _, c := range []struct {
		down, pending map[int32]bool
		want          string
	}{
		{map[int32]bool{3: true, 4: true}, nil, kerr.InvalidRequest.Message},
		{map[int32]bool{3: true, 4: true}, map[int32]bool{4: true}, kerr.RequestTimedOut.Message},
		{map[int32]bool{3: true}, map[int32]bool{3: true}, ""},
	} {
		e.down, e.pending = c.down, c.pending
		if got := e.request(t, -1, asIs); got != c.want {
			t.Errorf("silent %v, pending %v: got error %q, want %q", c.down, c.pending, got, c.want)
		}
	}
}
