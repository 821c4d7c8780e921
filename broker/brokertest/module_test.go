package brokertest_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
)

// The example is a module of its own. Its test runs with the commands that docs/tests.md shows.
func TestExampleOfAPropertyTest(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the broker for another module")
	}
	manual, err := os.ReadFile("../../docs/tests.md")
	testutil.Must(t, err)
	commands := regexp.MustCompile(`(?m)^    ((?:BUG=1 )?go test .*)$`).FindAllStringSubmatch(string(manual), -1)
	if len(commands) != 2 {
		t.Fatalf("docs/tests.md has the commands %q, want one that passes, and one that finds the bug", commands)
	}
	for i, want := range []string{"ok  \texample.com/billing", "has no payment"} {
		test := exec.CommandContext(t.Context(), "sh", "-c", commands[i][1])
		test.Dir = "../../examples/property-test"
		// A dependency does not share the main module's build cache, and compiles faster unoptimized.
		test.Env = append(test.Environ(), "GOWORK=off", "GOFLAGS=-trimpath -vet=off -count=1 '-gcflags=odradek/...=-N -l'",
			"RAPID_SEED=1", "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=0s")
		if out, err := test.CombinedOutput(); (err == nil) != (i == 0) || !strings.Contains(string(out), want) {
			t.Errorf("%s: got the error %v, want %q in:\n%s", commands[i][1], err, want, out)
		}
	}
}
