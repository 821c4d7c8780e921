package undo

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/cmd/internal/cli/remote"
)

// This file finds the producers that can't keep running while two topics are exchanged.

const (
	// transactionQuiet is how long after its last write a transactional producer counts as running.
	transactionQuiet = 10 * time.Second
	// drainTime lets the writes that a leader accepted just before the hold reach its log.
	drainTime = 500 * time.Millisecond
	// Appending a topic of more than heldRecordsMax or heldBytesMax may take longer than
	// changes.HoldDelayMax, after which some clients soon give up.
	heldRecordsMax = 1_000_000
	heldBytesMax   = 128 << 20
	// franzGo is the name that this library reports. It never adopts another topic ID for a name.
	franzGo = "kgo"
)

// checkPartitionCount adds a conflict if the numbers differ. No broker knows whether an idle producer has
// cached the newer one.
func (u *undoer) checkPartitionCount(topic string, newer, restored int) {
	if newer != restored {
		addf(&u.Conflicts, "The newer %s has %d partitions, and the deleted one has %d. Running producers keep the former number for minutes, and would write keys to the wrong partitions. "+
			"Stop all producers of %[1]s, add --force, and start them again afterwards. Keys that neither topic shows a partitioner for are placed by %[4]s, unless you add --partitioner.",
			topic, newer, restored, likeliestPartitioner)
	}
}

// checkProducers adds a conflict for each kind of connected producer that would lose records. large is set
// if the hold would be long.
func (u *undoer) checkProducers(ctx context.Context, topic string, large bool) error {
	producers, err := u.listProducers(ctx, topic)
	byReason := map[string][]string{}
	for _, p := range producers {
		var reason string
		switch {
		case p.Unacknowledged:
			reason = "They use acks=0, so they don't retry when the partitions get other leaders."
		case p.Software == franzGo:
			reason = "They use franz-go, which fails when a name gets another topic ID."
		case large:
			reason = "The newer topic is so large that their retries may end before it is appended."
		default:
			continue
		}
		byReason[reason] = append(byReason[reason], fmt.Sprintf("%q at %s", p.ClientID, p.Host))
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		clients := slices.Compact(slices.Sorted(slices.Values(byReason[reason])))
		addf(&u.Conflicts, "Stop these producers of %s, and start them again afterwards: %s. %s", topic, strings.Join(clients, ", "), reason)
	}
	return err
}

// findTransactionalProducers adds a conflict if a rename could abort a part of a transaction.
func (u *undoer) findTransactionalProducers(ctx context.Context, topic string) {
	ctx, cancel := context.WithTimeout(ctx, remote.QueryTimeout)
	defer cancel()
	described, err := kadm.NewClient(u.client).DescribeProducers(ctx, kadm.TopicsSet{topic: nil})
	described.EachPartition(func(p kadm.DescribedProducersPartition) { err = cmp.Or(err, p.Err) })
	running := func(p kadm.DescribedProducer) bool {
		return p.CurrentTxnStartOffset >= 0 || p.CoordinatorEpoch >= 0 && time.Since(time.UnixMilli(p.LastTimestamp)) < transactionQuiet
	}
	const risk = "The records of a transaction that is open during the rename are aborted there, even if it commits."
	if slices.ContainsFunc(described.SortedProducers(), running) {
		addf(&u.Conflicts, "Transactional producers write to %s. Stop them, and wait %s. %s", topic, transactionQuiet, risk)
	} else if err != nil {
		addf(&u.Conflicts, "Listing the producers of %s failed: %v. %s", topic, err, risk)
	}
}

// drain waits until the last writes to the held topic that has t's name are acknowledged. A producer whose
// write the exchange interrupts would send it to the restored topic too. drain fails if a producer or a
// record has caused a conflict since the plan, because this is the last moment to refuse.
func (u *undoer) drain(ctx context.Context, t *keptTopic) error {
	pause.For(ctx, drainTime)
	err := u.retrier.Do(ctx, u.client, nil, func() error { return u.checkReplicated(ctx, t.Name) })
	if err != nil || u.force {
		return err
	}
	now := u.newPart()
	now.findTransactionalProducers(ctx, t.Name)
	if err = now.previewAppend(ctx, t); err == nil && len(now.Conflicts) > 0 {
		return fmt.Errorf("%s was not replaced because of a conflict: %s", t.Name, now.Conflicts[0])
	}
	return err
}

// checkReplicated returns a transient error while a leader has records above its high watermark.
func (u *undoer) checkReplicated(ctx context.Context, topic string) error {
	_, marks, err := u.bounds(ctx, topic)
	if err != nil {
		return err
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.Topics = -2, []kmsg.ListOffsetsRequestTopic{{Topic: topic}} // Kafka's ID for reading the log's end
	for index := range marks {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: index, CurrentLeaderEpoch: -1, Timestamp: -1})
	}
	resp, err := req.RequestWith(ctx, u.client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			} else if p.Offset > marks[p.Partition].Offset {
				return remote.Reword(remote.ErrNoLeader, fmt.Sprintf("the last records of %s-%d are not replicated yet", topic, p.Partition))
			}
		}
	}
	return nil
}
