// Package logs implements `odradek log`, which dumps, verifies and summarizes log files.
package logs

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"odradek/broker/env/osenv"
	"odradek/broker/inspect"
	"odradek/cmd/internal/cli/cmdutil"
)

// Command returns `odradek log`.
func Command() *cobra.Command {
	command := &cobra.Command{
		Use:   "log",
		Short: "Inspect the files of a data directory, or tiered segments: dump, verify or summarize them",
	}
	command.AddCommand(logDumpCommand(), logVerifyCommand(), logStatCommand())
	return command
}

// logPaths holds the files and directories given to `odradek log`, either as arguments or with
// --files as in kafka-dump-log.
type logPaths struct {
	files  []string
	output cmdutil.Format
	tiered tieredFlags
}

func (p *logPaths) flags(command *cobra.Command) {
	command.Flags().StringSliceVar(&p.files, "files", nil, "files and directories, FILE,…; the same as giving them as arguments")
	p.tiered.add(command)
	cmdutil.OutputFlag(command.Flags(), &p.output)
	command.Flags().Lookup("output").Usage = "output format: text, or json with one object per line"
}

// input is something that `odradek log` can read.
type input interface {
	fmt.Stringer
	dump(o inspect.DumpOptions, emit func(inspect.Item) error) error
	verify() (*inspect.Report, error)
	stat(emit func(inspect.Item) error) error
}

func (p *logPaths) all(ctx context.Context, args []string) ([]input, error) {
	paths := append(append([]string{}, args...), p.files...)
	if len(paths) == 0 {
		return nil, errors.New("no path given: name a file, a partition's directory, a data directory, or an object store's URL")
	}
	if err := p.tiered.check(paths); err != nil {
		return nil, err
	}
	var inputs []input
	for _, path := range paths {
		if isURL(path) {
			partitions, err := p.tiered.partitions(ctx, path)
			if err != nil {
				return nil, err
			}
			inputs = append(inputs, partitions...)
		} else if objects := objectFiles(path); len(objects) > 0 {
			inputs = append(inputs, objects...)
		} else {
			inputs = append(inputs, localPath(path))
		}
	}
	return inputs, nil
}

// localPath is a file or directory of a node.
type localPath string

func (p localPath) String() string { return strings.TrimRight(string(p), "/") }

func (p localPath) dump(o inspect.DumpOptions, emit func(inspect.Item) error) error {
	return inspect.Dump(osenv.ReadOnlyDisk(), string(p), o, emit)
}

func (p localPath) verify() (*inspect.Report, error) {
	return inspect.Verify(osenv.ReadOnlyDisk(), string(p))
}

func (p localPath) stat(emit func(inspect.Item) error) error {
	return inspect.Stat(osenv.ReadOnlyDisk(), string(p), emit)
}

// printer returns a function that prints an item in the format of --output.
func (p *logPaths) printer(out io.Writer) func(item fmt.Stringer) error {
	if p.output == "json" {
		encoder := json.NewEncoder(out)
		encoder.SetEscapeHTML(false)
		return func(item fmt.Stringer) error { return encoder.Encode(item) }
	}
	return func(item fmt.Stringer) error {
		_, err := fmt.Fprintln(out, item)
		return err
	}
}

func logDumpCommand() *cobra.Command {
	var paths logPaths
	var o inspect.DumpOptions
	var offsets, transactions, cluster bool
	command := &cobra.Command{
		Use:   "dump PATH…",
		Short: "Print the contents of log files, in the format of kafka-dump-log",
		Example: "  odradek log dump --print-data-log DIR/greetings-0/00000000000000000000.log\n" +
			"  odradek log dump --offsets-decoder DIR/__consumer_offsets-0\n  odradek log dump --cluster-metadata-decoder DIR/__cluster_metadata\n" +
			"  odradek log dump --print-data-log --topic greetings --partition 0 s3://bucket/prefix",
	}
	paths.flags(command)
	flags := command.Flags()
	flags.BoolVar(&o.Records, "deep-iteration", false, "print the records of each batch")
	flags.BoolVar(&o.Data, "print-data-log", false, "print the records with their keys and values")
	flags.BoolVar(&offsets, "offsets-decoder", false, "decode records of __consumer_offsets")
	flags.BoolVar(&transactions, "transaction-log-decoder", false, "decode records of __transaction_state")
	flags.BoolVar(&cluster, "cluster-metadata-decoder", false, "decode the metadata records in the quorum's log")
	flags.BoolVar(&o.SkipMetadata, "skip-record-metadata", false, "print only the key and value of each record")
	flags.Int64Var(&o.MaxBytes, "max-bytes", 0, "print only this many bytes of each segment; 0: all")
	command.MarkFlagsMutuallyExclusive("offsets-decoder", "transaction-log-decoder", "cluster-metadata-decoder")
	command.RunE = func(command *cobra.Command, args []string) error {
		inputs, err := paths.all(command.Context(), args)
		if err != nil {
			return err
		}
		switch {
		case offsets:
			o.Decode = inspect.DecodeOffsets
		case transactions:
			o.Decode = inspect.DecodeTransactions
		case cluster:
			o.Data = true
		}
		out := bufio.NewWriterSize(command.OutOrStdout(), 1<<20)
		print := paths.printer(out)
		for _, in := range inputs {
			if err := in.dump(o, func(item inspect.Item) error { return print(item) }); err != nil {
				return errors.Join(err, out.Flush())
			}
		}
		return out.Flush()
	}
	return command
}

func logVerifyCommand() *cobra.Command {
	var paths logPaths
	command := &cobra.Command{
		Use:     "verify PATH…",
		Short:   "Check files for damage and print where it is; exits with 1 if there is any",
		Example: "  odradek log verify DIR\n  odradek log verify --output json DIR/greetings-0",
	}
	paths.flags(command)
	command.RunE = func(command *cobra.Command, args []string) error {
		inputs, err := paths.all(command.Context(), args)
		if err != nil {
			return err
		}
		out := command.OutOrStdout()
		problems := 0
		for _, in := range inputs {
			report, err := in.verify()
			if err != nil {
				return err
			}
			problems += len(report.Problems)
			if paths.output == "json" {
				if err := json.NewEncoder(out).Encode(report); err != nil {
					return err
				}
				continue
			}
			for _, note := range report.Notes {
				fmt.Fprintln(out, "note:", note)
			}
			for _, problem := range report.Problems {
				fmt.Fprintln(out, problem)
			}
			fmt.Fprintf(out, "%s: %s\n", in, report.Line())
		}
		if problems > 0 {
			return cmdutil.ExitError{Code: 1}
		}
		return nil
	}
	return command
}

func logStatCommand() *cobra.Command {
	var paths logPaths
	command := &cobra.Command{
		Use:     "stat PATH…",
		Short:   "Print sizes, offsets and record counts of segments and partitions, from their batch headers",
		Example: "  odradek log stat DIR\n  odradek log stat --output json DIR/greetings-0\n  odradek log stat --topic greetings s3://bucket/prefix",
	}
	paths.flags(command)
	command.RunE = func(command *cobra.Command, args []string) error {
		inputs, err := paths.all(command.Context(), args)
		if err != nil {
			return err
		}
		print := paths.printer(command.OutOrStdout())
		for _, in := range inputs {
			if err := in.stat(func(item inspect.Item) error { return print(item) }); err != nil {
				return err
			}
		}
		return nil
	}
	return command
}
