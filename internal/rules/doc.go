// Package rules checks the repository's rules in its tests: which packages may import which, that
// only broker/env accesses the network and the file system, that state machines read no clock, that
// packages and exported names are documented, and that the manual's links resolve. It has no code
// of its own; `make check` runs the tests.
package rules
