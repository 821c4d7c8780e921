package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/doctor"
)

// DoctorCommand returns `odradek doctor`.
func DoctorCommand() *cobra.Command {
	var data string
	var output cmdutil.Format
	command := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose a cluster or data directory and suggest fixes",
		Long: "Diagnoses a cluster, or the data directory of a stopped node, and suggests commands that fix the problems. Prints one finding per line, the most urgent first:\n\n" +
			"  critical   client requests fail, or records are about to be lost\n" +
			"  warning    becomes critical with the next failure, or over time\n" +
			"  advice     nothing is wrong, but something could be improved\n\n" +
			"Exits with 0 if there is nothing but advice, and with 1 otherwise. With --data, every file is read.",
		Example: "  odradek doctor --bootstrap-server 127.0.0.1:9092\n  odradek doctor --data /var/lib/odradek", Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	command.Flags().StringVar(&data, "data", "", "examine this data directory instead of a cluster")
	cmdutil.OutputFlag(command.Flags(), &output)
	command.MarkFlagsMutuallyExclusive("data", "bootstrap-server")
	command.RunE = func(command *cobra.Command, _ []string) error {
		var findings []doctor.Finding
		if data != "" {
			snapshot, err := snapshotDataDir(data)
			if err != nil {
				return err
			}
			findings = doctor.ExamineData(snapshot)
		} else {
			var err error
			if findings, err = examineCluster(command, *seeds); err != nil {
				return err
			}
		}
		if err := showFindings(command.OutOrStdout(), findings, output == "json"); err != nil {
			return err
		}
		if slices.ContainsFunc(findings, func(f doctor.Finding) bool { return f.Urgency < doctor.Advice }) {
			return cmdutil.ExitError{Code: 1}
		}
		return nil
	}
	return command
}

func showFindings(out io.Writer, findings []doctor.Finding, asJSON bool) error {
	if asJSON {
		encoder := json.NewEncoder(out)
		encoder.SetEscapeHTML(false)
		return encoder.Encode(findings)
	}
	var failed error
	for _, f := range findings {
		_, err := fmt.Fprintln(out, f)
		failed = errors.Join(failed, err)
	}
	if len(findings) == 0 {
		_, failed = fmt.Fprintln(out, "all is well")
	}
	return failed
}
