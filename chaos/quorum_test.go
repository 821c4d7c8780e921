package chaos

import (
	"reflect"
	"slices"
	"testing"
)

// Many seeds add and remove voters, several at a time and during faults.
func TestSeedsChangeVotersDuringFaults(t *testing.T) {
	with, together, amid, sizes := 0, 0, 0, map[int]int{}
	for seed := range uint64(300) {
		p := planOf(seed)
		if len(p.VoterChanges) == 0 {
			continue
		}
		with++
		sizes[len(p.Voters())]++
		if slices.ContainsFunc(p.VoterChanges[1:], func(c VoterChange) bool {
			return slices.ContainsFunc(p.VoterChanges, func(other VoterChange) bool {
				return other.Node != c.Node && other.Remove == c.Remove && max(other.At-c.At, c.At-other.At) < millis(100)
			})
		}) {
			together++
		}
		if slices.ContainsFunc(p.Schedule, func(f Fault) bool {
			return f.Target == ActiveController && slices.ContainsFunc(p.VoterChanges, func(c VoterChange) bool { return max(f.At-c.At, c.At-f.At) < millis(500) })
		}) {
			amid++
		}
	}
	if with < 40 || together < with/3 || amid < with/2 || len(sizes) < 3 {
		t.Errorf("of 300 seeds %d change voters, %d several at once, %d amid a fault of the controller; quorums in the end: %v", with, together, amid, sizes)
	}
}

func TestVoterChangesAreAppliedAndValidated(t *testing.T) {
	p := basePlan()
	p.VoterChanges = []VoterChange{{At: seconds(9), Node: 1, Remove: true}, {At: seconds(8), Node: 4}, {At: seconds(10), Node: 4, Remove: true}, {At: seconds(11), Node: 5}}
	if err := p.Validate(); err != nil || !reflect.DeepEqual(p.Voters(), []int{2, 3, 5}) {
		t.Errorf("got voters %v and error %v, want [2 3 5]", p.Voters(), err)
	}
	wishes := p.VoterWishes()[len(p.VoterChanges):]
	if want := []VoterChange{{seconds(45), 1, true}, {seconds(45), 4, true}, {seconds(45), 5, false}}; !reflect.DeepEqual(wishes, want) {
		t.Errorf("got repeated requests %v, want %v", wishes, want)
	}
	for what, spoil := range map[string]func(*Plan){
		"node":     func(p *Plan) { p.VoterChanges[0].Node = 6 },
		"time":     func(p *Plan) { p.VoterChanges[0].At = 0 },
		"too many": func(p *Plan) { p.VoterChanges = make([]VoterChange, voterChangesMax+1) },
		"no voter left": func(p *Plan) {
			p.VoterChanges = []VoterChange{{seconds(9), 1, true}, {seconds(9), 2, true}, {seconds(9), 3, true}}
		},
		"stays":   func(p *Plan) { p.Schedule = Schedule{{At: seconds(9), Kind: Crash, Target: Node(1), Stays: true}} },
		"forgets": func(p *Plan) { p.Schedule = Schedule{{At: seconds(9), For: 1, Kind: OldDisk, Target: Node(4)}} },
		"wiped":   func(p *Plan) { p.Schedule = Schedule{{At: seconds(9), For: 1, Kind: WipeDisk, Target: Node(2)}} },
	} {
		bad := p.clone()
		if spoil(&bad); bad.Validate() == nil {
			t.Errorf("%s: the plan was accepted, want an error", what)
		}
	}
	p.VoterChanges = p.VoterChanges[1:] // none of the first three nodes is removed
	p.Schedule = Schedule{{At: seconds(9), For: 1, Kind: WipeDisk, Target: Node(2)}}
	if err := p.Validate(); err != nil {
		t.Error(err)
	}
}
