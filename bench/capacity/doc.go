// Package capacity finds the highest rate that a cluster sustains under a limit of latency, and compares
// clusters by it. It also has the method of all comparisons, which the benchmark runner shares:
//
//   - [Search] chooses the next rate from the steps so far.
//   - [Judge] decides whether a warm-up has settled.
//   - [Turns] orders the rounds in which the sides alternate.
//   - [NoRatio] decides whether two sides may have a ratio.
//
// A [Study] combines them for `odradek bench capacity`, and fills a [Report]. The package does no I/O: a
// study measures and saves through functions of its caller.
package capacity
