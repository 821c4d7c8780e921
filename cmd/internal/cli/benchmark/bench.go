// Package benchmark implements `odradek bench`, which measures a cluster and compares results.
package benchmark

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"odradek/bench"
	"odradek/bench/page"
	"odradek/cmd/internal/cli/remote"
)

// benchOptions holds the flags of `odradek bench`: a workload and overrides for it.
type benchOptions struct {
	workload       string
	records        int64
	recordBytes    int
	partitions     int32
	replicas       int16
	rate           int
	seconds        float64
	scale          float64
	dataDirs       []string
	pids           []int
	json, hgrm     string
	report         string
	faults         string
	control        string
	bootstrapAddrs *[]string
}

// Command returns `odradek bench`.
func Command() *cobra.Command {
	var o benchOptions
	command := &cobra.Command{
		Use:   "bench",
		Short: "Write records to a cluster, read them back, and report rates, latencies and the brokers' CPU, memory and I/O",
		Example: "  odradek bench --bootstrap-server 127.0.0.1:9092 --records 200000 --record-size 1000\n" +
			"  odradek bench --workload latency-1KB --rate 5000 --json result.json --hgrm latency\n" +
			"  odradek bench --workload 1-topic-16-partitions-1kb.yaml --scale 0.1 --replication-factor 3\n" +
			"  odradek bench --bootstrap-server 127.0.0.1:19092 --replication-factor 3 --pid 4711,4712,4713\n" +
			"  odradek bench --bootstrap-server 127.0.0.1:19092 --faults leader-kill --control 'odradek cluster node --dir /tmp/c' --report kill.html",
		Args: cobra.NoArgs,
	}
	o.bootstrapAddrs = remote.BootstrapFlags(command)
	o.workloadFlags(command, "default")
	o.lengthFlags(command)
	flags := command.Flags()
	flags.IntSliceVar(&o.pids, "pid", nil, "process IDs of brokers on this machine, to measure their CPU, memory and I/O")
	flags.StringSliceVar(&o.dataDirs, "data-dir", nil, "data directories of brokers on this machine, to evict a workload's cold backlog from the page cache")
	flags.StringVar(&o.hgrm, "hgrm", "", "write latency distributions in HdrHistogram's text format to files with this name prefix")
	flags.StringVar(&o.faults, "faults", "", "faults to apply during the run: a JSON file, or one of "+strings.Join(bench.Troubles(), ", "))
	flags.StringVar(&o.control, "control", "", "command that controls the nodes for --faults; it is run as COMMAND status | start N | disk N JSON, for example odradek cluster node --dir DIR")
	command.MarkFlagsRequiredTogether("faults", "control")
	flags.StringVar(&o.report, "report", "", "write the result as an HTML page to this file")
	command.RunE = func(command *cobra.Command, _ []string) error {
		faults, err := o.faultSchedule(command)
		if err != nil {
			return err
		}
		w, err := o.effectiveWorkload(command)
		if err != nil {
			return err
		}
		if err := o.checkOutputs(); err != nil {
			return err
		}
		cluster, err := remote.FromFlags(command, *o.bootstrapAddrs)
		if err != nil {
			return err
		}
		if err := applyProducerSettings(&w, cluster.Settings, command.ErrOrStderr()); err != nil {
			return err
		}
		client, err := cluster.Connect(command) // fail early if no broker is reachable
		if err != nil {
			return err
		}
		client.Close()
		progress := newBenchProgress(command.ErrOrStderr())
		options := clientOptions(cluster)
		options.PIDs, options.DataDirs, options.Progress, options.Trouble, options.Control = o.pids, o.dataDirs, progress.update, faults, bench.Control(o.control)
		result, err := w.Run(command.Context(), options)
		progress.clear()
		if err != nil {
			return err
		}
		result.Command = commandLine(os.Args)
		return o.writeResult(command.OutOrStdout(), result)
	}
	command.AddCommand(benchCapacityCommand(), benchLimitCommand(), benchSinkCommand(), benchAwaitCommand(), benchRowsCommand(), benchDiffCommand(), benchPageCommand(), benchCoordinatorsCommand())
	return command
}

// clientOptions returns the options with which a workload reaches a cluster.
func clientOptions(c *remote.Cluster) bench.Options {
	return bench.Options{BootstrapServers: c.Servers, ClientOptions: c.Options(), Dial: c.Dial, DialAuthenticated: c.DialAuthenticated}
}

// workloadFlags adds the flags that select a workload, whose default is a preset, and override its shape.
func (o *benchOptions) workloadFlags(command *cobra.Command, preset string) {
	flags := command.Flags()
	flags.StringVar(&o.workload, "workload", preset, "workload: a JSON file, a .yaml file of the OpenMessaging Benchmark, or one of "+strings.Join(bench.Presets(), ", "))
	flags.IntVar(&o.recordBytes, "record-size", 0, "size of each record's value in bytes; overrides the workload")
	flags.Int32Var(&o.partitions, "partitions", 0, "partitions per topic; overrides the workload")
	flags.Int16Var(&o.replicas, "replication-factor", 0, "replicas per partition; overrides the workload; -1: the cluster's default")
	flags.StringVar(&o.json, "json", "", "write the full result as JSON to this file")
}

// lengthFlags adds the flags that override a workload's rate and length.
func (o *benchOptions) lengthFlags(command *cobra.Command) {
	flags := command.Flags()
	flags.Float64Var(&o.scale, "scale", 1, "multiply the workload's rate, durations and number of records by this factor, before other flags override them")
	flags.Int64Var(&o.records, "records", 0, "number of records to write; overrides the workload's records or seconds")
	flags.IntVar(&o.rate, "rate", 0, "records per second; overrides the workload; 0: no limit")
	flags.Float64Var(&o.seconds, "seconds", 0, "how long to write, in seconds; overrides the workload's records or seconds")
}

// faultSchedule returns the fault schedule that --faults selects, or nil if the flag is not set. If
// the schedule names a workload, that workload becomes the default for --workload.
func (o *benchOptions) faultSchedule(command *cobra.Command) (*bench.Trouble, error) {
	if o.faults == "" {
		return nil, nil
	}
	t, err := o.loadFaults()
	if err == nil && t.Workload != "" && !command.Flags().Changed("workload") {
		o.workload = t.Workload
	}
	return &t, err
}

func (o *benchOptions) loadFaults() (bench.Trouble, error) {
	text, err := os.ReadFile(o.faults)
	if errors.Is(err, os.ErrNotExist) && !strings.ContainsAny(o.faults, "./") {
		return bench.NamedTrouble(o.faults)
	}
	if err != nil {
		return bench.Trouble{}, err
	}
	t, err := bench.ParseTrouble(text)
	if err != nil {
		err = fmt.Errorf("%s: %w", o.faults, err)
	}
	return t, err
}

// scaleMax keeps scaled durations far from overflowing.
const scaleMax = 1000

// A shorter run mostly measures how clients connect, and has fewer than ten records above its p99.
const stableSecondsMin, stableRecordsMin = 10, 1000

func tooShort(w bench.Workload) bool {
	below := func(limit, minimum float64) bool { return limit > 0 && limit < minimum } // 0 means no limit
	records, rate := float64(w.Records), float64(w.Rate)
	return below(w.Seconds, stableSecondsMin) || below(w.Seconds*rate, stableRecordsMin) || below(records, max(stableRecordsMin, stableSecondsMin*rate))
}

// effectiveWorkload returns the workload with the flags' overrides applied.
func (o *benchOptions) effectiveWorkload(command *cobra.Command) (bench.Workload, error) {
	w, err := o.loadWorkload(command.ErrOrStderr())
	if err != nil {
		return w, err
	}
	if !(o.scale > 0 && o.scale <= scaleMax) {
		return w, fmt.Errorf("--scale must be above 0 and at most %d, got %v", scaleMax, o.scale)
	}
	w = w.Scaled(o.scale)
	changed := command.Flags().Changed
	if changed("records") {
		w.Records, w.Seconds = o.records, 0
	}
	if changed("seconds") {
		w.Records, w.Seconds = 0, o.seconds
	}
	o.overrideShape(command, &w)
	if changed("rate") {
		w.Rate = o.rate
	}
	if o.scale < 1 && o.faults == "" && !changed("seconds") && !changed("records") && tooShort(w) {
		fmt.Fprintf(command.ErrOrStderr(), "warning: --scale %v leaves less than %d seconds or %d records, too few for stable figures; raise it, or set --seconds\n", o.scale, stableSecondsMin, stableRecordsMin)
	}
	return w, nil
}

func (o *benchOptions) overrideShape(command *cobra.Command, w *bench.Workload) {
	changed := command.Flags().Changed
	if changed("record-size") {
		w.RecordBytes, w.RecordBytesMax, w.RecordSizes = o.recordBytes, 0, nil
	}
	if changed("partitions") {
		w.Partitions = o.partitions
	}
	if changed("replication-factor") {
		w.ReplicationFactor = o.replicas
	}
}

// loadWorkload returns the workload that --workload selects, and writes its notes to warnings.
func (o *benchOptions) loadWorkload(warnings io.Writer) (bench.Workload, error) {
	w, err := o.readWorkload()
	for _, note := range w.Notes {
		fmt.Fprintln(warnings, "warning:", note)
	}
	return w, err
}

func (o *benchOptions) readWorkload() (bench.Workload, error) {
	text, err := os.ReadFile(o.workload)
	if errors.Is(err, os.ErrNotExist) && !strings.ContainsAny(o.workload, "./") {
		return bench.Preset(o.workload)
	}
	if err != nil {
		return bench.Workload{}, err
	}
	if extension := strings.ToLower(filepath.Ext(o.workload)); (extension == ".yaml" || extension == ".yml") && !json.Valid(text) {
		return parseOpenMessaging(o.workload, text)
	}
	w, err := bench.ParseWorkload(text)
	if err != nil {
		err = fmt.Errorf("%s: %w", o.workload, err)
	}
	return w, err
}

// checkOutputs verifies that the output files are writable, so that a long run does not fail at its
// end. It removes any file that it creates.
func (o *benchOptions) checkOutputs() error {
	names := []string{o.json, o.report}
	if o.hgrm != "" {
		names = append(names, o.hgrmFile("produce"))
	}
	for _, name := range names {
		info, err := os.Stat(name)
		// Skip pipes and devices: opening and closing a pipe would signal EOF to its reader.
		if name == "" || err == nil && !info.Mode().IsRegular() && !info.IsDir() {
			continue
		}
		file, openErr := os.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o644)
		if openErr != nil {
			return openErr
		}
		file.Close()
		if err != nil {
			if err := os.Remove(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// hgrmFile returns the file name for a latency histogram.
func (o *benchOptions) hgrmFile(name string) string { return o.hgrm + "-" + name + ".hgrm" }

// writeResult writes the result to the requested files. It then prints a summary to out, followed
// by the one-line form of the result.
func (o *benchOptions) writeResult(out io.Writer, result *bench.Result) error {
	if err := writeJSON(o.json, result); err != nil {
		return err
	}
	if o.hgrm != "" {
		create := func(name string) (io.WriteCloser, error) { return os.Create(o.hgrmFile(name)) }
		if err := result.Histograms(create); err != nil {
			return err
		}
	}
	if o.report != "" {
		if err := writeMeasurement(o.report, page.Of(result)); err != nil {
			return err
		}
	}
	fmt.Fprint(out, result.Text())
	fmt.Fprintln(out, result.Line())
	if result.Leftover != "" {
		return fmt.Errorf("the run's topics or groups remain: %s", result.Leftover)
	}
	return nil
}
