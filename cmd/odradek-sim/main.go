// Command odradek-sim provides only the sim and check subcommands of odradek, with the same flags,
// output and exit codes. `make sim` uses it to avoid compiling the native broker, the schema
// registry, the console and their dependencies. A simulated program therefore finds no schema registry.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/cmd/internal/cli/simulator"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal kills the program
	err := simulator.Standalone().ExecuteContext(ctx)
	os.Exit(cmdutil.ReportError(cmdutil.Escaped(os.Stderr), err, remote.Hint))
}
