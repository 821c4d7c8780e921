package chaos

import (
	"testing"
	"time"
)

// Many seeds change ACLs, and some remove one while a node is isolated for longer than it may use
// stale ACLs.
func TestSeedsChangeACLsDuringIsolation(t *testing.T) {
	with, cutOff := 0, 0
	for seed := range uint64(200) {
		p := planOf(seed)
		if err := p.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if len(p.Rights) == 0 {
			continue
		}
		with++
		for _, f := range p.Schedule {
			if f.Kind == Isolate && len(p.Rights) > 1 && p.Rights[1].Remove && f.At < p.Rights[1].At && f.End().D() > p.Rights[1].At.D()+p.Cluster.RightsBound()+time.Second {
				cutOff++
				break
			}
		}
	}
	if with < 30 || cutOff < with/2 {
		t.Errorf("%d of 200 seeds change ACLs, %d during an isolation; want at least 30, and half of them", with, cutOff)
	}
}

func TestInvalidACLChangesAreRejected(t *testing.T) {
	for what, spoil := range map[string]func(*Plan){
		"time":      func(p *Plan) { p.Rights[0].At = 0 },
		"operation": func(p *Plan) { p.Rights[0].ACL.Operation = "fly" },
		"topic":     func(p *Plan) { p.Rights[0].ACL.Topic = "" },
		"too many":  func(p *Plan) { p.Rights = make([]RightsChange, rightsMax+1) },
	} {
		p := Draw(1)
		p.Rights = []RightsChange{{At: p.Phases.Calm, ACL: ACL{Operation: "read", Topic: "t0"}}}
		p.Schedule = nil
		if err := p.Validate(); err != nil {
			t.Fatal(err)
		}
		if spoil(&p); p.Validate() == nil {
			t.Errorf("%s: the plan was accepted, want an error", what)
		}
	}
}
