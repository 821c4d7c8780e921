package regressions

import (
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
)

func TestEveryBugHasAPlan(t *testing.T) {
	rows := map[string]bool{}
	for _, bug := range Bugs {
		if rows[bug.Name] {
			t.Errorf("%s has two rows", bug.Name)
		}
		rows[bug.Name] = true
		if bug.Seen == "" || bug.Cause == "" || !strings.Contains(bug.Fixed, ": ") {
			t.Errorf("%s lacks its symptom, cause or fixing commit: %+v", bug.Name, bug)
		}
		_, err := bug.Plan()
		testutil.Must(t, err)
	}
}

func TestEveryPlanIsListed(t *testing.T) {
	for dir, wantMutant := range map[string]bool{"bugs": true, "plans": false} {
		entries, err := files.ReadDir(dir)
		testutil.Must(t, err)
		for _, entry := range entries {
			name := strings.TrimSuffix(entry.Name(), ".json")
			i := slices.IndexFunc(Bugs, func(b Bug) bool { return b.Name == name })
			if i < 0 {
				t.Errorf("%s/%s has no row in list.go", dir, entry.Name())
			} else if _, ok := Bugs[i].Mutant(); ok != wantMutant {
				t.Errorf("bugs/%s must have both plan.json and bug.mutant", name)
			}
		}
	}
}
