package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/textfile"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

// reassignOptions holds the flags of `odradek reassign`, which mirror those of
// kafka-reassign-partitions.
type reassignOptions struct {
	generate, execute, cancel, list, verify bool
	file, topicsFile                        string
	brokers                                 []int32
	anyRack, additional, keepFactor         bool
	throttle, dirThrottle                   int64
	keepThrottles                           bool
	output                                  cmdutil.Format
	dryRun                                  cmdutil.DryRun
}

// reassignActionFlags maps each flag to the actions that accept it.
var reassignActionFlags = map[string]string{
	"topics-to-move-json-file": "generate", "broker-list": "generate", "disable-rack-aware": "generate", "throttle": "execute", "replica-alter-log-dirs-throttle": "execute", "additional": "execute",
	"disallow-replication-factor-change": "execute", "preserve-throttles": "verify cancel", "reassignment-json-file": "execute verify cancel", "dry-run": "execute cancel", "output": "list",
}

// reassignFile is the JSON that kafka-reassign-partitions reads and writes.
type reassignFile struct {
	Version    int            `json:"version"`
	Partitions []reassignment `json:"partitions"`
}

type reassignment struct {
	Topic     string  `json:"topic"`
	Partition *int32  `json:"partition"`
	Replicas  []int32 `json:"replicas"`
	// LogDirs are the directories of the replicas on their brokers, or "any".
	LogDirs []string `json:"log_dirs,omitempty"`
}

func (e reassignment) id() remote.Partition {
	return remote.Partition{Topic: e.Topic, Index: *e.Partition}
}

func reassignCommand() *cobra.Command {
	var o reassignOptions
	command := &cobra.Command{
		Use:   "reassign",
		Short: "Move partitions to other brokers",
		Long: "Moves partitions to the replicas listed in a file, in the JSON format of kafka-reassign-partitions:\n\n" +
			`  {"version": 1, "partitions": [{"topic": "T", "partition": 0, "replicas": [2, 3]}]}` + "\n\n" +
			"An optional \"log_dirs\": [\"any\", \"/disk2\"] next to \"replicas\" selects the log directory of each replica.\n\n" +
			"--generate proposes such a file for topics and brokers. It takes the topics from --topics-to-move-json-file:\n\n" +
			`  {"version": 1, "topics": [{"topic": "T"}]}` + "\n\n" +
			"--execute first prints the current assignment in the same format, which can be used to roll back.",
		Example: "  odradek reassign generate --topics-to-move-json-file topics.json --broker-list 2,3,4\n" +
			"  odradek reassign execute --reassignment-json-file moves.json --throttle 50000000\n" +
			"  odradek reassign verify --reassignment-json-file moves.json\n" +
			"  odradek reassign list",
		Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.BoolVar(&o.generate, "generate", false, "propose an assignment of topics to brokers, and print it with the current one; nothing is moved")
	flags.BoolVar(&o.execute, "execute", false, "start the moves")
	flags.BoolVar(&o.cancel, "cancel", false, "cancel the moves that are not complete")
	flags.BoolVar(&o.verify, "verify", false, "show whether the moves are complete, with exit code 1 if not; if no move is left, remove the throttles that commands have set")
	flags.BoolVar(&o.list, "list", false, "list all moves in progress")
	flags.StringVar(&o.file, "reassignment-json-file", "", "JSON file that lists the moves")
	flags.StringVar(&o.topicsFile, "topics-to-move-json-file", "", "with --generate: JSON file that lists the topics")
	flags.Int32SliceVar(&o.brokers, "broker-list", nil, "with --generate: IDs of the brokers to spread the partitions over, such as 1,2,3")
	flags.BoolVar(&o.anyRack, "disable-rack-aware", false, "with --generate: don't spread replicas over racks")
	flags.Int64Var(&o.throttle, "throttle", -1, "with --execute: bytes per second that a broker may copy for moves; -1: no limit")
	flags.Int64Var(&o.dirThrottle, "replica-alter-log-dirs-throttle", -1, "with --execute: bytes per second that a broker may copy between its directories for moves; -1: no limit")
	flags.BoolVar(&o.additional, "additional", false, "with --execute: start even if other moves are in progress, or change their throttle")
	flags.BoolVar(&o.keepFactor, "disallow-replication-factor-change", false, "with --execute: reject moves that change a partition's replication factor")
	flags.BoolVar(&o.keepThrottles, "preserve-throttles", false, "with --verify and --cancel: keep the throttles")
	cmdutil.TimeoutFlag(flags)
	o.dryRun.AddFlag(flags)
	cmdutil.OutputFlag(flags, &o.output)
	flags.Lookup("output").Usage = "output format of --list: text or json"
	command.MarkFlagsMutuallyExclusive("generate", "execute", "cancel", "verify", "list")
	command.MarkFlagsOneRequired("generate", "execute", "cancel", "verify", "list")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if err := cmdutil.CheckActionFlags(command, reassignActionFlags, "reassignment-json-file"); err != nil {
			return err
		}
		var moves []reassignment
		var topics []string
		var err error
		switch {
		case o.generate && len(o.brokers) == 0:
			return errors.New("--generate needs --broker-list ID,…")
		case o.generate:
			topics, err = readTopics(o.topicsFile)
		case !o.list:
			moves, err = readMoves(o.file)
			topics = topicsOf(moves)
		}
		if err != nil {
			return err
		}
		if o.generate || o.list {
			remote.MarkDryRun(command)
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return remote.RetrierOf(command).Run(command, client, topics, func(out io.Writer) error {
			ctx := command.Context()
			switch {
			case o.dryRun.Enabled:
				return o.preview(ctx, client, moves, out)
			case o.list:
				return o.listMoves(ctx, client, out)
			case o.verify:
				return o.verifyMoves(ctx, client, moves, out)
			case o.generate:
				return o.propose(ctx, client, topics, out)
			case o.execute:
				return o.startMoves(ctx, client, moves, out)
			}
			return o.cancelMoves(ctx, client, moves, out)
		})
	}
	return command
}

func topicsOf(moves []reassignment) []string {
	var topics []string
	for _, move := range moves {
		topics = append(topics, move.Topic)
	}
	return topics
}

func readMoves(name string) ([]reassignment, error) {
	if name == "" {
		return nil, errors.New("--reassignment-json-file FILE is required (see odradek reassign --help for its format)")
	}
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var file reassignFile
	document, err := textfile.ParseJSON(content, &file, textfile.AnyField)
	if err == nil {
		err = document.Locate(file.check())
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return file.Partitions, nil
}

// check rejects missing fields and duplicate partitions. Other fields, which files written by Kafka
// have, are ignored.
func (f *reassignFile) check() error {
	if f.Version != 1 || len(f.Partitions) == 0 {
		return fmt.Errorf("the file must have version 1 and at least one partition, got version %d with %d partitions", f.Version, len(f.Partitions))
	}
	seen := map[remote.Partition]bool{}
	for i, move := range f.Partitions {
		switch {
		case move.Topic == "" || move.Partition == nil || move.Replicas == nil:
			return fmt.Errorf("partitions[%d]: topic, partition and replicas are required", i)
		case len(move.LogDirs) > 0 && len(move.LogDirs) != len(move.Replicas):
			return fmt.Errorf("partitions[%d]: there are %d log_dirs for %d replicas", i, len(move.LogDirs), len(move.Replicas))
		case seen[move.id()]:
			return fmt.Errorf("partitions[%d]: %s is listed twice", i, move.id())
		}
		seen[move.id()] = true
	}
	return nil
}

func (o reassignOptions) preview(ctx context.Context, client *kgo.Client, moves []reassignment, out io.Writer) error {
	current, err := currentAssignment(ctx, client, topicsOf(moves)...)
	if err = cmp.Or(err, checkPartitionsExist(current, moves)); err != nil {
		return err
	}
	var changes []string
	for _, move := range moves {
		if o.cancel {
			changes = append(changes, fmt.Sprintf("cancel any move of %s", move.id()))
		} else {
			changes = append(changes, fmt.Sprintf("move %s from brokers %s to %s", move.id(), cmdutil.JoinIDs(current[move.id()]), cmdutil.JoinIDs(move.Replicas)))
		}
	}
	return o.dryRun.Print(out, changes...)
}

// startMoves prints the current assignment for a rollback, and starts the moves.
func (o reassignOptions) startMoves(ctx context.Context, client *kgo.Client, moves []reassignment, out io.Writer) error {
	inProgress, err := listReassignments(ctx, client)
	if err != nil {
		return err
	}
	if len(inProgress.Topics) > 0 && !o.additional {
		return errors.New("other moves are in progress (see --list): wait for them, or add --additional to run these concurrently")
	}
	current, err := currentAssignment(ctx, client, topicsOf(moves)...)
	if err != nil {
		return err
	}
	if err := checkPartitionsExist(current, moves); err != nil {
		return err
	}
	before := reassignFile{Version: 1}
	for _, move := range moves {
		before.Partitions = append(before.Partitions, reassignment{Topic: move.Topic, Partition: move.Partition, Replicas: current[move.id()]})
	}
	fmt.Fprintln(out, "Current partition replica assignment")
	if err := json.NewEncoder(out).Encode(before); err != nil {
		return err
	}
	fmt.Fprintln(out, "Save this to use as the --reassignment-json-file option during rollback")
	if o.throttle >= 0 {
		if err := setThrottles(ctx, client, o.throttle, current, movesByPartition(inProgress), moves); err != nil {
			return err
		}
		fmt.Fprintf(out, "The moves are throttled to %d B/s. Run --verify when they are complete: it removes the throttle.\n", o.throttle)
	}
	if o.dirThrottle >= 0 {
		if err := throttleDirs(ctx, client, o.dirThrottle, moves); err != nil {
			return err
		}
	}
	if err := placeInDirs(ctx, client, moves); err != nil {
		return err
	}
	return o.alterMoves(ctx, client, moves, "Moving", out)
}

// checkPartitionsExist rejects moves of partitions that are not in the current assignment. For an
// unknown topic, it returns UNKNOWN_TOPIC_OR_PARTITION so that the caller can retry: the topic may
// be so new that the responding broker does not know it yet.
func checkPartitionsExist(current map[remote.Partition][]int32, moves []reassignment) error {
	known := map[string]bool{}
	for id := range current {
		known[id.Topic] = true
	}
	var missing []error
	for _, move := range moves {
		if _, there := current[move.id()]; there {
			continue
		}
		err := errors.New("the topic has no such partition")
		if !known[move.Topic] {
			err = kerr.UnknownTopicOrPartition
		}
		missing = append(missing, fmt.Errorf("%s: %w", move.id(), err))
	}
	return errors.Join(missing...)
}

func (o reassignOptions) cancelMoves(ctx context.Context, client *kgo.Client, moves []reassignment, out io.Writer) error {
	if err := o.alterMoves(ctx, client, moves, "Cancelled", out); err != nil || o.keepThrottles {
		return err
	}
	return clearThrottles(ctx, client, topicsOf(moves), out)
}

func (o reassignOptions) alterMoves(ctx context.Context, client *kgo.Client, moves []reassignment, verb string, out io.Writer) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis, req.AllowReplicationFactorChange = 30_000, !o.keepFactor
	for _, move := range moves {
		topic, partition := kmsg.NewAlterPartitionAssignmentsRequestTopic(), kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
		topic.Topic, partition.Partition = move.Topic, *move.Partition
		if o.execute {
			partition.Replicas = move.Replicas
		}
		topic.Partitions = append(topic.Partitions, partition)
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = remote.WithMessage(kerr.ErrorForCode(resp.ErrorCode), cmdutil.Deref(resp.ErrorMessage))
	}
	if err != nil {
		return err
	}
	var failed []error
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			id := remote.Partition{Topic: topic.Topic, Index: p.Partition}
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				failed = append(failed, fmt.Errorf("%s: %w", id, remote.WithMessage(err, cmdutil.Deref(p.ErrorMessage))))
				continue
			}
			fmt.Fprintf(out, "%s %s\n", verb, id)
		}
	}
	return errors.Join(failed...)
}

// listReassignments returns all reassignments in progress.
func listReassignments(ctx context.Context, client *kgo.Client) (*kmsg.ListPartitionReassignmentsResponse, error) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis = 30_000
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = remote.WithMessage(kerr.ErrorForCode(resp.ErrorCode), cmdutil.Deref(resp.ErrorMessage))
	}
	return resp, err
}

func movesByPartition(resp *kmsg.ListPartitionReassignmentsResponse) map[remote.Partition]kmsg.ListPartitionReassignmentsResponseTopicPartition {
	moves := map[remote.Partition]kmsg.ListPartitionReassignmentsResponseTopicPartition{}
	if resp == nil {
		return moves
	}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			moves[remote.Partition{Topic: topic.Topic, Index: p.Partition}] = p
		}
	}
	return moves
}

func (o reassignOptions) listMoves(ctx context.Context, client *kgo.Client, out io.Writer) error {
	resp, err := listReassignments(ctx, client)
	if err != nil {
		return err
	}
	if o.output == "json" {
		return json.NewEncoder(out).Encode(resp.Topics)
	}
	if len(resp.Topics) == 0 {
		fmt.Fprintln(out, "No partition reassignments found.")
	}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			fmt.Fprintf(out, "%s-%d: replicas: %s. adding: %s. removing: %s.\n", topic.Topic, p.Partition, cmdutil.JoinIDs(p.Replicas), cmdutil.JoinIDs(p.AddingReplicas), cmdutil.JoinIDs(p.RemovingReplicas))
		}
	}
	return nil
}

// currentAssignment returns the replicas of the topics' partitions. Topics that don't exist have none.
func currentAssignment(ctx context.Context, client *kgo.Client, topics ...string) (map[remote.Partition][]int32, error) {
	metadata, err := remote.Metadata(ctx, client, slices.Compact(slices.Sorted(slices.Values(topics)))...)
	if err != nil {
		return nil, err
	}
	replicas := map[remote.Partition][]int32{}
	for _, topic := range metadata.Topics {
		for _, p := range topic.Partitions {
			replicas[remote.Partition{Topic: cmdutil.Deref(topic.Topic), Index: p.Partition}] = p.Replicas
		}
	}
	return replicas, nil
}

// verifyMoves compares the partitions' replicas with their targets. If the cluster has no
// reassignment in progress, it removes the throttles.
func (o reassignOptions) verifyMoves(ctx context.Context, client *kgo.Client, moves []reassignment, out io.Writer) error {
	inProgress, err := listReassignments(ctx, client)
	if err != nil {
		return err
	}
	moving := movesByPartition(inProgress)
	replicas, err := currentAssignment(ctx, client, topicsOf(moves)...)
	if err != nil {
		return err
	}
	misplaced, err := misplacedReplicas(ctx, client, moves)
	if err != nil {
		return err
	}
	incomplete := 0
	for _, move := range moves {
		have, there := replicas[move.id()]
		_, isMoving := moving[move.id()]
		switch {
		case !there:
			fmt.Fprintf(out, "Partition %s does not exist.\n", move.id())
			incomplete++
		case isMoving:
			fmt.Fprintf(out, "Reassignment of partition %s is still in progress.\n", move.id())
			incomplete++
		case !slices.Equal(have, move.Replicas):
			fmt.Fprintf(out, "%s has the replicas %s, not %s.\n", move.id(), cmdutil.JoinIDs(have), cmdutil.JoinIDs(move.Replicas))
			incomplete++
		case len(misplaced[move.id()]) > 0:
			fmt.Fprintf(out, "%s is not in the directories of log_dirs yet on broker %s.\n", move.id(), cmdutil.JoinIDs(misplaced[move.id()]))
			incomplete++
		default:
			fmt.Fprintf(out, "Reassignment of partition %s is completed.\n", move.id())
		}
	}
	if len(moving)+len(misplaced) == 0 && !o.keepThrottles {
		if err := clearThrottles(ctx, client, topicsOf(moves), out); err != nil {
			return err
		}
	}
	if incomplete > 0 {
		return cmdutil.ExitError{Code: 1, Message: fmt.Sprintf("%d of %d moves are not complete", incomplete, len(moves))}
	}
	return nil
}
