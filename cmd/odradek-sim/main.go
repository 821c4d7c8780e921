// Command odradek-sim provides only the sim and check subcommands of odradek, with the same flags,
// output and exit codes. `make sim` uses it to avoid compiling the native broker, the schema
// registry, the console and their dependencies. A simulated program therefore finds no schema registry.
package main

import (
	"os"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/cmd/internal/cli/simulator"
)

func main() {
	err := simulator.Standalone().ExecuteContext(cmdutil.SignalContext())
	os.Exit(cmdutil.ReportError(cmdutil.Escaped(os.Stderr), err, remote.Hint))
}
