package admin

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/groups"
	"odradek/internal/admin/skip"
	"odradek/internal/admin/timetext"
)

// resetOptions holds the flags of --reset-offsets, which mirror those of kafka-consumer-groups.
type resetOptions struct {
	topics                    []string
	allTopics, execute        bool
	dryRun                    cmdutil.DryRun
	export, skip              bool
	earliest, latest, current bool
	offset, shift             int64
	datetime, duration, file  string
	setStrategies             func() []string // returns the flags of resetStrategies that are set

	stderr    io.Writer
	timestamp time.Time // from --to-datetime or --by-duration
	// plan holds the offsets read from --from-file, by group ID. Lines without a group have the key
	// "", and apply only if a single group is being reset.
	plan map[string]kadm.Offsets
}

// resetStrategies lists the flags that select the new offsets.
var resetStrategies = []string{"to-earliest", "to-latest", "to-current", "to-offset", "shift-by", "skip-record", "to-datetime", "by-duration", "from-file"}

func (o *resetOptions) flags(flags *pflag.FlagSet) {
	flags.StringArrayVar(&o.topics, "topic", nil, "with --reset-offsets and --delete-offsets: a topic, or some of its partitions, T:0,1; may be repeated")
	flags.BoolVar(&o.allTopics, "all-topics", false, "with --reset-offsets: all partitions for which the group has offsets")
	flags.BoolVar(&o.execute, "execute", false, "with --reset-offsets: set the new offsets")
	o.dryRun.AddFlag(flags)
	flags.BoolVar(&o.export, "export", false, "with --reset-offsets: print the new offsets as comma-separated values, for --from-file")
	flags.BoolVar(&o.earliest, "to-earliest", false, "reset to the first available record")
	flags.BoolVar(&o.latest, "to-latest", false, "reset to the end of the log")
	flags.BoolVar(&o.current, "to-current", false, "reset to the group's current offsets")
	flags.Int64Var(&o.offset, "to-offset", 0, "reset to this offset")
	flags.Int64Var(&o.shift, "shift-by", 0, "move the current offsets by this many offsets, which include transaction markers; a negative number moves them back")
	flags.BoolVar(&o.skip, "skip-record", false, "move past the next record of each partition named with --topic T:0, not counting markers and aborted records")
	flags.StringVar(&o.datetime, "to-datetime", "", "reset to the first record at or after "+cmdutil.TimeForms)
	flags.StringVar(&o.duration, "by-duration", "", "reset to the first record within this duration before now, such as PT1H30M, P7D or 90m")
	flags.StringVar(&o.file, "from-file", "", "reset to the offsets in a file that --export has written")
	o.setStrategies = func() []string {
		return slices.DeleteFunc(slices.Clone(resetStrategies), func(way string) bool { return !flags.Changed(way) })
	}
}

// strategy returns the first flag of resetStrategies that is set, or "" if none is.
func (o *resetOptions) strategy() string {
	if ways := o.setStrategies(); len(ways) > 0 {
		return ways[0]
	}
	return ""
}

// check rejects incompatible flags and parses their values.
func (o *resetOptions) check() (err error) {
	switch {
	case len(o.setStrategies()) != 1:
		return fmt.Errorf("--reset-offsets needs one of --%s and --%s", strings.Join(resetStrategies[:len(resetStrategies)-1], ", --"), resetStrategies[len(resetStrategies)-1])
	case o.strategy() == "skip-record" && (len(o.topics) == 0 || slices.ContainsFunc(o.topics, func(t string) bool { return !strings.Contains(t, ":") })):
		return errors.New("--skip-record needs explicit partitions, such as --topic T:0, because it skips a record in each")
	case len(o.topics) == 0 && !o.allTopics && o.file == "":
		return errors.New("--reset-offsets needs --topic T or --all-topics")
	case len(o.topics) > 0 && o.allTopics:
		return errors.New("only one of --topic and --all-topics is allowed")
	}
	switch o.strategy() {
	case "to-datetime":
		o.timestamp, err = cmdutil.ParseTime("to-datetime", o.datetime)
	case "by-duration":
		var ago time.Duration
		ago, err = timetext.ParseDuration(o.duration)
		err = cmdutil.OfFlag("by-duration", err)
		o.timestamp = time.Now().Add(-ago)
	case "from-file":
		o.plan, err = readPlan(o.file)
	}
	return err
}

// topicNames returns the topics given with --topic, without their partition lists.
func (o *resetOptions) topicNames() []string {
	var names []string
	for _, each := range o.topics {
		name, _, _ := strings.Cut(each, ":")
		names = append(names, name)
	}
	return names
}

// readPlan reads the file of --from-file.
func readPlan(name string) (map[string]kadm.Offsets, error) {
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	plan, err := groups.ParseOffsets(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return plan, nil
}

// resetOffsets prints the groups' new offsets, and commits them with --execute. A group does not
// have to exist yet.
func (o groupOptions) resetOffsets(ctx context.Context, client *kgo.Client, out io.Writer) error {
	type planned struct {
		group   groups.Group
		offsets kadm.Offsets
	}
	var plans []planned
	for _, id := range o.groups {
		g, err := groups.Describe(ctx, client, id)
		if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return err
		}
		if len(g.Members) > 0 {
			return fmt.Errorf("group %s is %s: offsets can only be reset while a group has no members; stop them first", id, g.State)
		}
		next, err := o.target.offsets(ctx, client, g, len(o.groups) == 1)
		if err != nil {
			return remote.GroupError(id, err)
		}
		plans = append(plans, planned{g, next})
	}
	all := map[string][]kadm.Offset{}
	for _, plan := range plans {
		all[plan.group.Group] = plan.offsets.Sorted()
		if o.target.execute {
			if err := groups.Commit(ctx, client, plan.group, plan.offsets); err != nil {
				return remote.GroupError(plan.group.Group, err)
			}
		}
	}
	single := len(o.groups) == 1 && !o.allGroups
	switch {
	case o.target.export:
		return o.exportOffsets(out, all, single)
	case o.output == "json" && single:
		return json.NewEncoder(out).Encode(all[o.groups[0]])
	case o.output == "json":
		return json.NewEncoder(out).Encode(all)
	}
	rows := cmdutil.NewTable(out, "GROUP", "TOPIC", "PARTITION", "NEW-OFFSET")
	for _, id := range o.groups {
		for _, each := range all[id] {
			rows.Row(id, each.Topic, each.Partition, each.At)
		}
	}
	return rows.Flush()
}

func (o groupOptions) exportOffsets(out io.Writer, all map[string][]kadm.Offset, single bool) error {
	lines := csv.NewWriter(out)
	for _, id := range o.groups {
		for _, each := range all[id] {
			fields := []string{each.Topic, strconv.Itoa(int(each.Partition)), strconv.FormatInt(each.At, 10)}
			if !single {
				fields = slices.Insert(fields, 0, id)
			}
			if err := lines.Write(fields); err != nil {
				return err
			}
		}
	}
	lines.Flush()
	return lines.Error()
}

// offsets computes the group's new offsets, clamped to each partition's start and end offsets.
// alone reports whether it is the only group being reset.
func (o *resetOptions) offsets(ctx context.Context, client *kgo.Client, g groups.Group, alone bool) (kadm.Offsets, error) {
	committed := kadm.Offsets{}
	var err error
	if g.Type != "" {
		if committed, err = groups.Committed(ctx, client, g); err != nil {
			return nil, err
		}
	}
	plan := o.plan[strings.TrimSpace(g.Group)]
	if plan == nil && alone {
		plan = o.plan[""]
	}
	wanted, err := o.partitions(committed, plan)
	if err != nil {
		return nil, err
	}
	next, err := groups.Next(ctx, client, committed, wanted, o.timestamp, func(p groups.Place) (int64, error) {
		switch o.strategy() {
		case "to-earliest":
			return p.Start, nil
		case "to-offset":
			return o.offset, nil
		case "from-file":
			planned, ok := plan.Lookup(p.Topic, p.Partition)
			if !ok {
				return 0, fmt.Errorf("%s has no offset for this partition", o.file)
			}
			return planned.At, nil
		case "to-current":
			if p.Committed >= 0 {
				return p.Committed, nil
			}
		case "shift-by":
			if p.Committed < 0 {
				return 0, errors.New("the group has no committed offset to shift")
			}
			if next := skip.Missed(ctx, client, p, o.shift); next >= 0 {
				fmt.Fprintf(o.stderr, "odradek: warning: %s-%d: --shift-by %d skips no committed record, because the next one is at offset %d; use --skip-record\n",
					p.Topic, p.Partition, o.shift, next)
			}
			return p.Committed + o.shift, nil
		case "skip-record":
			after, err := skip.Offset(ctx, client, p)
			if warning := skip.Warning(p, after); err == nil && warning != "" {
				fmt.Fprintln(o.stderr, "odradek: warning:", warning)
			}
			return after, err
		}
		return p.At, nil
	})
	if err != nil {
		return nil, err
	}
	if o.skip || o.current || o.shift > 0 {
		g.KeepFinished(committed, next)
	}
	for _, warning := range g.RedeliveryWarnings(committed, next) {
		fmt.Fprintln(o.stderr, "odradek: warning:", warning)
	}
	return next, nil
}

// partitions returns the selected partitions by topic. An empty set selects all partitions of the
// topic.
func (o *resetOptions) partitions(committed, plan kadm.Offsets) (kadm.TopicsSet, error) {
	wanted := kadm.TopicsSet{}
	if o.allTopics {
		committed.Each(func(each kadm.Offset) { wanted.Add(each.Topic, each.Partition) })
	}
	if err := addPartitions(wanted, o.topics); err != nil {
		return nil, err
	}
	whole := wanted.EmptyTopics()
	plan.Each(func(each kadm.Offset) {
		if len(o.topics) == 0 || slices.Contains(whole, each.Topic) {
			wanted.Add(each.Topic, each.Partition)
		}
	})
	switch {
	case len(wanted) == 0 && o.file != "":
		return nil, fmt.Errorf("%s has no offsets for this group", o.file)
	case len(wanted) == 0:
		return nil, errors.New("the group has no offsets")
	}
	return wanted, nil
}

// addPartitions parses values of the form T or T:0,1 into wanted.
func addPartitions(wanted kadm.TopicsSet, topics []string) error {
	for _, each := range topics {
		topic, list, named := strings.Cut(each, ":")
		wanted.Add(topic)
		if !named {
			continue
		}
		for part := range strings.SplitSeq(list, ",") {
			index, err := strconv.ParseInt(part, 10, 32)
			if err != nil {
				return fmt.Errorf("--topic must be TOPIC or TOPIC:0,1, got %q", each)
			}
			wanted.Add(topic, int32(index))
		}
	}
	return nil
}

// deleteGroupOffsets deletes a group's offsets.
func (o groupOptions) deleteGroupOffsets(ctx context.Context, client *kgo.Client, out io.Writer) error {
	wanted, id := kadm.TopicsSet{}, o.groups[0]
	if err := addPartitions(wanted, o.target.topics); err != nil {
		return err
	}
	g, err := groups.Describe(ctx, client, id)
	if err != nil {
		return err
	}
	committed, err := groups.Committed(ctx, client, g) // includes deleted topics
	if err != nil {
		return err
	}
	current, err := currentAssignment(ctx, client, wanted.Topics()...)
	if err != nil {
		return err
	}
	for _, topic := range wanted.EmptyTopics() {
		for index := range committed[topic] {
			wanted.Add(topic, index)
		}
		for partition := range current {
			if partition.Topic == topic {
				wanted.Add(topic, partition.Index)
			}
		}
		if len(wanted[topic]) == 0 {
			return remote.TopicError(topic, kerr.UnknownTopicOrPartition)
		}
	}
	for _, each := range committed.Sorted() {
		if g.Type == groups.Share && len(wanted[each.Topic]) > 0 && !wanted.Lookup(each.Topic, each.Partition) {
			return fmt.Errorf("group %s is a share group, whose offsets can only be deleted for a whole topic: use --topic %s", id, each.Topic)
		}
	}
	if o.target.dryRun.Enabled {
		return o.target.dryRun.Print(out, "delete the offsets of group "+id+" in "+partitionsText(wanted))
	}
	deleted, err := groups.DeleteOffsets(ctx, client, g, wanted)
	if err != nil {
		return remote.GroupError(id, err)
	}
	return o.printDeletions(out, wanted, deleted)
}

// printDeletions prints the result of --delete-offsets for each partition, and returns the failures.
func (o groupOptions) printDeletions(out io.Writer, wanted kadm.TopicsSet, deleted kadm.DeleteOffsetsResponses) error {
	type result struct {
		Topic     string
		Partition int32
		Status    string
	}
	var results []result
	var failed error
	for _, topic := range wanted.Sorted() {
		for _, index := range topic.Partitions {
			status := "Successful"
			if err := deleted[topic.Topic][index]; err != nil {
				status = "Error: " + err.Error()
				failed = errors.Join(failed, fmt.Errorf("%s-%d: %w", topic.Topic, index, err))
			}
			results = append(results, result{topic.Topic, index, status})
		}
	}
	if o.output == "json" {
		return errors.Join(json.NewEncoder(out).Encode(results), failed)
	}
	rows := cmdutil.NewTable(out, "TOPIC", "PARTITION", "STATUS")
	for _, r := range results {
		rows.Row(r.Topic, r.Partition, r.Status)
	}
	return errors.Join(rows.Flush(), failed)
}
