package records

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/clamp"
	"odradek/broker/protocol/recordsize"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

// consumer is a run of `odradek consume`.
type consumer struct {
	*consumeOptions
	// client fetches the records. admin has connections of its own, so that its requests do not
	// queue behind long polls.
	client, admin *kgo.Client
	retrier       remote.Retrier
	throttle      throttle

	stdout io.Writer
	out    *bufio.Writer
	// sharesTerminal is set unless the output goes to a file. Records could then be appended to the
	// progress line.
	sharesTerminal bool
	status         *status

	plan    map[string]topicPlan       // by topic; nil until it is needed
	next    map[remote.Partition]int64 // the offset after the last record or marker received
	started map[remote.Partition]bool  // the partitions that have returned a record
	printed int
}

// exitBrokenPipe is the exit code that shells report for a process that SIGPIPE has killed.
const exitBrokenPipe = 141

func consume(command *cobra.Command, r *remote.Cluster, o *consumeOptions) (err error) {
	c := &consumer{
		consumeOptions: o, retrier: remote.RetrierOf(command), stdout: command.OutOrStdout(), status: newStatus(command.ErrOrStderr()),
		next: map[remote.Partition]int64{}, started: map[remote.Partition]bool{},
	}
	// Each record is garbage once it is printed, so the default would collect after nearly every fetch.
	if os.Getenv("GOGC") == "" {
		defer debug.SetGCPercent(debug.SetGCPercent(400))
	}
	c.out, c.sharesTerminal = bufio.NewWriterSize(cmdutil.Escaped(c.stdout), 1<<20), !isRegularFile(c.stdout)
	c.retrier.Stderr, c.schemas.warn = c.status, c.status.warnOnce
	defer c.status.clear()
	if c.admin, err = r.Connect(command, kgo.BrokerMaxReadBytes(recordsize.Max), kgo.WithHooks(&c.throttle)); err != nil {
		return err
	}
	defer c.admin.Close()
	if o.topic != "" {
		if _, err := r.RequireTopic(command, c.admin, o.topic, o.partition); err != nil {
			return err
		}
	}
	// SIGPIPE would kill the process before it has left its group.
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	defer signal.Stop(brokenPipe)
	err = c.run(command.Context(), r)
	switch err = cmp.Or(err, c.out.Flush()); {
	case errors.Is(err, syscall.EPIPE):
		return cmdutil.ExitError{Code: exitBrokenPipe}
	case errors.Is(err, context.Canceled) && o.span.bounded:
		return incomplete(errInterrupted)
	case errors.Is(err, context.Canceled):
		return nil
	}
	return err
}

func incomplete(cause error) error { return fmt.Errorf("the output is incomplete: %w", cause) }

func isRegularFile(out io.Writer) bool {
	file, ok := out.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode().IsRegular()
}

func (c *consumer) run(ctx context.Context, r *remote.Cluster) (err error) {
	if c.span.bounded || c.assignsOffsets() {
		if err := c.makePlan(ctx); err != nil {
			return err
		}
	}
	if c.span.bounded {
		if c.status.total = c.countUnread(); c.status.total == 0 {
			return nil
		}
	}
	if c.span.last > 0 {
		return c.printLast(ctx)
	}
	if c.client, err = kgo.NewClient(slices.Concat(c.admin.Opts(), c.clientOptions(r))...); err != nil {
		return err
	}
	defer c.client.Close()
	if c.assignsOffsets() {
		c.assignPlan()
	}
	if err = c.poll(ctx); errors.Is(err, syscall.EPIPE) {
		c.membership.abandoned.Store(true)
	}
	if c.group == "" || c.membership.abandoned.Load() {
		return err
	}
	// The command's context is already cancelled after an interrupt.
	ctx, cancel := context.WithTimeout(context.Background(), remote.QueryTimeout)
	defer cancel()
	commitErr := remote.GroupError(c.group, c.membership.starts.commit(ctx, c.client))
	if errors.Is(err, context.Canceled) {
		return cmp.Or(commitErr, err)
	}
	return errors.Join(err, commitErr)
}

const (
	// checkInterval is how often the consumer checks that every partition has a leader and, if no
	// records arrive, whether any are left.
	checkInterval = time.Second
	// pollMin is the shortest poll. With an expired context, a poll would not even return the
	// records that have arrived.
	pollMin = 10 * time.Millisecond
	// markedRecordsMax is how many records a member of a group prints before it marks them for a commit.
	// If the output fails, as when a terminal closes, the group reads at most that many again.
	markedRecordsMax = 500
	// discoveryInterval is how often a consumer with assigned offsets looks for new partitions.
	discoveryInterval = 30 * time.Second
)

// poll prints records until --until, --max-messages or --timeout-ms is reached, or the command is
// interrupted. It warns about partitions without a leader, and returns an error in these cases:
//   - the partitions have never all had a leader when --wait expires;
//   - a partition has no leader, or its leader can't read it, when --timeout-ms expires;
//   - the read has an end or has timed out, and the records that are left don't arrive in --wait.
func (c *consumer) poll(ctx context.Context) error {
	outage, stall := remote.Wait{Retrier: c.retrier}, remote.Wait{Retrier: c.retrier}
	lastRecord, lastCheck, lastDiscovery := time.Now(), time.Now(), time.Now()
	failures := fetchErrors{unreadable: map[string]error{}}
	idleMax := c.idleMax()
	for {
		wait := checkInterval
		if stall.Start.IsZero() {
			wait = min(wait, max(idleMax-time.Since(lastRecord), pollMin))
		}
		received, err := c.pollOnce(ctx, wait, &failures)
		if err != nil || c.isFull() || c.span.bounded && c.status.read == c.status.total {
			return err
		}
		if received {
			lastRecord, stall.Start = time.Now(), time.Time{}
		}
		idle := time.Since(lastRecord) >= idleMax
		if time.Since(lastCheck) < checkInterval && (!idle || !stall.Start.IsZero()) {
			continue
		}
		// Without a timeout, nothing else would end a read of an idle topic.
		if idleMax == clamp.Forever && isClosedPipe(c.stdout) {
			c.membership.abandoned.Store(true)
			return nil
		}
		if c.assignsOffsets() && !c.span.bounded && c.partition < 0 && time.Since(lastDiscovery) >= discoveryInterval {
			c.assignNewPartitions(ctx)
			lastDiscovery = time.Now()
		}
		unavailable := c.checkAvailable(ctx)
		if idle {
			if done, err := c.onIdle(ctx, &stall, cmp.Or(unavailable, failures.unread())); done {
				return err
			}
		} else if err := outage.Observe(unavailable); err != nil {
			return err
		}
		if lastCheck = time.Now(); unavailable == nil {
			// Once all partitions have been available, the consumer waits out any later outage.
			outage.Timeout = remote.NoTimeout
		}
	}
}

// idleMax returns how long no records may arrive before the consumer checks whether it is done.
func (c *consumer) idleMax() time.Duration {
	switch {
	case c.timeoutMs > 0:
		return clamp.Duration(int64(c.timeoutMs), time.Millisecond)
	case c.span.bounded:
		return checkInterval
	}
	return clamp.Forever
}

// onIdle decides whether the command ends after a time without records. cause is the known reason
// for their absence, if any.
func (c *consumer) onIdle(ctx context.Context, stall *remote.Wait, cause error) (done bool, err error) {
	onlyNew := c.span.start.kind == atEnd && c.group == ""
	if c.timeoutMs > 0 && (cause != nil || onlyNew) {
		return true, cause
	}
	if c.plan == nil {
		if err := c.makePlan(ctx); err != nil {
			return true, err
		}
	}
	if cause == nil && c.throttle.isActive() && c.countUnread() > 0 {
		c.status.warnOnce("a quota slows down the read")
		stall.Start = time.Now()
		return false, nil
	}
	if cause == nil {
		checkCtx, cancel := context.WithTimeout(ctx, max(c.retrier.Timeout, remote.QueryTimeout))
		defer cancel()
		if cause = c.checkComplete(checkCtx); cause == nil || errors.Is(cause, errDeleted) {
			return true, cause
		}
	}
	if c.client.BufferedFetchRecords() > 0 {
		return false, nil // They have arrived during the check.
	}
	if err := stall.Observe(cause); err != nil {
		return true, incomplete(err)
	}
	return false, nil
}

// pollOnce prints the records that arrive within wait, and reports whether there were any.
func (c *consumer) pollOnce(ctx context.Context, wait time.Duration, failures *fetchErrors) (received bool, err error) {
	pollCtx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	recordsMax := 0 // no limit
	if c.group != "" {
		recordsMax = markedRecordsMax
	}
	fetches := c.client.PollRecords(pollCtx, recordsMax)
	if err := cmp.Or(ctx.Err(), failures.observe(fetches)); err != nil {
		return false, err
	}
	var passed []*kgo.Record
	var offsets int64
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if err != nil || len(p.Records) == 0 {
			return
		}
		id := remote.Partition{Topic: p.Topic, Index: p.Partition}
		before := c.remaining(id).From
		var last *kgo.Record
		if last, err = c.printPartition(id, p.FetchPartition); last != nil {
			passed = append(passed, last)
		}
		offsets += c.remaining(id).From - before
	})
	if err := c.out.Flush(); err != nil {
		return false, err
	}
	// In a group, the records may be committed now that they are printed, even if a later one has failed.
	c.client.MarkCommitRecords(passed...)
	c.status.advance(offsets)
	return len(passed) > 0, err
}

// printPartition prints the selected ones of a partition's fetched records. It returns the last
// record or marker that it has passed, if any, also with an error.
func (c *consumer) printPartition(id remote.Partition, p kgo.FetchPartition) (last *kgo.Record, err error) {
	if err := c.checkRetained(id, min(p.LogStartOffset, p.Records[0].Offset)); err != nil {
		return nil, err
	}
	end, start := c.remaining(id).To, c.span.start
	for _, r := range p.Records {
		if c.isFull() || c.span.bounded && r.Offset >= end {
			break
		}
		if r.Attrs.IsControl() {
			last = r
			continue
		}
		if start.kind == atOffset && !c.started[id] {
			if c.started[id] = true; r.Offset != start.n {
				c.status.warnOnce(fmt.Sprintf("%s-%d has no record at offset %d; starting at offset %d", id.Topic, id.Index, start.n, r.Offset))
			}
		}
		matches, err := c.filter.matches(r)
		if matches {
			err = c.print(r)
		}
		if err != nil {
			return last, err
		}
		last = r
	}
	if c.next[id] = p.Records[len(p.Records)-1].Offset + 1; c.span.bounded && c.next[id] >= end {
		c.client.PauseFetchPartitions(map[string][]int32{id.Topic: {id.Index}})
	}
	return last, nil
}

// isFull reports whether --max-messages is reached.
func (c *consumer) isFull() bool { return c.maxMessages > 0 && c.printed >= c.maxMessages }

func (c *consumer) print(r *kgo.Record) error {
	c.printed++ // As in Kafka's tool, a skipped record counts too.
	line, err := c.append(c.out.AvailableBuffer(), r)
	if err != nil {
		if !c.skipErrors || errors.Is(err, remote.ErrRegistryAccess) {
			return err
		}
		fmt.Fprintf(c.status, "odradek: skipped %v\n", err)
	}
	if c.sharesTerminal {
		c.status.clear()
	}
	_, err = c.out.Write(line)
	return err
}

// checkAvailable returns an error if one of the selected partitions cannot be read at the moment.
func (c *consumer) checkAvailable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, remote.QueryTimeout)
	defer cancel()
	topics := cmdutil.ListOf(c.topic)
	if c.include != "" {
		topics = c.client.GetConsumeTopics()
	}
	resp, err := remote.Metadata(ctx, c.admin, topics...)
	if err != nil {
		return fmt.Errorf("no broker responds: %w", err)
	}
	for _, topic := range resp.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return remote.TopicError(cmdutil.Deref(topic.Topic), err)
		}
		if err := remote.CheckLeaders(cmdutil.Deref(topic.Topic), topic.Partitions, c.partition); err != nil {
			return err
		}
	}
	return nil
}

// throttle tracks until when a quota delays the command. That time does not count toward --wait.
type throttle struct{ untilMs atomic.Int64 }

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (t *throttle) OnBrokerThrottle(_ kgo.BrokerMetadata, delay time.Duration, _ bool) {
	t.untilMs.Store(max(t.untilMs.Load(), time.Now().Add(delay).UnixMilli()))
}

func (t *throttle) isActive() bool { return time.Now().UnixMilli() < t.untilMs.Load() }
