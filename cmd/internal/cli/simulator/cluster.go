package simulator

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"odradek/broker/base/quote"
	"odradek/chaos"
	"odradek/chaos/apps/findings"
	"odradek/chaos/result"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/sim"
	"odradek/sim/durability"
	"odradek/sim/incidents"
)

// A ClusterReader reads the files of a user's cluster. It is a parameter, so that odradek-sim does not
// have to compile the readers.
type ClusterReader func(durability.Files) (*durability.Cluster, error)

// clusterOptions are the flags of `odradek sim cluster`.
type clusterOptions struct {
	files                          durability.Files
	defaults                       string
	only, accept                   []string
	seed                           uint64
	jobs                           int
	planDir, reportFile, guestFile string
	junit                          junitReport
}

func clusterCommand(read ClusterReader) *cobra.Command {
	var o clusterOptions
	command := &cobra.Command{
		Use:   "cluster",
		Short: "Find out whether your configuration loses records, and which settings prevent that",
		Long: "Simulates a cluster with your settings through the standard incidents, and prints the records lost, the records duplicated " +
			"and how long writes stopped. It proves the setting that prevents a loss by a second run. The files may be Kafka's.\n" +
			"Exit code: 0 if nothing was lost, 1 after a loss, 3 if an incident could not be judged.",
		Example: "  odradek sim cluster --config server.properties --topics cluster.yaml --producer-config producer.properties\n" +
			"  odradek sim cluster --config server.properties --brokers 5 --accept power-loss --junit /tmp/cluster.xml",
		Args: cobra.NoArgs,
	}
	var names []string
	for _, in := range durability.All {
		names = append(names, in.Name)
	}
	flags := command.Flags()
	flags.StringVar(&o.files.Server, "config", "", "properties file of one of the brokers")
	flags.StringVar(&o.files.Topics, "topics", "", "file of odradek export, or files for odradek apply in a directory (default: one topic with the brokers' defaults)")
	flags.StringVar(&o.files.Producer, "producer-config", "", "properties file of a producer (default: the defaults of Java's producer)")
	flags.IntVar(&o.files.Brokers, "brokers", 0, "number of brokers (default: the fewest that the files need)")
	flags.StringVar(&o.defaults, "defaults", "kafka", "whose defaults apply to the keys that --config does not set: kafka or odradek")
	flags.StringSliceVar(&o.only, "incident", nil, "run only these incidents, NAME,…: "+strings.Join(names, ", "))
	flags.StringSliceVar(&o.accept, "accept", nil, "report the losses of these incidents, NAME,…, without failing")
	flags.Uint64Var(&o.seed, "seed", 1, "seed of the simulations")
	flags.IntVar(&o.jobs, "jobs", runtime.NumCPU(), "number of simulations to run in parallel")
	flags.Lookup("jobs").DefValue = cmdutil.AllCores
	flags.StringVar(&o.planDir, "write-plans", "", "write the plans to this directory, as NAME.json and NAME-advised.json, for sim --plan and chaos --plan")
	flags.StringVar(&o.reportFile, "report", "", "write an HTML page with the results to this file")
	flags.StringVar(&o.guestFile, "guest", "", "guest to run, the broker and clients as WebAssembly (default: the one that belongs to this program)")
	_ = command.MarkFlagRequired("config") // It fails only for an unknown flag.
	command.RunE = func(command *cobra.Command, _ []string) error {
		if err := cmp.Or(writeOptional(o.reportFile, nil), o.parse(flags)); err != nil {
			return err
		}
		cluster, err := read(o.files)
		if err != nil {
			return err
		}
		if _, err := durability.All[0].Plan(cluster, o.seed); err != nil { // Fail early, because loading the guest is slow.
			return fmt.Errorf("the cluster can't be simulated: %w", err)
		}
		printNotes(cmdutil.Escaped(command.OutOrStdout()), cluster)
		program, err := sim.Load(command.Context(), o.guestFile, command.ErrOrStderr())
		if err != nil {
			return err
		}
		return o.run(command, cluster, func(_ string, plan chaos.Plan, seen *sim.Recording) (*result.Result, error) {
			return runInterruptibly(command.Context(), sim.Options{Plan: plan, Program: program, Recording: seen})
		})
	}
	o.junit.register(command)
	return command
}

func (o *clusterOptions) parse(flags *pflag.FlagSet) error {
	for _, name := range []string{"config", "topics", "producer-config"} {
		if f := flags.Lookup(name); f.Changed && f.Value.String() == "" { // such as an unset variable in CI
			return fmt.Errorf("--%s needs a file", name)
		}
	}
	switch {
	case o.defaults != "kafka" && o.defaults != "odradek":
		return fmt.Errorf("--defaults must be kafka or odradek, got %q", o.defaults)
	case flags.Changed("brokers") && o.files.Brokers < 1:
		return fmt.Errorf("--brokers must be at least 1, got %d", o.files.Brokers)
	}
	o.files.OdradekDefaults = o.defaults == "odradek"
	for _, name := range slices.Concat(o.only, o.accept) {
		if _, err := durability.Find(name); err != nil {
			return err
		}
	}
	if o.planDir == "" {
		return nil
	}
	return os.MkdirAll(o.planDir, 0o755)
}

func printNotes(out io.Writer, cluster *durability.Cluster) {
	for _, note := range cluster.Notes {
		findings.PrintWrapped(out, note.Label, note.Text)
	}
}

// run runs the selected incidents, and writes all results.
func (o *clusterOptions) run(command *cobra.Command, cluster *durability.Cluster, simulate durability.Simulator) error {
	selected := slices.DeleteFunc(slices.Clone(durability.All), func(in durability.Incident) bool {
		return len(o.only) > 0 && !slices.Contains(o.only, in.Name)
	})
	began, reports := time.Now(), make([]durability.Report, len(selected))
	var finishing sync.Mutex
	var runs errgroup.Group
	runs.SetLimit(max(1, o.jobs))
	for i, in := range selected {
		runs.Go(func() (err error) {
			if command.Context().Err() != nil {
				return nil
			}
			started, r := time.Now(), &reports[i]
			*r = in.Run(cluster, o.seed, func(name string, plan chaos.Plan, seen *sim.Recording) (*result.Result, error) {
				err = errors.Join(err, o.writePlan(name, plan))
				return simulate(name, plan, seen)
			})
			if slices.Contains(o.accept, in.Name) {
				r.Accept()
			}
			r.Command = o.replayCommand(in.Name)
			finishing.Lock()
			defer finishing.Unlock()
			fmt.Fprintf(command.ErrOrStderr(), "%s: %s after %v\n", r.Name, r.Status, time.Since(started).Round(time.Second))
			o.junit.addIncident(uint64(i), r.Outcome, time.Since(started))
			return cmp.Or(err, o.junit.write(errUnfinished))
		})
	}
	err := runs.Wait()
	if command.Context().Err() != nil {
		return errInterrupted
	}
	var list incidents.Checklist
	for _, r := range reports {
		list = append(list, r.Outcome)
	}
	var notes strings.Builder
	var page bytes.Buffer
	printNotes(&notes, cluster)
	printDifferences(&notes, reports)
	return cmp.Or(
		o.print(command.OutOrStdout(), reports, list, time.Since(began)), list.WritePage(&page, o.files.Server, notes.String()),
		writeOptional(o.reportFile, page.Bytes()), err, verdictError(list.Verdict()),
	)
}

func (o *clusterOptions) planFile(name string) string { return filepath.Join(o.planDir, name+".json") }

func (o *clusterOptions) writePlan(name string, plan chaos.Plan) error {
	if o.planDir == "" {
		return nil
	}
	// An earlier command may have left a second plan, which this one might not replace.
	if err := os.Remove(o.planFile(name + durability.AdvisedSuffix)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var text bytes.Buffer
	return cmp.Or(chaos.WritePlan(&text, plan), os.WriteFile(o.planFile(name), text.Bytes(), 0o644))
}

// replayCommand returns the command that runs an incident alone.
func (o *clusterOptions) replayCommand(name string) string {
	words := []string{programPath(), "sim", "cluster", "--incident", name, "--defaults", o.defaults, "--seed", fmt.Sprint(o.seed)}
	if o.files.Brokers > 0 {
		words = append(words, "--brokers", fmt.Sprint(o.files.Brokers))
	}
	for _, flag := range [][2]string{{"--config", o.files.Server}, {"--topics", o.files.Topics}, {"--producer-config", o.files.Producer}, {"--guest", o.guestFile}} {
		if flag[1] != "" {
			words = append(words, flag[0], quote.Shell(flag[1]))
		}
	}
	return strings.Join(words, " ")
}

func (o *clusterOptions) print(out io.Writer, reports []durability.Report, list incidents.Checklist, wall time.Duration) error {
	var rows strings.Builder
	table := cmdutil.NewTable(&rows, "INCIDENT", "CLASS", "LOST", "DUPLICATED", "WRITES STOPPED", "RESULT")
	var lostSum, duplicatedSum int
	for _, r := range reports {
		if !r.Ran() {
			table.Row(r.Name, "", "", "", "", fmt.Sprintf("%s: %s", r.Status, r.Reason))
		}
		for _, row := range r.Rows {
			lost, duplicated, stopped := row.Figures()
			remark := cmp.Or(row.Remark(), string(incidents.Survived))
			if row.Remark() != "" && r.Status == incidents.Accepted {
				remark = "accepted; " + remark
			}
			table.Row(r.Name, row.Class.Name, lost, duplicated, stopped, remark)
			lostSum, duplicatedSum = lostSum+row.Lost, duplicatedSum+row.Duplicated
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	fmt.Fprintf(out, "\n%s\n", &rows)
	if lostSum > 0 {
		findings.PrintWrapped(out, "advice:", "It names the keys of topics and producers. In a broker's file, "+
			"flush.messages is log.flush.interval.messages, and replication.factor is default.replication.factor.")
	}
	for _, r := range reports {
		if r.Ran() && r.Status != incidents.Survived {
			findings.PrintWrapped(out, r.Name+":", r.Event)
		}
	}
	fmt.Fprintln(out)
	printDifferences(out, reports)
	if o.planDir != "" {
		fmt.Fprintf(out, "\nreplay an incident with: %s sim --plan %s --report run.html", programPath(), quote.Shell(o.planFile("NAME")))
	}
	_, err := fmt.Fprintf(out, "\n%s %s\n%s lost=%d duplicated=%d wall=%.1fs\n", o.files.Server, list.Summary(), list.Line(), lostSum, duplicatedSum, wall.Seconds())
	return err
}

func printDifferences(out io.Writer, reports []durability.Report) {
	fmt.Fprintln(out, "The simulated brokers are odradek's. The times depend on its own behaviour, and so do these results:")
	for _, r := range reports {
		if r.Ran() && r.OnKafka != "" {
			findings.PrintWrapped(out, r.Name+":", r.OnKafka)
		}
	}
}
