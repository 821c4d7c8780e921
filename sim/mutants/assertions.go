package mutants

import (
	"slices"

	"odradek/sim/edits"
)

// assertionKind is the kind of violation that a broker's own assertion causes.
const assertionKind = "assertion"

// assertionsOff makes a broker ignore the violations of its invariants.
var assertionsOff = []edits.Edit{
	returnNil("broker/base/invariant/invariant.go", "func Violated(name, format string, args ...any) error {\n"),
	returnNil("broker/commitlog/directory.go", "func (d *directory) violated(name, format string, args ...any) error {\n"),
}

func returnNil(file, signature string) edits.Edit {
	return edits.Edit{File: file, Old: signature, New: signature + "\tif true {\n\t\treturn nil\n\t}\n"}
}

// provesChecks reports whether only certain checks of the simulator count as finding the mutant.
// Such a mutant runs with assertions off. An assertion would take the affected partition offline,
// and the checks would never see the damage.
func (m Mutant) provesChecks() bool {
	return m.Finds != nil && !slices.Contains(m.Finds, assertionKind)
}
