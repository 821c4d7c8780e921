package rules

import (
	"slices"
	"testing"
)

// `make test` must give the same result for the same commit, so property tests use fixed seeds.
func TestPropertyTestsUseFixedSeeds(t *testing.T) {
	draws, steady := map[string]bool{}, map[string]bool{}
	for _, s := range sources(t) {
		draws[s.pkg] = draws[s.pkg] || s.isTest && slices.Contains(s.imports(), "pgregory.net/rapid")
		steady[s.pkg] = steady[s.pkg] || s.isTest && slices.Contains(s.imports(), "odradek/broker/base/steady")
	}
	for pkg := range draws {
		// The example shows what a user writes. The test that runs it sets RAPID_SEED.
		if draws[pkg] && !steady[pkg] && pkg != "examples/property-test" {
			t.Errorf("the tests of %s use rapid but do not import odradek/broker/base/steady, which fixes the seed", pkg)
		}
	}
}
