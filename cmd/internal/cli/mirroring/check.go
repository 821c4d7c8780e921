package mirroring

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"odradek/broker/config"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/preflight"
)

func mirrorCheckCommand() *cobra.Command {
	var o mirrorOptions
	var file string
	command := &cobra.Command{
		Use:   "check",
		Short: "List the obstacles to a move from Kafka, before any odradek node exists",
		Long: "Checks a running Kafka cluster, a broker's server.properties, or both, and changes nothing. Each finding has one of these kinds:\n\n" +
			"    obstacle   a node would not start, the switch would fail, or an ACL would stop denying access\n" +
			"    unchecked  a check could not run, for example because the user lacks a permission\n" +
			"    task       something that you have to carry over yourself\n" +
			"    note       a difference that may need no action\n" +
			"    unseen     something that this command can't see, and how to find it\n\n" +
			"With both, the file replaces the brokers' static settings, so you can check a corrected copy while Kafka runs unchanged.\n" +
			"Exits with 1 if there is an obstacle, with 3 if there is none but something is unchecked, and with 0 otherwise.",
		Example: "  odradek mirror check --from kafka-1:9092\n  odradek mirror check --config server.properties\n" +
			"  odradek mirror check --from-config kafka.properties --config server.properties",
		Args: cmdutil.NoArgs,
	}
	o.addSourceFlags(command)
	o.addCommonFlags(command)
	command.Flags().StringVar(&file, "config", "", "check this server.properties of a Kafka broker, and the key stores that it names")
	command.RunE = func(command *cobra.Command, _ []string) error {
		report, err := o.check(command, file)
		if err != nil {
			return err
		}
		return printCheck(command.OutOrStdout(), report, o.output)
	}
	return command
}

func (o *mirrorOptions) check(command *cobra.Command, file string) (*preflight.Report, error) {
	hasCluster := len(o.from) > 0 || o.fromConfig != ""
	if !hasCluster && file == "" {
		return nil, errors.New("nothing to check: use --from HOST:PORT or --from-config FILE for a running cluster, --config FILE for a server.properties, or both")
	}
	for _, flag := range []string{"topics", "exclude"} {
		if !hasCluster && command.Flags().Changed(flag) {
			return nil, fmt.Errorf("--%s needs a cluster: add --from HOST:PORT or --from-config FILE", flag)
		}
	}
	selection, err := o.selection()
	if err != nil {
		return nil, err
	}
	options := preflight.Options{Selection: selection, Wait: remote.RetrierOf(command).Timeout}
	if file != "" {
		if options.File, err = readBrokerFile(file); err != nil {
			return nil, fmt.Errorf("--config: %w", err)
		}
	}
	if hasCluster {
		remote.MarkDryRun(command)
		source, err := openCluster(command, "from", o.from, o.fromConfig)
		if err != nil {
			return nil, err
		}
		if options.Client, err = source.Connect(command); err != nil {
			return nil, fmt.Errorf("--from: %w", err)
		}
		defer options.Client.Close()
		options.HasRegistry = source.HasRegistry()
	}
	return preflight.Check(command.Context(), options)
}

// readBrokerFile reads a server.properties. It rejects other files, in which the checks would find nothing.
func readBrokerFile(file string) ([]config.Property, error) {
	properties, err := cmdutil.ReadProperties(file)
	if err != nil {
		return nil, err
	}
	for _, p := range properties {
		switch p.Key {
		case "broker.id", "node.id", "listeners", "advertised.listeners", "log.dirs", "log.dir", "zookeeper.connect", "process.roles":
			return properties, nil
		}
	}
	return nil, fmt.Errorf("%s is not a broker's server.properties: it sets no ID, listeners, log.dirs or zookeeper.connect (a client's file belongs to --from-config)", file)
}

// printCheck prints a report, and returns an error with the exit code unless the check has passed.
func printCheck(out io.Writer, report *preflight.Report, output cmdutil.Format) error {
	obstacles, unchecked := report.Count(preflight.Obstacle), report.Count(preflight.Unchecked)
	verdict, exit := "pass", error(nil)
	if obstacles > 0 {
		verdict, exit = "fail", cmdutil.ExitError{Code: 1}
	} else if unchecked > 0 {
		verdict, exit = "unknown", cmdutil.ExitError{Code: 3}
	}
	var err error
	if output == "json" {
		encoder := json.NewEncoder(out)
		encoder.SetEscapeHTML(false)
		err = encoder.Encode(map[string]any{"verdict": verdict, "findings": report.Findings})
	} else {
		for _, f := range report.Findings {
			fmt.Fprintln(out, f)
		}
		_, err = fmt.Fprintf(out, "verdict=%s obstacles=%d unchecked=%d tasks=%d\n", verdict, obstacles, unchecked, report.Count(preflight.Task))
	}
	if err != nil {
		return err
	}
	return exit
}
