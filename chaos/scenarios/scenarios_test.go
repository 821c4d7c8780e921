package scenarios

import (
	"path"
	"strings"
	"testing"
)

// Every scenario has its descriptions and a plan that allows no loss, and every plan file has an
// entry.
func TestEveryScenarioIsDescribedAndHasAPlan(t *testing.T) {
	rows := map[string]bool{}
	for _, s := range All {
		if rows[s.Name] {
			t.Errorf("%s has two rows", s.Name)
		}
		rows[s.Name] = true
		if s.Title == "" || s.Happens == "" || s.Expected == "" || s.Source.Title == "" || s.Source.Says == "" || !strings.HasPrefix(s.Source.URL, "https://") {
			t.Errorf("%s lacks a description or a source: %+v", s.Name, s)
		}
		plan := s.Plan(7)
		if promises := plan.Promises(); plan.Seed != 7 || len(plan.Schedule) == 0 || !promises.Progress && plan.Restore == nil || promises.MayLoseAcksAll != nil {
			t.Errorf("%s: got seed %d, %d faults and promises %+v, want seed 7, some faults, progress and no loss", s.Name, plan.Seed, len(plan.Schedule), promises)
		}
	}
	entries, err := plans.ReadDir("plans")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if name := strings.TrimSuffix(entry.Name(), path.Ext(entry.Name())); !rows[name] {
			t.Errorf("%s has no row in the table", entry.Name())
		}
	}
}

func TestFindReturnsAScenarioOrListsTheNames(t *testing.T) {
	if s, err := Find("power-loss"); err != nil || s.Name != "power-loss" {
		t.Errorf("Find returned %+v and error %v, want the scenario power-loss", s, err)
	}
	if _, err := Find("nonsense"); err == nil || !strings.Contains(err.Error(), "power-loss") {
		t.Errorf("got error %v, want one that lists the scenarios", err)
	}
}
