package benchmark

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"

	"github.com/spf13/cobra"

	"odradek/bench"
)

func benchLimitCommand() *cobra.Command {
	var o benchOptions
	var dir string
	command := &cobra.Command{
		Use:     "limit",
		Short:   "Measure the machine's own limit: move a workload's bytes from a connection to a file and back, without a broker and without fsync",
		Example: "  odradek bench limit --workload produce-1KB --dir /var/tmp",
		Args:    cobra.NoArgs,
	}
	o.workloadFlags(command, "default")
	o.lengthFlags(command)
	command.Flags().StringVar(&dir, "dir", os.TempDir(), "directory for the file; use the disk that a broker would use")
	command.Flags().Lookup("dir").DefValue = "temporary directory"
	command.RunE = func(command *cobra.Command, _ []string) error {
		w, err := o.effectiveWorkload(command)
		if err != nil {
			return err
		}
		if err := o.checkOutputs(); err != nil {
			return err
		}
		self, err := os.Executable()
		if err != nil {
			return err
		}
		batch, err := w.LimitBatchBytes()
		if err != nil {
			return err
		}
		sink := exec.CommandContext(command.Context(), self, "bench", "sink", "--dir", dir, "--batch-bytes", strconv.Itoa(batch))
		sink.Stderr = command.ErrOrStderr()
		result, err := w.Limit(command.Context(), sink)
		if err != nil {
			return err
		}
		return o.writeResult(command.OutOrStdout(), result)
	}
	return command
}

// benchSinkCommand returns the hidden command that `bench limit` runs as its server.
func benchSinkCommand() *cobra.Command {
	var dir string
	var batchBytes int
	command := &cobra.Command{Use: "sink", Hidden: true, Args: cobra.NoArgs, Example: "  odradek bench sink --dir /var/tmp"}
	command.Flags().StringVar(&dir, "dir", os.TempDir(), "directory for the file")
	command.Flags().IntVar(&batchBytes, "batch-bytes", 1<<20, "size of each write in bytes")
	command.RunE = func(command *cobra.Command, _ []string) error {
		file, err := os.CreateTemp(dir, "odradek-limit-*")
		if err != nil {
			return err
		}
		defer file.Close()
		// The unlinked file is freed when the process exits.
		if err := os.Remove(file.Name()); err != nil {
			return err
		}
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		fmt.Fprintln(command.OutOrStdout(), listener.Addr())
		return bench.ServeLimit(command.Context(), listener, file, max(batchBytes, 1))
	}
	return command
}
