// Package mutants injects known bugs into the broker's source, one at a time, to test whether the
// simulator finds them. A check that has never found a bug proves little.
//
// A mutant is a text file in the directory known:
//
//	title: the bug, for example "records are acknowledged before they are replicated"
//	source: where the bug occurred or is ruled out: a KIP, an issue, a report
//	lost: the effect on users
//	finds: the kinds of violation that count as finding it, or "any"
//
//	file: broker/replica/partition.go
//	<<<<
//	lines of the current source, which must occur exactly once
//	====
//	the lines that replace them
//	>>>>
//
// It has as many file blocks as the bug needs. A file of another module is named with its module
// path, as in github.com/hashicorp/raft/raft.go. It is an error if the source no longer has the
// lines, so a change to them must also update the mutant.
//
// A mutant that names its kinds of violation proves those checks, and runs with the broker's
// assertions off. One that proves an assertion names only the kind "assertion".
//
// A [Hunt] applies all mutants with the go tool's -overlay, builds one guest, and runs it with one
// mutant enabled at a time (schemata.go). It tries successive seeds until a simulation shows a
// matching violation. A mutant that changes more than function bodies gets its own guest. With
// Explore, package explore chooses the plans. `odradek mutants` prints the scores; --publish writes
// them to a page ([Page]), --results resumes an interrupted hunt ([Ledger]), and --gain compares
// exploration with generated plans ([Hunt.Gain]).
//
// A mutant of internal/mirror is tried with plans that all have a migration, like those of `odradek
// sim --migration`. One whose name starts with "tier-" is tried with those of `odradek sim --tiered`,
// and one whose name starts with "restore-" with the scenario restore-cluster. For one whose name
// starts with "tenant-", seeds without a second tenant are skipped.
//
// If no simulation finds a mutant, its score gives the reason ([Score.Survival]):
//
//   - Never reached: no generated plan runs its code.
//   - No difference: the change is harmless, or no plan reaches the state in which it matters.
//   - Not noticed: a check is missing, or nothing in the run exposes the damage.
//
// A guest that loops without a host call cannot be stopped from within its process, so simulations
// run in child processes ([ServeSimulations]). One that takes too much CPU time is cut off, and
// does not count as finding a known mutant.
//
// `--keep DIR` keeps the guests, for `odradek sim --seed N --guest DIR/NAME/NAME.wasm --log FILE`.
//
// # Random mutants
//
// The checks were written with the known mutants in mind. A [Sample] measures them on randomly
// generated bugs instead (`odradek mutants --random`). It generates more mutants than it needs,
// builds one guest with all of them, and runs each seed without a mutant. That shows which mutants
// a seed reaches, and whether the mutated code would behave differently there. The sample consists
// of the first mutants that are reached. Each runs only with the seeds in which it would differ,
// and with the unit tests of its package. A [Report] gives the fractions that were detected.
package mutants
