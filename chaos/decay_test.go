package chaos

import "testing"

func TestNoRestartMayFollowADamagedSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		other Fault
		valid bool
	}{
		"an earlier crash":    {Fault{At: seconds(6), For: seconds(1), Kind: Crash}, true},
		"a node that is down": {Fault{At: seconds(6), For: seconds(9), Kind: Crash}, true},
		"a later pause":       {Fault{At: seconds(11), For: seconds(1), Kind: Pause}, true},
		"a later stop":        {Fault{At: seconds(11), For: seconds(1), Kind: Stop}, false},
		"a waiting crash":     {Fault{At: seconds(6), For: seconds(1), Kind: Crash, After: Trigger{Probe: AnyProbe, Within: seconds(9)}}, false},
		"a failing disk":      {Fault{At: seconds(6), For: seconds(9), Kind: FailedLog}, false},
	} {
		p := basePlan()
		c.other.Target = Node(2)
		p.Schedule = Schedule{c.other, {At: seconds(10), Kind: DecaySnapshot, Target: ActiveController}}
		if err := p.Validate(); (err == nil) != c.valid {
			t.Errorf("%s: got error %v, want valid = %t", name, err, c.valid)
		}
	}
}
