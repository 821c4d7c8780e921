// Package mirroring implements `odradek mirror`, which copies topics between clusters and
// switches clients over to the copy.
package mirroring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	humanize "github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/config"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/mirror"
	"odradek/internal/mirror/follow"
)

// mirrorOptions holds the flags that select the clusters and the topics and groups to mirror.
type mirrorOptions struct {
	dryRun                  cmdutil.DryRun // only of promote
	from, to                []string
	fromConfig, toConfig    string
	topics, exclude, groups []string
	name                    string
	output                  cmdutil.Format
	acceptOpenTarget        bool
	sourceHasRegistry       bool // set by openClusters
}

// addFlags adds the flags for the target cluster and, if source is set, for the source.
func (o *mirrorOptions) addFlags(command *cobra.Command, source bool) {
	flags := command.Flags()
	if source {
		o.addSourceFlags(command)
		flags.StringVar(&o.name, "name", "", "name of this mirror, if several copy from one source to the same Apache Kafka (default: the source's cluster ID)")
	}
	flags.StringSliceVar(&o.to, "to", nil, "brokers of the target, HOST:PORT,…; overrides bootstrap.servers of --to-config")
	flags.StringVar(&o.toConfig, "to-config", "", "properties file with Kafka's client keys for the target")
	o.addCommonFlags(command)
}

func (o *mirrorOptions) addSourceFlags(command *cobra.Command) {
	flags := command.Flags()
	flags.StringSliceVar(&o.from, "from", nil, "brokers of the source, HOST:PORT,…; overrides bootstrap.servers of --from-config")
	flags.StringVar(&o.fromConfig, "from-config", "", "properties file with Kafka's client keys for the source")
}

// addCopyFlags adds the flags of the commands that copy.
func (o *mirrorOptions) addCopyFlags(command *cobra.Command) {
	o.addFlags(command, true)
	flags := command.Flags()
	flags.StringArrayVar(&o.groups, "groups", []string{".*"}, "consumer groups whose offsets are copied, in the same form as --topics")
	flags.BoolVar(&o.acceptOpenTarget, "accept-open-target", false, "copy topics that the source protects, although the target lets every user access them")
}

// addCommonFlags adds the flags that belong to neither cluster.
func (o *mirrorOptions) addCommonFlags(command *cobra.Command) {
	flags := command.Flags()
	flags.StringArrayVar(&o.topics, "topics", []string{".*"}, "topics, as regular expressions for whole names, separated by commas; may be repeated")
	flags.StringArrayVar(&o.exclude, "exclude", nil, "topics to leave out, in the same form")
	flags.Duration("wait", remote.DefaultWait, "how long to retry while a cluster is not ready")
	cmdutil.OutputFlag(flags, &o.output)
}

// open connects to both clusters.
func (o *mirrorOptions) open(command *cobra.Command, replicas int) (*mirror.Link, error) {
	selection, source, target, err := o.openClusters(command)
	if err != nil {
		return nil, err
	}
	out := cmdutil.Escaped(command.ErrOrStderr())
	return mirror.Open(command.Context(), mirror.Options{
		Source: source.Options(), Target: target.Options(), Selection: selection, ReplicationFactor: replicas, Name: o.name,
		AcceptOpenTarget: o.acceptOpenTarget, DropsLogin: hasCredentials(source.Config) && !hasCredentials(target.Config),
		Tell: func(text string) { fmt.Fprintln(out, "odradek: "+text) },
	})
}

// hasCredentials reports whether a client identifies itself, by SASL or by a certificate.
func hasCredentials(c *config.Client) bool {
	return c.Login != nil || c.Token != nil || c.IAM != nil || c.TLS != nil && c.TLS.KeystoreLocation+c.TLS.KeystoreKey != ""
}

// openClusters parses the selection and checks that both clusters are reachable.
func (o *mirrorOptions) openClusters(command *cobra.Command) (selection mirror.Selection, source, target *remote.Cluster, err error) {
	if selection, err = o.selection(); err != nil {
		return selection, nil, nil, err
	}
	if source, err = openCluster(command, "from", o.from, o.fromConfig); err != nil {
		return selection, nil, nil, err
	}
	o.sourceHasRegistry = source.HasRegistry()
	target, err = openCluster(command, "to", o.to, o.toConfig)
	return selection, source, target, err
}

func (o *mirrorOptions) selection() (mirror.Selection, error) {
	return mirror.NewSelection(strings.Join(o.topics, ","), strings.Join(o.exclude, ","), strings.Join(o.groups, ","))
}

// openCluster reads a cluster's client configuration and checks that a broker responds.
func openCluster(command *cobra.Command, flag string, servers []string, file string) (*remote.Cluster, error) {
	r, err := remote.Open(file, servers, command.ErrOrStderr())
	if err != nil {
		return nil, fmt.Errorf("--%s-config: %w", flag, err)
	}
	r.ReadOnly = remote.IsDryRun(command)
	if len(r.Servers) == 0 {
		r.Servers = r.Config.Servers
	}
	if len(r.Servers) == 0 {
		return nil, fmt.Errorf("--%s HOST:PORT, or bootstrap.servers in --%s-config, is required", flag, flag)
	}
	client, err := r.Connect(command)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flag, err)
	}
	client.Close()
	return r, nil
}

// Command returns `odradek mirror`.
func Command() *cobra.Command {
	var o mirrorOptions
	var once bool
	var replicas int
	var cpuProfile string
	command := &cobra.Command{
		Use:   "mirror",
		Short: "Copy topics from another cluster, with their offsets, groups and ACLs",
		Long: "Continuously copies topics from one cluster to another: records at the same offsets, topic configurations, consumer group offsets, and ACLs.\n" +
			"It can be stopped or killed at any time, and resumes when it is restarted. A mirror topic rejects producers until it is promoted.",
		Example: "  odradek mirror --from kafka-1:9092 --to localhost:9092\n" +
			"  odradek mirror --from kafka-1:9092 --to localhost:9092 --topics 'orders,payments-.*' --once",
		Args: cmdutil.NoArgs,
	}
	o.addCopyFlags(command)
	flags := command.Flags()
	flags.BoolVar(&once, "once", false, "exit once the source's current records are copied")
	flags.IntVar(&replicas, "replication-factor", 0, "replicas of new mirrors (default: as many as at the source, if there are enough nodes)")
	flags.StringVar(&cpuProfile, "cpu-profile", "", "write a CPU profile to this file, complete when the command ends (for go tool pprof)")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if replicas < -1 || replicas > math.MaxInt16 {
			return fmt.Errorf("--replication-factor must be between 1 and %d, got %d", math.MaxInt16, replicas)
		}
		link, err := o.open(command, replicas)
		if err != nil {
			return err
		}
		defer link.Close()
		link.ReportMissingPermissions(command.Context())
		return cmdutil.WithCPUProfile(cpuProfile, func() error { return runMirror(command, link, once, o.output) })
	}
	command.AddCommand(mirrorCheckCommand(), mirrorStatusCommand(), mirrorPauseCommand(true), mirrorPauseCommand(false), mirrorPromoteCommand(), mirrorSchemasCommand(), mirrorSwitchCommand())
	return command
}

// reportInterval is how often a running mirror prints its progress.
const reportInterval = 10 * time.Second

// runMirror mirrors until the command is interrupted or, with once, until the source's current
// records are copied.
func runMirror(command *cobra.Command, link *mirror.Link, once bool, output cmdutil.Format) error {
	ctx, stop := context.WithCancel(command.Context())
	defer stop()
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	report := mirrorReport{out: command.OutOrStdout(), json: output == "json", at: time.Now()}
	caughtUp, ended := make(chan error, 1), make(chan error, 1)
	running.Go(func() { ended <- link.Run(ctx) })
	if once {
		running.Go(func() { caughtUp <- link.CatchUp(ctx) })
	} else {
		running.Go(func() { link.Monitor(ctx) })
	}
	ticker := time.NewTicker(reportInterval)
	defer ticker.Stop()
	for {
		select {
		case err := <-caughtUp:
			link.ReportOnce(ctx)
			report.print(link.Status(), link.RecordedGaps())
			if err != nil && command.Context().Err() != nil {
				return errNotCaughtUp
			}
			return err
		case <-ticker.C:
			report.print(link.Status(), link.RecordedGaps())
		case err := <-ended:
			report.print(link.Status(), link.RecordedGaps())
			if once && err == nil {
				return errNotCaughtUp
			}
			return err
		}
	}
}

var errNotCaughtUp = errors.New("interrupted before the target had caught up; repeat the command to continue")

// mirrorReport prints a mirror's progress. In text form, it skips a report that has not changed.
type mirrorReport struct {
	out   io.Writer
	json  bool
	at    time.Time
	bytes int64
	last  string
}

// mirrorProgress is the JSON form of a progress report.
type mirrorProgress struct {
	Time       time.Time `json:"time"`
	Topics     int       `json:"topics"`
	Partitions int       `json:"partitions"`
	// Records counts the records copied by this process.
	Records        int64 `json:"records"`
	Bytes          int64 `json:"bytes"`
	BytesPerSecond int64 `json:"bytes_per_second"`
	Behind         int64 `json:"behind"` // lag in records, where known
	// Gaps lists the offset ranges that the source deleted before they were copied, including those
	// that other mirror processes have recorded.
	Gaps     []mirror.Gap `json:"gaps,omitempty"`
	Problems []string     `json:"problems,omitempty"`
}

func (r *mirrorReport) print(status []follow.Status, gaps []mirror.Gap) {
	now := time.Now()
	p := mirrorProgress{Time: now.UTC().Truncate(time.Second), Partitions: len(status), Gaps: gaps}
	topic := ""
	for _, s := range status {
		if s.Topic != topic {
			p.Topics, topic = p.Topics+1, s.Topic
		}
		p.Records, p.Bytes = p.Records+s.Copied.Records, p.Bytes+s.Copied.Bytes
		if s.End >= 0 && s.SourceEnd >= 0 {
			p.Behind += max(s.SourceEnd-max(s.End, s.SourceStart), 0)
		}
		if s.Err != nil {
			p.Problems = append(p.Problems, fmt.Sprintf("%s: %v", s.Partition, s.Err))
		}
	}
	p.BytesPerSecond = int64(float64(p.Bytes-r.bytes) / max(now.Sub(r.at).Seconds(), 0.001))
	r.at, r.bytes = now, p.Bytes
	if r.json {
		_ = json.NewEncoder(r.out).Encode(p) // SIGPIPE ends the command if the pipe is closed.
		return
	}
	text := fmt.Sprintf("%d topics, %d partitions: %s records copied (%s), %s behind", p.Topics, p.Partitions, humanize.Comma(p.Records), humanize.IBytes(uint64(p.Bytes)), humanize.Comma(p.Behind))
	if len(gaps) > 0 {
		text += fmt.Sprintf(", %s deleted by the source before they were copied", humanize.Comma(mirror.SkippedOffsets(gaps)))
	}
	for i, problem := range p.Problems {
		if i == listedProblemsMax {
			text += fmt.Sprintf("\n  and %d more", len(p.Problems)-i)
			break
		}
		text += "\n  " + problem
	}
	if text != r.last {
		fmt.Fprintf(r.out, "%s %s, %s/s\n", now.Format(time.TimeOnly), text, humanize.IBytes(uint64(max(p.BytesPerSecond, 0))))
		r.last = text
	}
}

// listedProblemsMax is the maximum number of failing partitions that a report lists.
const listedProblemsMax = 5

func mirrorStatusCommand() *cobra.Command {
	var o mirrorOptions
	command := &cobra.Command{
		Use: "status", Short: "Show how far mirrors are behind their sources", Example: "  odradek mirror status --from kafka-1:9092 --to localhost:9092", Args: cmdutil.NoArgs,
	}
	o.addFlags(command, true)
	command.RunE = func(command *cobra.Command, _ []string) error {
		selection, source, target, err := o.openClusters(command)
		if err != nil {
			return err
		}
		topics, err := mirror.Survey(command.Context(), source.Options(), target.Options(), selection, o.name)
		if err != nil {
			return err
		}
		if o.output == "json" {
			return json.NewEncoder(command.OutOrStdout()).Encode(topics)
		}
		return printMirrorStatus(command.OutOrStdout(), topics)
	}
	return command
}

func printMirrorStatus(out io.Writer, topics []mirror.TopicState) error {
	table := cmdutil.NewTable(out, "TOPIC", "PARTITIONS", "STATE", "BEHIND", "LAG", "GAPS")
	var gaps []mirror.Gap
	var awaited []string
	for _, t := range topics {
		behind, lag := t.Behind()
		if t.HoldsOffsets() {
			awaited = append(awaited, t.Topic)
		}
		skipped := humanize.Comma(mirror.SkippedOffsets(t.Gaps))
		if t.GapsIncomplete {
			skipped = "unknown"
		}
		table.Row(t.Topic, len(t.Partitions), t.State, humanize.Comma(behind), lag.Round(time.Second), skipped)
		gaps = append(gaps, t.Gaps...)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	for _, gap := range gaps {
		if _, err := fmt.Fprintln(out, gap); err != nil {
			return err
		}
	}
	if len(awaited) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(out, "the offsets of all groups are held back until these topics catch up: %s\n", strings.Join(awaited, ", "))
	return err
}

// withMirrors connects to the target and calls do with the topics that list selects, and their sources.
// It then prints the topics, labeled with done, and fails if --topics names others too.
func (o *mirrorOptions) withMirrors(
	command *cobra.Command, done string, list func(context.Context, *kgo.Client, mirror.Selection) (map[string]string, error),
	do func(client *kgo.Client, sources map[string]string) error,
) error {
	selection, err := o.selection()
	if err != nil {
		return err
	}
	target, err := openCluster(command, "to", o.to, o.toConfig)
	if err != nil {
		return err
	}
	client, err := target.Connect(command)
	if err != nil {
		return err
	}
	defer client.Close()
	mirrors, err := list(command.Context(), client, selection)
	if err != nil {
		return err
	}
	if len(mirrors) == 0 {
		return errors.New("the target has no such mirrors")
	}
	topics := slices.Sorted(maps.Keys(mirrors))
	if err := do(client, mirrors); err != nil || o.dryRun.Enabled {
		return err
	}
	if err := printTopics(command.OutOrStdout(), o.output, done, topics); err != nil {
		return err
	}
	if entries := selection.Unmatched(topics); len(entries) > 0 {
		return fmt.Errorf("the target has no mirror for %s", strings.Join(entries, ", "))
	}
	return nil
}

func mirrorPauseCommand(paused bool) *cobra.Command {
	var o mirrorOptions
	command := &cobra.Command{Use: "pause", Short: "Stop copying to mirrors until they are resumed", Example: "  odradek mirror pause --to localhost:9092 --topics orders", Args: cmdutil.NoArgs}
	command.Long = "Stops copying to mirrors until they are resumed. While a paused mirror lacks records, the offsets of all groups are held back, because it may be their output."
	done := "paused"
	if !paused {
		done, command.Long = "resumed", ""
		command.Use, command.Short, command.Example = "resume", "Resume copying to paused mirrors", "  odradek mirror resume --to localhost:9092"
	}
	o.addFlags(command, false)
	command.RunE = func(command *cobra.Command, _ []string) error {
		return o.withMirrors(command, done, mirror.Mirrors, func(client *kgo.Client, sources map[string]string) error {
			return mirror.Pause(command.Context(), client, paused, slices.Sorted(maps.Keys(sources))...)
		})
	}
	return command
}

// printTopics prints an action and the topics that it was applied to.
func printTopics(out io.Writer, output cmdutil.Format, done string, topics []string) error {
	if output == "json" {
		return json.NewEncoder(out).Encode(map[string][]string{done: topics})
	}
	_, err := fmt.Fprintf(out, "%s: %s\n", done, strings.Join(topics, ", "))
	return err
}
