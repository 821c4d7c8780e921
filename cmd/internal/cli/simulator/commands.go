// Package simulator implements the commands that test the broker under faults: `odradek sim`,
// `chaos` and `check`.
package simulator

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"odradek/broker/base/quote"
	"odradek/chaos/apps/external"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/sim"
)

// Commands returns `odradek sim`, `chaos` and `check`.
func Commands(newRegistry sim.RegistryFactory, serde external.Serde, readCluster ClusterReader) []*cobra.Command {
	simulate := simCommand(newRegistry, serde)
	simulate.AddCommand(clusterCommand(readCluster))
	return []*cobra.Command{simulate, chaosCommand(serde), checkCommand()}
}

// standaloneName is the name of the program that has only the commands of Standalone.
const standaloneName = "odradek-sim"

// Standalone returns the root command of odradek-sim: sim, and check for the histories that it
// writes. The other commands are left out, because chaos starts brokers from its own executable.
func Standalone() *cobra.Command {
	command := &cobra.Command{
		Use:           standaloneName,
		Short:         "Run simulations and check their histories",
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	noRegistry := func(func() time.Time) (http.Handler, error) {
		return nil, errors.New(standaloneName + " has none; run the same command with odradek")
	}
	command.AddCommand(simCommand(noRegistry, nil), checkCommand())
	cmdutil.GuardRepeats(command)
	return command
}

// programPath returns the program that replay hints name: the one that the user has typed. A binary
// of go run or go test is temporary, so the result of `make build` or `make sim` is named instead.
func programPath() string { return replayProgram(os.Args[0]) }

func replayProgram(invoked string) string {
	switch {
	case !strings.Contains(filepath.ToSlash(invoked), "/go-build"):
		return quote.Shell(invoked)
	case filepath.Base(invoked) == standaloneName:
		return "bin/" + standaloneName
	}
	return "bin/odradek"
}
