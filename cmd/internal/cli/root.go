// Package cli assembles the odradek command. Each family of commands has a package of its own:
//
//   - server: serve
//   - admin: topic, config, acl, user, group, reassign, transactions and the other admin tools
//   - records: produce, consume and dead-letters
//   - apply: apply and export
//   - subjects: schema
//   - cluster: cluster status, drain, upgrade and the like, quorum, doctor and clients
//   - local: cluster up, down and node, and secure
//   - mirroring: mirror
//   - backups: backup and restore
//   - logs: log
//   - simulator: sim, chaos and check; clusterfiles reads the files of sim cluster
//   - mutation: mutants
//   - containers: import-compose
//   - benchmark: bench
//   - manpage: man
//
// Families do not import each other. They share package remote, which connects to a cluster, and
// package cmdutil, which handles flags and output. Where one family needs another, Root connects them.
// Package grammar derives the other spellings of all commands.
package cli

import (
	"io"

	"github.com/spf13/cobra"

	"odradek/chaos/apps/schemas"
	"odradek/chaos/apps/simregistry"
	"odradek/cmd/internal/cli/admin"
	"odradek/cmd/internal/cli/apply"
	"odradek/cmd/internal/cli/backups"
	"odradek/cmd/internal/cli/benchmark"
	"odradek/cmd/internal/cli/cluster"
	"odradek/cmd/internal/cli/clusterfiles"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/containers"
	"odradek/cmd/internal/cli/grammar"
	"odradek/cmd/internal/cli/local"
	"odradek/cmd/internal/cli/logs"
	"odradek/cmd/internal/cli/manpage"
	"odradek/cmd/internal/cli/mirroring"
	"odradek/cmd/internal/cli/mutation"
	"odradek/cmd/internal/cli/records"
	"odradek/cmd/internal/cli/remote"
	"odradek/cmd/internal/cli/server"
	"odradek/cmd/internal/cli/simulator"
	"odradek/cmd/internal/cli/subjects"
	"odradek/cmd/internal/cli/undo"
)

// Root returns the odradek command with all its subcommands. release is the version that a node
// reports over HTTP, and build is the text of --version.
func Root(release, build string) *cobra.Command {
	command := &cobra.Command{
		Use:           "odradek",
		Short:         "A Kafka-compatible broker, with its simulator, benchmarks and client tools",
		Version:       build,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	command.SetFlagErrorFunc(grammar.ExplainFlagError)
	command.AddCommand(server.Command(server.Program{Version: release, Examine: cluster.Examine}))
	command.AddCommand(admin.Commands()...)
	command.AddCommand(records.Commands()...)
	command.AddCommand(undo.Commands()...)
	command.AddCommand(apply.Command(), apply.ExportCommand(), subjects.Command())
	command.AddCommand(clusterCommand(), cluster.QuorumCommand(), cluster.DoctorCommand(), cluster.ClientsCommand(), local.SecureCommand())
	command.AddCommand(mirroring.Command(), backups.Command(), backups.RestoreCommand(), logs.Command())
	command.AddCommand(simulator.Commands(simregistry.New, schemas.Serde{}, clusterfiles.Read)...)
	command.AddCommand(containers.Commands()...)
	command.AddCommand(mutation.Command(), benchmark.Command(), manpage.Command())
	addCompletions(command)
	command.Long = command.Short + ".\n\n" + grammarHelp
	groupByTask(command)
	grammar.Apply(command)
	cmdutil.GuardRepeats(command)
	return command
}

func clusterCommand() *cobra.Command {
	command := &cobra.Command{Use: "cluster", Short: "Show and change the nodes of a running cluster, or run one on this machine"}
	command.AddCommand(cluster.Subcommands()...)
	command.AddCommand(local.Subcommands()...)
	command.AddCommand(admin.UnthrottleCommand())
	return command
}

// ReportError prints err, with a hint where one is known, and returns the process's exit code.
func ReportError(out io.Writer, err error) int { return cmdutil.ReportError(out, err, remote.Hint) }
