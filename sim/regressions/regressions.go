// Package regressions holds plans that reproduce bugs that simulations have found. list.go describes
// each of these bugs.
//
// Any change of the broker alters a simulation's timing, so the plan that found a bug soon passes
// even with that bug. A bug is therefore covered in one of two ways:
//
//   - A unit test fails without the fix. Prefer this, and always use it for a false alarm of a
//     check. Such a bug has no entry in this package.
//   - The directory bugs/NAME has a pair: plan.json, a small plan that forces the bug, and
//     bug.mutant, which restores the bug (see package mutants for the format).
//
// `make regressions` replays the plans, which must pass. `make regression-pairs` verifies that each
// fails with its mutant at most seeds.
//
// The directory plans has older plans without a mutant, which may no longer reach their bugs. Add
// none there.
package regressions

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io/fs"

	"odradek/chaos"
)

//go:embed bugs plans
var files embed.FS

// A Bug is a bug that a simulation found.
type Bug struct {
	Name string // also the name of its directory or plan file
	// Seen is the symptom and Cause the root cause, in one sentence each.
	Seen, Cause string
	// Fixed is the subject of the commit that fixed it.
	Fixed string
}

// Plan reads the plan that shows the bug.
func (b Bug) Plan() (chaos.Plan, error) {
	text, err := files.ReadFile("bugs/" + b.Name + "/plan.json")
	if errors.Is(err, fs.ErrNotExist) {
		text, err = files.ReadFile("plans/" + b.Name + ".json")
	}
	if err != nil {
		return chaos.Plan{}, fmt.Errorf("bug %s has no plan: %w", b.Name, err)
	}
	plan, err := chaos.ReadPlan(bytes.NewReader(text))
	if err != nil {
		return chaos.Plan{}, fmt.Errorf("bug %s: %w", b.Name, err)
	}
	return plan, nil
}

// Mutant returns the text of the mutant that restores the bug, if it has one.
func (b Bug) Mutant() (text string, ok bool) {
	content, err := files.ReadFile("bugs/" + b.Name + "/bug.mutant")
	return string(content), err == nil
}
