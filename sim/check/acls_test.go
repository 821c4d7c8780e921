package check

import (
	"encoding/json"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/workload"
)

// The user's permission to read is revoked at 10 s and granted again at 30 s.
func TestDecisionsMustMatchACLs(t *testing.T) {
	read := chaos.ACL{Operation: "read", Topic: "t0"}
	plan := chaos.Plan{
		Cluster: chaos.Cluster{Config: map[string]string{"broker.session.timeout.ms": "3000", "controller.quorum.fetch.timeout.ms": "1000"}, Topics: []chaos.Topic{{Name: "t0"}}},
		Rights:  []chaos.RightsChange{{ACL: read}, {ACL: read, Remove: true}, {ACL: read}},
	}
	bound := plan.Cluster.RightsBound()
	if bound != 6*time.Second {
		t.Fatalf("RightsBound() = %v, want 6s", bound)
	}
	at := func(s float64) int64 { return int64(s * float64(time.Second)) }
	change := func(number int, from, to float64, repeated bool) workload.RightsEvent {
		return workload.RightsEvent{From: at(from), To: at(to), Change: number, Repeated: repeated}
	}
	for name, test := range map[string]struct {
		second        float64
		operation     string
		allowed       bool
		repeated, bad bool
	}{
		"before any right":         {second: 0.5, operation: "read", allowed: true, bad: true},
		"denied before any":        {second: 0.5, operation: "read"},
		"not known everywhere yet": {second: 3, operation: "read"},
		"in force":                 {second: 5, operation: "read", allowed: true},
		"implies to describe":      {second: 5, operation: "describe", allowed: true},
		"withheld":                 {second: 9.5, operation: "read", bad: true},
		"just revoked":             {second: 12, operation: "read", allowed: true},
		"revoked for long":         {second: 18, operation: "read", allowed: true, bad: true},
		"nobody knows":             {second: 18, operation: "read", allowed: true, repeated: true},
		"back":                     {second: 31, operation: "read", allowed: true},
	} {
		r := NewRights(&plan)
		for _, e := range []workload.RightsEvent{
			change(1, 1, 1.5, test.repeated), change(2, 10, 10.5, false), change(3, 30, 30.5, false),
			{From: at(test.second), To: at(test.second) + 1000, Node: 1, Operation: test.operation, Allowed: test.allowed},
		} {
			line, err := json.Marshal(e)
			if err != nil {
				t.Fatal(err)
			}
			if err := r.Take(line); err != nil {
				t.Fatal(err)
			}
		}
		var found reported
		r.Judge(&found)
		if (len(found) > 0) != test.bad {
			t.Errorf("%s: got violations %v, want any = %v", name, found, test.bad)
		}
	}
}

// In a cluster that started on the previous release, no ACL may be accepted before the upgrade is
// finalized.
func TestACLBeforeFinalizedUpgradeIsAViolation(t *testing.T) {
	for _, c := range []struct {
		initial          string
		finalizes, early bool
	}{{"", false, false}, {"4.2", true, false}, {"4.2", false, true}} {
		r := NewRights(&chaos.Plan{
			Cluster: chaos.Cluster{Config: map[string]string{chaos.InitialVersion: c.initial}, Topics: []chaos.Topic{{Name: "t0"}}},
			Rights:  []chaos.RightsChange{{ACL: chaos.ACL{Operation: "read", Topic: "t0"}}},
		})
		events := []string{`{"from":1,"to":2,"change":1}`}
		if c.finalizes {
			events = append([]string{`{"from":1,"to":0,"finalizes":true}`}, events...)
		}
		for _, e := range events {
			if err := r.Take([]byte(e)); err != nil {
				t.Fatal(err)
			}
		}
		var found reported
		r.Judge(&found)
		if (len(found) == 1 && found[0].Kind == "early-record") != c.early {
			t.Errorf("case %+v: got violations %v, want early-record = %v", c, found, c.early)
		}
	}
}

func TestDenialWins(t *testing.T) {
	denial := chaos.ACL{Deny: true, Operation: "read", Topic: "t", Prefixed: true}
	e := epoch{acls: []knownACL{{chaos.ACL{Operation: "all", Topic: "*"}, present}, {denial, possible}}}
	if !e.could(true, "read", "t0") || !e.could(false, "read", "t0") || e.could(false, "describe", "t0") || !e.could(true, "read", "u") {
		t.Error("while an ACL may deny")
	}
	e.acls = e.with(knownACL{denial, present})
	if e.could(true, "read", "t0") || !e.could(true, "describe", "t0") {
		t.Error("when an ACL denies")
	}
}

func TestControllerServingNonNodeIsAViolation(t *testing.T) {
	r := NewRights(&chaos.Plan{Cluster: chaos.Cluster{Topics: []chaos.Topic{{Name: "t0"}}}})
	if err := r.Take([]byte(`{"from":1,"to":2,"node":3,"stranger":"User:guest"}`)); err != nil {
		t.Fatal(err)
	}
	var found reported
	r.Judge(&found)
	if len(found) != 1 || found[0].Kind != "stranger-admitted" {
		t.Errorf("got violations %v, want one stranger-admitted", found)
	}
}

func TestListingClientsWithoutPermissionIsAViolation(t *testing.T) {
	r := NewRights(&chaos.Plan{})
	if err := r.Take([]byte(`{"from":1,"to":2,"node":3,"listed_clients":true}`)); err != nil {
		t.Fatal(err)
	}
	var found reported
	if r.Judge(&found); len(found) != 1 || found[0].Kind != "forbidden-passed" {
		t.Errorf("got violations %v, want one forbidden-passed", found)
	}
}

func TestACLsOfGroupsApplyOnlyToMembers(t *testing.T) {
	e := epoch{acls: []knownACL{
		{chaos.ACL{Operation: "all", Topic: "*", Group: "red"}, present}, {chaos.ACL{Deny: true, Operation: "all", Topic: "*", Group: "blue"}, present},
	}}
	if e.could(true, "read", "t0") || e.could(false, "read", "t0", "red") || e.could(true, "read", "t0", "red", "blue") {
		t.Error("want access for a member of red only, unless it is also a member of blue")
	}
}
