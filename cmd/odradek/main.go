// Java accepts certificates with negative serial numbers, which old CAs have.
//go:debug x509negativeserial=1

// Command odradek is the project's main program: the broker, local clusters, command-line clients
// like Kafka's console tools, the simulator, the history checker and the benchmarks. Package
// odradek/cmd/internal/cli implements the commands.
//
// Exit codes: 0 success or pass, 1 a violation was found or a check failed, 2 the command could not
// run, 3 the outcome is unknown.
package main

import (
	"os"

	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli"
	"odradek/cmd/internal/cli/cmdutil"
)

func main() {
	err := cli.Execute(cmdutil.SignalContext(), root(), os.Args[1:])
	os.Exit(exitCode(err))
}

// exitCode prints err to standard error and returns the exit code for it.
func exitCode(err error) int { return cli.ReportError(cmdutil.Escaped(os.Stderr), err) }

func root() *cobra.Command { return cli.Root(version, currentBuild().String()) }
