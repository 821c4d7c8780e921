// Package reloop restores the control flow of Go programs that were compiled to WebAssembly.
//
// WebAssembly has no jumps, only exits from nested blocks. So Go's compiler makes each function one loop, with a table
// at its head that leads to each piece of its code. Every taken branch and every call goes through that table, and an
// engine has to assume that any piece may follow any other. This package rewrites the functions with nested blocks, for
// calls that enter them at the beginning. A second form, with the table, is for goroutines that continue in the middle
// after they were switched away. In addition, small functions that call no others are inlined, and code that is rarely
// run is marked.
//
// A program makes the same host calls as before, in about half of the time.
package reloop
