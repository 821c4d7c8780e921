package mutants

import (
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"testing"
)

// A mutant that does not compile tests nothing, so this compiles the changed packages natively.
func TestKnownMutantsBuild(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles most of the broker")
	}
	all, err := Known()
	if err != nil {
		t.Fatal(err)
	}
	root, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	together := newSchemata(root)
	for _, m := range append(all, mutantsOf(regressionPairs(t))...) {
		fits, err := together.add(m)
		if err != nil {
			t.Fatal(err)
		}
		if fits {
			continue
		}
		t.Logf("%s needs a program of its own", m.Name)
		overlay, err := m.Overlay(root, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		buildPackages(t, root, overlay, m)
	}
	overlay, err := writeOverlay(root, t.TempDir(), together.texts())
	if err != nil {
		t.Fatal(err)
	}
	buildPackages(t, root, overlay, together.members...)
}

func buildPackages(t *testing.T, root, overlay string, changed ...Mutant) {
	t.Helper()
	var packages []string
	for _, m := range changed {
		for _, edit := range m.Edits {
			pkg := path.Dir(edit.File)
			if moduleOf(edit.File) == "" {
				pkg = "./" + pkg
			}
			packages = append(packages, pkg)
		}
	}
	slices.Sort(packages)
	build := exec.CommandContext(t.Context(), "go", append([]string{"build", "-overlay", overlay}, slices.Compact(packages)...)...)
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Errorf("%d mutants, first %s: %v\n%s", len(changed), changed[0].Name, err, out)
	}
}
