package follow

import "testing"

func TestUnknownLeaderIsRefreshedSooner(t *testing.T) {
	complete, leaderless := leaders{"t": {nodes: []int32{1, 2}}}, leaders{"t": {nodes: []int32{1, -1}}}
	m := newMachine(PartBytes)
	for _, test := range []struct {
		name           string
		source, target leaders
		want           bool
	}{
		{"a leaderless source", leaderless, complete, true},
		{"a leaderless mirror", complete, leaderless, true},
		{"a missing topic", complete, nil, true},
		{"all leaders", complete, complete, false},
	} {
		m.follow([]Topic{{Name: "t", Mirror: "t"}}, test.source, test.target)
		if got := m.needsLeaders(leaderlessInterval); got != test.want {
			t.Errorf("with %s, a refresh is due after %v = %t, want %t", test.name, leaderlessInterval, got, test.want)
		}
	}
}
