package benchmark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"odradek/bench"
	"odradek/bench/capacity"
	"odradek/bench/page"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

// capacityOptions holds the flags of `odradek bench capacity`.
type capacityOptions struct {
	benchOptions
	sample         sampleOptions
	plan           capacity.Plan
	p99            time.Duration
	clusters, vary []string
}

// comparisonRounds is the default number of rounds for several clusters.
const comparisonRounds = 3

func benchCapacityCommand() *cobra.Command {
	var o capacityOptions
	command := &cobra.Command{
		Use:   "capacity",
		Short: "Find the highest rate that clusters sustain under a limit of latency, compare them, and write an HTML page",
		Long: "Finds the highest rate that clusters sustain under a limit of latency, confirms it in a longer run, compares the clusters, and writes an HTML page. The page describes the method.\n\n" +
			"The command writes only to topics of its own, whose names start with " + namePrefix + ", and erases them. It loads each cluster until its latency exceeds the limit, which other clients will notice.\n" +
			"After an interruption, the same command resumes. It exits with 1 if a cluster sustains no rate.",
		Example: "  odradek bench capacity --bootstrap-server 127.0.0.1:9092 --p99 50ms\n" +
			"  odradek bench capacity --cluster odradek=odradek.properties --cluster kafka=kafka.properties\n" +
			"  odradek bench capacity --sample-topic orders --vary linger.ms=0,5,20 --vary compression.type=none,lz4,zstd",
		Args: cobra.NoArgs,
	}
	o.bootstrapAddrs = remote.BootstrapFlags(command)
	o.workloadFlags(command, "capacity")
	o.sample.flags(command)
	flags := command.Flags()
	flags.StringArrayVar(&o.clusters, "cluster", nil, "a cluster to compare, as NAME=FILE with a client file that has bootstrap.servers, NAME=HOST:PORT, or NAME=HOST:PORT,FILE; may be repeated")
	flags.DurationVar(&o.p99, "p99", 50*time.Millisecond, "limit of the 99th percentile of latency, from producer to consumer")
	flags.StringArrayVar(&o.vary, "vary", nil, "values to try, as KEY=VALUE,…, for one of "+strings.Join(bench.SettingKeys, ", ")+"; may be repeated")
	flags.IntVar(&o.plan.FirstRate, "rate", 0, "records per second of the first step; 0: 1,000, or 1 MiB/s if that is less")
	flags.Float64Var(&o.plan.Seconds, "seconds", 5, fmt.Sprintf("how long to measure each step, in seconds; a confirmation takes %d times as long", capacity.ConfirmationFactor))
	flags.IntVar(&o.plan.Rounds, "rounds", 0, fmt.Sprintf("number of confirmed searches on each cluster; 0: 1 for one cluster, and %d for several", comparisonRounds))
	flags.Float64Var(&o.plan.MaxGiB, "max-gib", 10, "the most that a step writes, in GiB before replication; this also limits the rate")
	flags.StringVar(&o.report, "report", "capacity.html", "write the HTML page to this file; until then, the progress is in a file with the suffix "+journalSuffix)
	command.MarkFlagsMutuallyExclusive("cluster", "bootstrap-server")
	command.MarkFlagsMutuallyExclusive("cluster", "command-config")
	command.RunE = func(command *cobra.Command, _ []string) error { return o.run(command) }
	return command
}

func (o *capacityOptions) run(command *cobra.Command) error {
	if err := errors.Join(o.parseFlags(), o.checkOutputs()); err != nil {
		return err
	}
	targets, err := o.openClusters(command)
	if err != nil {
		return err
	}
	report := &capacity.Report{Command: commandLine(os.Args), Began: time.Now().UTC(), Machine: bench.ThisMachine()}
	if report.Sample, o.plan.Sample, err = o.sample.load(command, targets[0].Cluster); err != nil {
		return err
	}
	if err := o.planWorkloads(command, targets, report.Sample); err != nil {
		return err
	}
	report.Plan = o.plan
	j, err := openJournal(o.report + journalSuffix)
	if err != nil {
		return err
	}
	defer j.close()
	if err := measureCapacity(command, report, targets, j); err != nil {
		return err
	}
	if err := errors.Join(writeJSON(o.json, report), writeMeasurement(o.report, page.Capacity(report))); err != nil {
		return err
	}
	out := command.OutOrStdout()
	for _, outcome := range report.Outcomes {
		fmt.Fprintf(out, "%s:\n  %s\n", outcome.Cluster, strings.Join(slices.Concat([]string{outcome.Explanation}, outcome.Warnings, outcome.Properties), "\n  "))
	}
	fmt.Fprintf(out, "report: %s\n%s\n", o.report, report.Answer)
	if err := j.remove(); err != nil {
		return err
	}
	if slices.ContainsFunc(report.Outcomes, func(o capacity.Outcome) bool { return o.Sustained.Rate == 0 }) {
		return cmdutil.ExitError{Code: 1}
	}
	return nil
}

// stepSecondsMax keeps a confirmation well within the lifetime of its topic.
const stepSecondsMax = 300

// parseFlags fills the parts of the plan that need no cluster.
func (o *capacityOptions) parseFlags() error {
	p := &o.plan
	switch {
	case o.p99 <= 0:
		return fmt.Errorf("--p99 must be positive, got %v", o.p99)
	case !(p.Seconds > 0 && p.Seconds <= stepSecondsMax):
		return fmt.Errorf("--seconds must be above 0 and at most %d, got %v", stepSecondsMax, p.Seconds)
	case !(p.MaxGiB > 0 && p.MaxGiB <= 1<<20):
		return fmt.Errorf("--max-gib must be above 0 and at most %d, got %v", 1<<20, p.MaxGiB)
	case p.Rounds < 0 || p.FirstRate < 0:
		return fmt.Errorf("--rounds and --rate must not be negative, got %d and %d", p.Rounds, p.FirstRate)
	case len(o.clusters) > capacity.ClustersMax:
		return fmt.Errorf("--cluster may be given at most %d times", capacity.ClustersMax)
	case o.report == "":
		return errors.New("--report needs the name of a file")
	case p.Rounds == 0 && len(o.clusters) > 1:
		p.Rounds = comparisonRounds
	}
	p.P99Ms, p.Rounds = float64(o.p99.Microseconds())/1000, max(p.Rounds, 1)
	for _, text := range o.vary {
		key, list, ok := strings.Cut(strings.ToLower(strings.ReplaceAll(text, " ", "")), "=")
		values := strings.Split(list, ",")
		if !ok || len(slices.Compact(slices.Sorted(slices.Values(values)))) < len(values) {
			return fmt.Errorf("--vary must be a key and distinct values, such as linger.ms=0,5,20, got %q", text)
		}
		p.Vary = append(p.Vary, capacity.Variation{Key: key, Values: values})
	}
	return nil
}

// A target is a cluster, and its name in the report.
type target struct {
	name string
	*remote.Cluster
}

func (o *capacityOptions) openClusters(command *cobra.Command) (targets []target, err error) {
	if len(o.clusters) == 0 {
		cluster, err := remote.FromFlags(command, *o.bootstrapAddrs)
		if err != nil {
			return nil, err
		}
		return []target{{strings.Join(cluster.Servers[:min(len(cluster.Servers), 1)], ""), cluster}}, nil
	}
	for _, text := range o.clusters {
		name, list, _ := strings.Cut(text, "=")
		var servers, files []string
		for item := range strings.SplitSeq(list, ",") {
			if _, err := strconv.ParseUint(item[strings.LastIndexByte(item, ':')+1:], 10, 16); err == nil && strings.Contains(item, ":") {
				servers = append(servers, item)
			} else {
				files = append(files, item)
			}
		}
		if name == "" || list == "" || len(files) > 1 || slices.ContainsFunc(targets, func(t target) bool { return t.name == name }) {
			return nil, fmt.Errorf("--cluster must be NAME=FILE, NAME=HOST:PORT or NAME=HOST:PORT,FILE, each with another name, got %q", text)
		}
		cluster, err := remote.Open(cmp.Or(files...), servers, command.ErrOrStderr())
		if err != nil {
			return nil, fmt.Errorf("--cluster %s: %w", name, err)
		}
		if len(servers) == 0 {
			cluster.Servers = cluster.Config.Servers
		}
		if len(cluster.Servers) == 0 {
			return nil, fmt.Errorf("--cluster %s: the file has no bootstrap.servers; add them, or write %[1]s=HOST:PORT,%s", name, list)
		}
		targets = append(targets, target{name, cluster})
	}
	return targets, nil
}

// planWorkloads adds each cluster and its workload to the plan, and checks it.
func (o *capacityOptions) planWorkloads(command *cobra.Command, targets []target, sample *bench.Sample) error {
	w, err := o.loadWorkload(command.ErrOrStderr())
	if err != nil {
		return err
	}
	o.overrideShape(command, &w)
	w.Sample = sample
	for _, t := range targets {
		c, err := t.describe(command)
		if err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
		c.Workload = w
		c.Workload.Notes = slices.Clone(w.Notes)
		if err := applyProducerSettings(&c.Workload, t.Settings, command.ErrOrStderr()); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
		o.plan.Clusters = append(o.plan.Clusters, c)
	}
	if err := o.plan.Check(); err != nil {
		return err
	}
	for _, c := range o.plan.Clusters {
		if differences := o.plan.Differences(c); len(differences) > 0 {
			fmt.Fprintf(command.ErrOrStderr(), "warning: there will be no ratio to %s, because the client files differ in %s\n", c.Name, strings.Join(differences, ", "))
		}
	}
	return nil
}

// describe connects to the cluster, and returns what a report says about it.
func (t target) describe(command *cobra.Command) (capacity.Cluster, error) {
	c := capacity.Cluster{Name: t.name, Servers: slices.Clone(t.Servers), Security: string(t.Config.Protocol), Local: true}
	if mechanism := t.Settings["sasl.mechanism"]; strings.HasPrefix(c.Security, "SASL") && mechanism != "" {
		c.Security += " with " + strings.TrimSpace(mechanism)
	}
	client, err := t.Connect(command)
	if err != nil {
		return c, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(command.Context(), remote.QueryTimeout)
	defer cancel()
	metadata, err := remote.Metadata(ctx, client)
	if err != nil {
		return c, err
	}
	c.ID, c.Brokers = cmdutil.Deref(metadata.ClusterID), len(metadata.Brokers)
	for _, broker := range metadata.Brokers {
		c.Local = c.Local && (broker.Host == "localhost" || net.ParseIP(broker.Host).IsLoopback())
	}
	return c, nil
}
