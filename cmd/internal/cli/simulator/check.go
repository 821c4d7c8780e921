package simulator

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"odradek/broker/base/textfile"
	"odradek/linearizability"
	"odradek/linearizability/history"
)

func checkCommand() *cobra.Command {
	var page string
	command := &cobra.Command{
		Use:   "check HISTORY",
		Short: "Check a client history for violations of Kafka's guarantees",
		Example: "  odradek sim --seed 7 --history /tmp/7.history\n  odradek check /tmp/7.history\n" +
			"  odradek check --porcupine /tmp/7.html /tmp/7.history",
		Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			table, err := readHistory(args[0])
			if err != nil {
				return err
			}
			report := linearizability.Check(table, table.Header.Promises)
			out := command.OutOrStdout()
			fmt.Fprint(out, report)
			if page != "" {
				if err := writePorcupine(out, page, table); err != nil {
					return err
				}
			}
			fmt.Fprintln(out, report.Line())
			return verdictError(report.Verdict)
		},
	}
	command.Flags().StringVar(&page, "porcupine", "", "if some operations are not linearizable, write porcupine's visualization of them to this file")
	return command
}

func readHistory(name string) (*history.Table, error) {
	file, err := textfile.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	table, err := history.Collect(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return table, nil
}

// writePorcupine writes porcupine's visualization of non-linearizable operations. If there are
// none, it leaves no file.
func writePorcupine(out io.Writer, name string, table *history.Table) (err error) {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	written, err := linearizability.Page(file, table, table.Header.Promises)
	if err = errors.Join(err, file.Close()); err != nil || written {
		return err
	}
	fmt.Fprintln(out, "note: all windows of operations have a valid order, so no porcupine page was written")
	return os.Remove(name)
}
