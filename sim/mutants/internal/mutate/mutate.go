// Package mutate generates mutants mechanically. Each is one small change to a function: a negated
// condition, a boundary shifted by one, a dropped statement, or an operand swapped for another
// variable. Assertions, logging, probes and buggify points are not mutated.
//
// [Draw] chooses mutants uniformly at random, and [Schemata] puts them all into one program.
package mutate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Operator is a kind of change.
type Operator string

// The operators.
const (
	// Negate negates a comparison, or another operand of a condition.
	Negate Operator = "negate"
	// Boundary changes the result of an integer comparison for equal operands, or removes a "+ 1"
	// or "- 1".
	Boundary Operator = "boundary"
	// Drop removes a statement that declares nothing and contains no other statement.
	Drop Operator = "drop"
	// Swap replaces an integer variable with another local variable of its type, or a field with
	// another field of the same struct.
	Swap Operator = "swap"
)

// Operators lists all operators.
var Operators = []Operator{Negate, Boundary, Drop, Swap}

// Mutant replaces the source text Old with New.
type Mutant struct {
	// ID is FILE:LINE:COLUMN:OPERATOR. It is unique among the mutants that Draw returns.
	ID       string
	Operator Operator
	Old, New string

	file   *file
	start  int // offset of Old
	order  int // a mutant has a lower order than those that are nested in it
	schema schema
}

// Package returns the mutated package.
func (m Mutant) Package() *Package { return m.file.pkg }

// Draw returns up to count mutants of the packages that match the patterns in the module at root,
// and the number of sites from which they were chosen. A site is a place in the source together
// with an operator. Every site whose mutant compiles is equally likely. The result depends only on
// the source and the seed, and a larger count appends to it.
func Draw(ctx context.Context, root string, patterns []string, seed uint64, count int) (drawn []Mutant, siteCount int, err error) {
	packages, err := load(ctx, root, patterns)
	if err != nil {
		return nil, 0, err
	}
	var sites []site
	for _, p := range packages {
		sites = append(sites, findSites(p)...)
	}
	random := rand.New(rand.NewPCG(seed, 0))
	random.Shuffle(len(sites), func(i, j int) { sites[i], sites[j] = sites[j], sites[i] })
	for _, variants := range sites {
		if len(drawn) == count {
			break
		}
		if ctx.Err() != nil {
			return nil, 0, context.Cause(ctx)
		}
		m := variants[random.IntN(len(variants))]
		if !slices.ContainsFunc(drawn, func(other Mutant) bool { return other.ID == m.ID }) && m.compiles() {
			drawn = append(drawn, m)
		}
	}
	return drawn, len(sites), nil
}

// compiles reports whether the mutant compiles, both as an edit and as a schema. The edit may leave
// a variable or an import unused, or a function without a final return. The compiler would catch
// such a bug, so it is not a useful mutant.
func (m Mutant) compiles() bool {
	text := m.file.text
	return m.file.compilesAs(text[:m.start]+m.New+text[m.start+len(m.Old):]) && m.file.compilesAs(withSchemata(m.file, []Mutant{m}))
}

// Change describes the mutant in one line of Markdown.
func (m Mutant) Change() string {
	if m.Operator == Drop {
		return "drops " + quote(m.Old)
	}
	return quote(m.Old) + " becomes " + quote(m.New)
}

// quote returns source text as a code span of limited length.
func quote(source string) string {
	const runesMax = 100
	text := []rune(strings.ReplaceAll(strings.Join(strings.Fields(source), " "), "`", "'"))
	if len(text) > runesMax {
		text = append(text[:runesMax], '…')
	}
	return fmt.Sprintf("`%s`", string(text))
}
