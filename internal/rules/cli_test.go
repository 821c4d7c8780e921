package rules

import (
	"slices"
	"strings"
	"testing"
)

// sharedCLI lists the packages that every command family may import, each with the ones that it
// may import itself.
var sharedCLI = map[string][]string{
	"cmd/internal/cli/cmdutil":    {},
	"cmd/internal/cli/remote":     {"cmd/internal/cli/cmdutil"},
	"cmd/internal/cli/storeflags": {"cmd/internal/cli/cmdutil"},
	"cmd/internal/cli/clitest":    {},
}

// Command families are connected only by cmd/internal/cli, and only cmd/odradek imports that.
func TestCommandFamiliesAreIndependent(t *testing.T) {
	for _, s := range sources(t) {
		for _, path := range s.imports() {
			target, ours := strings.CutPrefix(path, "odradek/")
			if ours && !mayImportCLI(s, target) {
				t.Errorf("%s: %s may not import %s", s.path, s.pkg, target)
			}
		}
	}
}

func mayImportCLI(s source, target string) bool {
	_, targetIsShared := sharedCLI[target]
	permitted, isShared := sharedCLI[s.pkg]
	switch {
	case s.pkg == "cmd/odradek" && !s.isTest:
		return target == "cmd/internal/cli" || target == "cmd/internal/cli/cmdutil"
	case s.pkg == "cmd/odradek-sim":
		return target == "cmd/internal/cli/simulator" || targetIsShared
	case !within(target, "cmd/internal/cli"):
		return true
	case target == "cmd/internal/cli/clitest":
		return s.isTest
	case s.pkg == "cmd/odradek", s.pkg == "cmd/internal/cli":
		return true
	case isShared:
		return slices.Contains(permitted, target)
	}
	return within(s.pkg, "cmd/internal/cli") && targetIsShared
}

// compose-go must stay out of the guest and of odradek-sim, so each of these has a single importer.
func TestOnlyTheImportCommandDependsOnCompose(t *testing.T) {
	importers := map[string]string{"github.com/compose-spec": "sim/compose", "odradek/sim/compose": "cmd/internal/cli/containers"}
	for _, s := range sources(t) {
		for _, path := range s.imports() {
			for target, importer := range importers {
				if within(path, target) && s.pkg != importer {
					t.Errorf("%s: only %s may import %s", s.path, importer, path)
				}
			}
		}
	}
}

// The first `make sim` waits for odradek-sim to compile, so it must not depend on these large
// packages, even indirectly.
func TestSimulatorOmitsPackagesThatItDoesNotNeed(t *testing.T) {
	forbidDependencies(t, "cmd/odradek-sim", "broker/replica", "internal/console", "internal/registry", "sim/mutants", "google.golang.org/protobuf", "go/types")
}

// Every simulated service of a user compiles what sim/app depends on.
func TestAppPackageOmitsTheHarness(t *testing.T) {
	forbidDependencies(t, "sim/app", "chaos", "linearizability", "sim/guest", "internal")
}

// forbidDependencies fails the test if root imports a package within unneeded, even indirectly.
func forbidDependencies(t *testing.T, root string, unneeded ...string) {
	t.Helper()
	imports := map[string][]string{}
	for _, s := range sources(t) {
		if !s.isTest {
			imports[s.pkg] = append(imports[s.pkg], s.imports()...)
		}
	}
	seen := map[string]bool{}
	var visit func(pkg, chain string)
	visit = func(pkg, chain string) {
		if seen[pkg] {
			return
		}
		seen[pkg] = true
		if within(pkg, unneeded...) {
			t.Errorf("%s may not depend on %s: %s", root, pkg, chain+pkg)
			return
		}
		for _, path := range imports[pkg] {
			visit(strings.TrimPrefix(path, "odradek/"), chain+pkg+" imports ")
		}
	}
	visit(root, "")
}
