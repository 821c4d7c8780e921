package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

func transactionsCommand() *cobra.Command {
	command := &cobra.Command{Use: "transactions", Short: "List, describe and abort transactions, and find hanging ones"}
	command.AddCommand(txnListCommand(), txnDescribeCommand(), txnProducersCommand(), txnHangingCommand(), txnAbortCommand(), txnTerminateCommand())
	return command
}

// txnAction adds the connection flags and a RunE function to a subcommand of `odradek
// transactions`. RunE connects to the cluster and calls run, retrying transient errors.
func txnAction(command *cobra.Command, run func(ctx context.Context, client *kgo.Client, out io.Writer) error) *cobra.Command {
	command.Args = cmdutil.NoArgs
	seeds := remote.BootstrapFlags(command)
	command.RunE = func(command *cobra.Command, _ []string) error {
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return remote.RetrierOf(command).Run(command, client, nil, func(out io.Writer) error { return run(command.Context(), client, out) })
	}
	return command
}

func txnListCommand() *cobra.Command {
	longer, pattern := int64(-1), ""
	var output cmdutil.Format
	command := txnAction(&cobra.Command{
		Use: "list", Short: "List transactional IDs and their transaction states", Example: "  odradek transactions list --duration-filter 60000",
	}, func(ctx context.Context, client *kgo.Client, out io.Writer) error {
		matches, err := regexp.Compile("^(?:" + pattern + ")$")
		if err != nil {
			return fmt.Errorf("--transactional-id-pattern: %w", err)
		}
		listed, err := remote.ListTransactions(ctx, client, longer, nil)
		if err != nil {
			return err
		}
		listed = slices.DeleteFunc(listed, func(t kadm.ListedTransaction) bool { return pattern != "" && !matches.MatchString(t.TxnID) })
		if output == "json" {
			return json.NewEncoder(out).Encode(listed)
		}
		rows := cmdutil.NewTable(out, "TransactionalId", "Coordinator", "ProducerId", "TransactionState")
		for _, t := range listed {
			rows.Row(t.TxnID, t.Coordinator, t.ProducerID, t.State)
		}
		return rows.Flush()
	})
	command.Flags().Int64Var(&longer, "duration-filter", -1, "only transactions that are open for longer than this many milliseconds; -1: all")
	command.Flags().StringVar(&pattern, "transactional-id-pattern", "", "only transactional IDs that match this regular expression in full")
	cmdutil.OutputFlag(command.Flags(), &output)
	return command
}

func txnDescribeCommand() *cobra.Command {
	var id string
	var output cmdutil.Format
	command := txnAction(&cobra.Command{
		Use: "describe", Short: "Describe the transaction of a transactional ID", Example: "  odradek transactions describe --transactional-id payments-1",
	}, func(ctx context.Context, client *kgo.Client, out io.Writer) error {
		t, err := remote.DescribeTransaction(ctx, client, id)
		if err != nil {
			return err
		}
		if output == "json" {
			return json.NewEncoder(out).Encode(t)
		}
		var partitions []string
		t.Topics.Each(func(topic string, index int32) {
			partitions = append(partitions, remote.Partition{Topic: topic, Index: index}.String())
		})
		slices.Sort(partitions)
		start, duration := any("None"), any("None")
		if t.StartTimestamp >= 0 {
			start, duration = t.StartTimestamp, time.Now().UnixMilli()-t.StartTimestamp
		}
		rows := cmdutil.NewTable(out, "CoordinatorId", "TransactionalId", "ProducerId", "ProducerEpoch", "TransactionState", "TransactionTimeoutMs",
			"CurrentTransactionStartTimeMs", "TransactionDurationMs", "TopicPartitions")
		rows.Row(t.Coordinator, t.TxnID, t.ProducerID, t.ProducerEpoch, t.State, t.TimeoutMillis, start, duration, strings.Join(partitions, ","))
		return rows.Flush()
	})
	command.Flags().StringVar(&id, "transactional-id", "", "the transactional ID")
	cmdutil.Require(command, "transactional-id")
	cmdutil.OutputFlag(command.Flags(), &output)
	return command
}

func txnProducersCommand() *cobra.Command {
	broker, id := int32(-1), remote.Partition{}
	var output cmdutil.Format
	command := txnAction(&cobra.Command{
		Use: "describe-producers", Short: "Describe the active producers of a partition", Example: "  odradek transactions describe-producers --topic T --partition 0",
	}, func(ctx context.Context, client *kgo.Client, out io.Writer) error {
		producers, err := remote.DescribeProducers(ctx, client, broker, id)
		if err != nil {
			return err
		}
		if output == "json" {
			return json.NewEncoder(out).Encode(producers)
		}
		rows := cmdutil.NewTable(out, "ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence", "LastTimestamp", "CurrentTransactionStartOffset")
		for _, p := range producers {
			start := any("None")
			if p.CurrentTransactionStartOffset >= 0 {
				start = p.CurrentTransactionStartOffset
			}
			rows.Row(p.ProducerID, p.ProducerEpoch, p.CoordinatorEpoch, p.LastSequence, p.LastTimestamp, start)
		}
		return rows.Flush()
	})
	command.Flags().Int32Var(&broker, "broker-id", -1, "broker whose replica to query; -1: the leader")
	command.Flags().StringVar(&id.Topic, "topic", "", "the topic")
	command.Flags().Int32Var(&id.Index, "partition", 0, "the partition")
	cmdutil.Require(command, "topic", "partition")
	cmdutil.OutputFlag(command.Flags(), &output)
	return command
}

func txnHangingCommand() *cobra.Command {
	broker, partition, minutes, topic := int32(-1), int32(-1), int64(15), ""
	var output cmdutil.Format
	command := txnAction(&cobra.Command{
		Use:   "find-hanging",
		Short: "Find hanging transactions, which no coordinator will complete",
		Long: "Finds transactions that are open in a partition but unknown to their coordinator. They block read_committed consumers. Mirror topics are left out.\n" +
			"Abort one with: odradek transactions abort --topic T --partition P --start-offset OFFSET",
		Example: "  odradek transactions find-hanging --broker-id 1\n  odradek transactions find-hanging --topic T --max-transaction-timeout 60",
	}, func(ctx context.Context, client *kgo.Client, out io.Writer) error {
		switch {
		case topic == "" && broker < 0:
			return errors.New("--topic or --broker-id is required")
		case topic == "" && partition >= 0:
			return errors.New("--partition needs --topic")
		}
		partitions, err := partitionsToSearch(ctx, client, broker, topic, partition)
		if err != nil {
			return err
		}
		hanging, err := remote.FindHanging(ctx, client, broker, time.Now().Add(-time.Duration(minutes)*time.Minute), partitions)
		if err != nil {
			return err
		}
		if output == "json" {
			return json.NewEncoder(out).Encode(hanging)
		}
		rows := cmdutil.NewTable(out, "Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset", "LastTimestamp", "Duration(min)")
		for _, p := range hanging {
			open := int64(time.Since(time.UnixMilli(p.LastTimestamp)).Minutes())
			rows.Row(p.Topic, p.Partition, p.ProducerID, p.ProducerEpoch, p.CoordinatorEpoch, p.CurrentTransactionStartOffset, p.LastTimestamp, open)
		}
		return rows.Flush()
	})
	flags := command.Flags()
	flags.Int32Var(&broker, "broker-id", -1, "search only the partitions of this broker")
	flags.StringVar(&topic, "topic", "", "search only this topic")
	flags.Int32Var(&partition, "partition", -1, "with --topic: search only this partition")
	flags.Int64Var(&minutes, "max-transaction-timeout", 15, "minutes for which a transaction may be open; use the longest timeout of the producers")
	cmdutil.OutputFlag(command.Flags(), &output)
	return command
}

// partitionsToSearch returns the partitions that match the broker, topic and partition filters. An
// empty topic and a negative number match everything.
func partitionsToSearch(ctx context.Context, client *kgo.Client, broker int32, topic string, partition int32) ([]remote.Partition, error) {
	metadata, err := kadm.NewClient(client).Metadata(ctx, cmdutil.ListOf(topic)...)
	if err != nil {
		return nil, err
	}
	if broker >= 0 && !slices.Contains(metadata.Brokers.NodeIDs(), broker) {
		return nil, fmt.Errorf("--broker-id %d: the running brokers are %s", broker, cmdutil.JoinIDs(metadata.Brokers.NodeIDs()))
	}
	var partitions []remote.Partition
	for _, detail := range metadata.Topics.Sorted() {
		if detail.Err != nil {
			return nil, remote.TopicError(detail.Topic, detail.Err)
		}
		for _, p := range detail.Partitions.Sorted() {
			if (partition < 0 || p.Partition == partition) && (broker < 0 || slices.Contains(p.Replicas, broker)) {
				partitions = append(partitions, remote.Partition{Topic: p.Topic, Index: p.Partition})
			}
		}
	}
	if len(partitions) == 0 && partition >= 0 {
		return nil, fmt.Errorf("there is no replica of %s-%d to search; check --partition and --broker-id", topic, partition)
	}
	return partitions, nil
}

func txnAbortCommand() *cobra.Command {
	var dryRun cmdutil.DryRun
	id, start := remote.Partition{}, int64(-1)
	markers := kadm.TxnMarkers{ProducerID: -1, ProducerEpoch: -1, CoordinatorEpoch: -1}
	command := txnAction(&cobra.Command{
		Use:   "abort",
		Short: "Abort a hanging transaction in a partition",
		Long: "Aborts a hanging transaction in a partition, selected by its first offset or its producer. To abort a transaction that its coordinator still knows,\n" +
			"use odradek transactions force-terminate.",
		Example: "  odradek transactions abort --topic T --partition 0 --start-offset 100",
	}, func(ctx context.Context, client *kgo.Client, out io.Writer) error {
		if start >= 0 {
			producers, err := remote.DescribeProducers(ctx, client, -1, id)
			if err != nil {
				return err
			}
			at := slices.IndexFunc(producers, func(p remote.ActiveProducer) bool { return p.CurrentTransactionStartOffset == start })
			if at < 0 {
				return fmt.Errorf("%s has no open transaction that begins at offset %d", id, start)
			}
			markers.ProducerID, markers.ProducerEpoch, markers.CoordinatorEpoch = producers[at].ProducerID, int16(producers[at].ProducerEpoch), producers[at].CoordinatorEpoch
		}
		if mirrored, err := remote.IsMirrored(ctx, client, id.Topic, markers.ProducerID); err != nil {
			return err
		} else if mirrored {
			return fmt.Errorf("%s is a mirror topic, and its source may commit the transaction: end it there and let the mirror copy the result; "+
				"if the source is lost, odradek mirror promote aborts it", id.Topic)
		}
		if dryRun.Enabled {
			return dryRun.Print(out, fmt.Sprintf("abort the transaction of producer %d in %s", markers.ProducerID, id))
		}
		// The coordinator epoch is -1 if the producer has not completed a transaction yet.
		markers.CoordinatorEpoch = max(markers.CoordinatorEpoch, 0)
		markers.Topics = kadm.TopicsSet{}
		markers.Topics.Add(id.Topic, id.Index)
		responses, err := kadm.NewClient(client).WriteTxnMarkers(ctx, markers)
		if err != nil {
			return err
		}
		for _, resp := range responses.SortedPartitions() {
			if resp.Err != nil {
				return fmt.Errorf("%s: %w", id, resp.Err)
			}
		}
		fmt.Fprintf(out, "Aborted the transaction of producer %d in %s.\n", markers.ProducerID, id)
		return nil
	})
	flags := command.Flags()
	flags.StringVar(&id.Topic, "topic", "", "the topic")
	flags.Int32Var(&id.Index, "partition", 0, "the partition")
	flags.Int64Var(&start, "start-offset", -1, "first offset of the transaction")
	flags.Int64Var(&markers.ProducerID, "producer-id", -1, "producer ID, instead of --start-offset")
	flags.Int16Var(&markers.ProducerEpoch, "producer-epoch", -1, "with --producer-id: epoch of the producer")
	flags.Int32Var(&markers.CoordinatorEpoch, "coordinator-epoch", -1, "with --producer-id: epoch of the transaction's coordinator")
	cmdutil.Require(command, "topic", "partition")
	dryRun.AddFlag(flags)
	command.MarkFlagsOneRequired("start-offset", "producer-id")
	command.MarkFlagsMutuallyExclusive("start-offset", "producer-id")
	command.MarkFlagsRequiredTogether("producer-id", "producer-epoch", "coordinator-epoch")
	return command
}

func txnTerminateCommand() *cobra.Command {
	var dryRun cmdutil.DryRun
	var id string
	command := txnAction(&cobra.Command{
		Use:     "force-terminate",
		Aliases: []string{"forceTerminateTransaction"},
		Short:   "Abort the transaction of a transactional ID, and fence its producer",
		Example: "  odradek transactions force-terminate --transactional-id payments-1",
	}, func(ctx context.Context, client *kgo.Client, out io.Writer) error {
		// Check that the transactional ID exists, because InitProducerID would create it otherwise.
		if _, err := remote.DescribeTransaction(ctx, client, id); err != nil {
			return err
		}
		if dryRun.Enabled {
			return dryRun.Print(out, "abort any transaction of "+id+", and fence its producer")
		}
		req := kmsg.NewPtrInitProducerIDRequest()
		// The timeout is irrelevant, because no producer uses the new epoch.
		req.TransactionalID, req.TransactionTimeoutMillis = &id, 1
		resp, err := req.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			return fmt.Errorf("transactional id %s: %w", id, err)
		}
		fmt.Fprintf(out, "Terminated the transaction of %s.\n", id)
		return nil
	})
	command.Flags().StringVar(&id, "transactional-id", "", "the transactional ID")
	dryRun.AddFlag(command.Flags())
	cmdutil.Alias(command.Flags(), map[string]string{"transactionalId": "transactional-id"})
	cmdutil.Require(command, "transactional-id")
	return command
}
