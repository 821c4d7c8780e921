package mutants

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
)

// The mutants in testdata/unit break rules that no check of a simulation observes. Their field "finds"
// names a package's directory and a test. Without -pairs, they only have to match the source.
func TestUnitTestsExposeTheirMutants(t *testing.T) {
	root, err := filepath.Abs(filepath.Join("..", ".."))
	testutil.Must(t, err)
	files, err := filepath.Glob("testdata/unit/*.mutant")
	testutil.Must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		testutil.Must(t, err)
		m, err := Parse(strings.TrimSuffix(filepath.Base(file), ".mutant"), string(text))
		testutil.Must(t, err)
		t.Run(m.Name, func(t *testing.T) {
			overlay, err := m.Overlay(root, t.TempDir())
			if testutil.Must(t, err); *pairNames != "all" {
				return
			}
			dir, test, _ := strings.Cut(m.Finds[0], ".")
			command := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-overlay", overlay, "-run", "^"+test+"$", "./"+dir)
			command.Dir = root
			if out, _ := command.CombinedOutput(); !strings.Contains(string(out), "--- FAIL: "+test) {
				t.Errorf("want %s to fail, got:\n%s", test, out)
			}
		})
	}
}
