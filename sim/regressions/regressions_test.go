package regressions

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
)

func TestEveryBugHasAPlanOrATest(t *testing.T) {
	rows := map[string]bool{}
	for _, bug := range found {
		if rows[bug.Name] {
			t.Errorf("%s has two rows", bug.Name)
		}
		rows[bug.Name] = true
		if bug.Seen == "" || bug.Cause == "" || !strings.Contains(bug.Fixed, ": ") {
			t.Errorf("%s lacks its symptom, cause or fixing commit: %+v", bug.Name, bug)
		}
		if bug.test == "" {
			_, err := bug.Plan()
			testutil.Must(t, err)
		} else if !testExists(t, bug.test) {
			t.Errorf("%s names the test %s, which does not exist", bug.Name, bug.test)
		}
	}
}

// testExists reports whether the source has a test's function. It ignores subtests.
func testExists(t *testing.T, test string) bool {
	dir, name, _ := strings.Cut(test, ".")
	name, _, _ = strings.Cut(name, "/")
	sources, err := filepath.Glob(filepath.Join("..", "..", dir, "*_test.go"))
	testutil.Must(t, err)
	return slices.ContainsFunc(sources, func(source string) bool {
		text, err := os.ReadFile(source)
		testutil.Must(t, err)
		return strings.Contains(string(text), "\nfunc "+name+"(")
	})
}

func TestEveryPlanIsListed(t *testing.T) {
	for dir, wantMutant := range map[string]bool{"bugs": true, "plans": false} {
		entries, err := files.ReadDir(dir)
		testutil.Must(t, err)
		for _, entry := range entries {
			name := strings.TrimSuffix(entry.Name(), ".json")
			i := slices.IndexFunc(Bugs, func(b Bug) bool { return b.Name == name })
			if i < 0 {
				t.Errorf("%s/%s has no row in list.go, or a test has replaced it", dir, entry.Name())
			} else if _, ok := Bugs[i].Mutant(); ok != wantMutant {
				t.Errorf("bugs/%s must have both plan.json and bug.mutant", name)
			}
		}
	}
}
