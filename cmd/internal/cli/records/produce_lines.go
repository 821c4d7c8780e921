package records

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/recordsize"
	"odradek/broker/protocol/rejection"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/serde"
)

// lineProducer produces each line of its input as a record. It stops at the first line that fails,
// after the lines before it have been written.
type lineProducer struct {
	produceOptions
	// client produces batches of up to batchMax bytes. singleClient sends each larger record in a
	// batch of its own, and leaves it to the broker to reject the record if it is too large.
	client, singleClient *kgo.Client
	reasons              *rejection.Reasons
	batchMax             int
	limit                recordsize.Limit
	partitions           int // the topic's partition count
	encoders             map[serde.Part]*serde.Encoder

	mu                    sync.Mutex
	linesRead, linesAcked int
	failedLine            int // the first line that failed, or 0
	// lastSize is the size in bytes of the last record that was sent.
	lastSize int
	cause    error
	failed   chan struct{} // closed with the first failure
}

// Sizes in bytes.
const (
	// batchDefault is franz-go's batch size. It is below the default of max.message.bytes.
	batchDefault = 1_000_012
	// batchMin is the smallest batch size that franz-go accepts.
	batchMin = 512
	// batchSlack allows for the overhead that franz-go adds to a batch's size when it applies its
	// limit.
	batchSlack = 8
	// bufferBytes limits the records that wait for an acknowledgement. It is Kafka's buffer.memory.
	bufferBytes = 32 << 20
	// requestDefault is the default of a broker's socket.request.max.bytes.
	requestDefault = 100 << 20
)

// openBatchingClient creates a client whose batches are within the topic's limit.
func (p *lineProducer) openBatchingClient(ctx context.Context) (err error) {
	// Producing also works if the topic's limit is unknown, so don't wait long for the query.
	ctx, cancel := context.WithTimeout(ctx, remote.QuietPeriod)
	defer cancel()
	p.limit = recordsize.LimitOf(ctx, p.singleClient, p.topic)
	p.batchMax = min(cmp.Or(p.requestMax, batchDefault), cmp.Or(p.limit.Bytes, recordsize.Max))
	p.client, err = kgo.NewClient(append(slices.Clone(p.singleClient.Opts()),
		kgo.ProducerBatchMaxBytes(int32(max(p.batchMax, batchMin))), kgo.MaxBufferedBytes(max(bufferBytes, p.batchMax)))...)
	return err
}

// run produces the lines of standard input. It returns when every line is acknowledged, when a line
// fails, or when no acknowledgement arrives within --wait. After an interrupt, it stops reading and
// waits up to interruptGracePeriod for the records in flight.
func (p *lineProducer) run(command *cobra.Command) error {
	if err := p.checkPartitions(command.InOrStdin()); err != nil {
		return err
	}
	input := make(chan error, 1)
	// The goroutine may block on input forever. It ends with the process.
	go func() { input <- p.readLines(command.Context(), command.InOrStdin()) }()
	ctx, giveUp := context.WithCancelCause(context.Background())
	defer giveUp(nil)
	go func() { giveUp(p.watch(ctx, remote.RetrierOf(command))) }()
	defer context.AfterFunc(command.Context(), func() {
		time.AfterFunc(interruptGracePeriod, func() { giveUp(errInterrupted) })
	})()
	var readErr error
	select {
	case readErr = <-input:
	case <-p.failed:
	case <-ctx.Done():
	case <-command.Context().Done():
		// On a terminal, an interrupt is a normal end of input.
		if !cmdutil.ReadsTerminal(command.InOrStdin()) {
			readErr = errInterrupted
		}
	}
	if p.client.Flush(ctx) != nil || p.singleClient.Flush(ctx) != nil {
		readErr = context.Cause(ctx)
	}
	return p.finalError(readErr)
}

var errInterrupted = errors.New("interrupted")

// interruptGracePeriod is how long an interrupted command waits for acknowledgements.
const interruptGracePeriod = time.Second

// finalError returns the command's error, if any, with the number of acknowledged lines added.
func (p *lineProducer) finalError(err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failedLine > 0 {
		err = fmt.Errorf("line %d: %w", p.failedLine, p.cause)
	}
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w; lines acknowledged: %d of %d", err, p.linesAcked, p.linesRead)
}

// fail records that a line could not be written.
func (p *lineProducer) fail(line int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failedLine == 0 {
		close(p.failed)
	}
	if p.failedLine == 0 || line < p.failedLine {
		p.failedLine, p.cause = line, err
	}
}

// readLines sends every line until one fails or ctx ends.
func (p *lineProducer) readLines(ctx context.Context, input io.Reader) error {
	bytesMax, errTooLong := p.lineBytesMax()
	lines := newLineScanner(input, bytesMax)
	// An empty line is no JSON value, but --tombstone gives it a meaning.
	skipsEmpty := p.input == "json" || p.encoders[serde.Value] != nil && !p.tombstones
	number := 0
	for lines.Scan() {
		number++
		if ctx.Err() != nil || p.hasFailed() {
			return nil
		}
		if skipsEmpty && len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		record, err := p.record(ctx, bytes.Clone(lines.Bytes()))
		if err != nil {
			p.fail(number, err)
			return nil
		}
		if !p.send(ctx, number, record) {
			return nil
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		p.fail(number+1, errTooLong)
		return nil
	}
	return lines.Err()
}

// record parses a line into a record and applies the flags to it.
func (p *lineProducer) record(ctx context.Context, line []byte) (*kgo.Record, error) {
	record, messages, err := p.parse(line)
	if err != nil {
		return nil, err
	}
	if p.repartition {
		record.Partition = p.partition
	}
	if err := p.checkPartition(record.Partition); err != nil {
		return nil, err
	}
	if p.fixedKey != nil {
		record.Key = p.fixedKey
	}
	if len(record.Value) == 0 && p.tombstones {
		record.Value = nil
	}
	if !p.time.IsZero() {
		record.Timestamp = p.time
	}
	record.Headers = append(record.Headers, p.extraHeaders...)
	for _, part := range []serde.Part{serde.Key, serde.Value} {
		message, schema, flag := messages.ValueMessage, messages.ValueSchema, "--schema-id"
		if part == serde.Key {
			message, schema, flag = messages.KeyMessage, messages.KeySchema, "--schema-key-id"
		}
		encoder := p.encoders[part]
		if encoder == nil && schema != "" {
			return nil, fmt.Errorf("the %s was decoded with schema %s: add %s topic to serialize it, or remove the field %[1]s_schema to write JSON text", part, schema, flag)
		}
		if encoder == nil {
			continue
		}
		if err := encoder.UseMessage(message); err != nil {
			return nil, fmt.Errorf("%s_message: %w; to write another message, remove this field", part, err)
		}
		if err := encoder.Encode(ctx, record); err != nil {
			return nil, fmt.Errorf("the %s does not match its schema: %w", part, err)
		}
	}
	switch size := recordsize.Of(record); {
	case p.requestMax > 0 && size > p.requestMax:
		return nil, fmt.Errorf("the record has %d bytes with its batch header, which exceeds max.request.size=%d of the client configuration", size, p.requestMax)
	case p.codec == "none" && p.limit.ExceededBy(size):
		// Check the size here, because with acks=0 the broker would not report the error.
		return nil, tooLargeError(p.limit, size)
	}
	return record, nil
}

// tooLargeError returns the error for a record that exceeds a limit. The message includes
// MESSAGE_TOO_LARGE, because scripts search for it.
func tooLargeError(limit recordsize.Limit, size int) error {
	return remote.Reword(kerr.MessageTooLarge, kerr.MessageTooLarge.Message+": "+limit.Explain(size))
}

// send produces the record of line number, and reports whether the caller may send the next line.
func (p *lineProducer) send(ctx context.Context, number int, record *kgo.Record) bool {
	client, size := p.client, recordsize.Of(record)
	if size+batchSlack > p.batchMax || p.batchMax < batchMin {
		// This record goes through the other client, so flush the earlier records first. It must
		// not overtake them, or be written after one of them has failed.
		if client = p.singleClient; p.client.Flush(ctx) != nil || p.hasFailed() {
			return false
		}
	}
	p.mu.Lock()
	p.linesRead, p.lastSize = p.linesRead+1, size
	p.mu.Unlock()
	alone := p.sync || client == p.singleClient
	client.Produce(context.Background(), record, func(_ *kgo.Record, err error) {
		switch limit, tooLarge := p.limit.Rejected(err); {
		case tooLarge && alone:
			err = tooLargeError(limit, size)
		case tooLarge:
			err = remote.Reword(err, fmt.Sprintf("the batch with this record exceeds %s; --sync sends each record in a batch of its own", limit))
		case err != nil:
			err = remote.WithMessage(err, p.reasons.Message(record, err))
		}
		if err != nil {
			p.fail(number, err)
			return
		}
		p.mu.Lock()
		p.linesAcked++
		p.mu.Unlock()
	})
	return !alone || client.Flush(ctx) == nil
}

func (p *lineProducer) hasFailed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failedLine > 0
}

// watch monitors progress. It returns an error if lines are pending and none is acknowledged within
// --wait, and nil when ctx is done.
func (p *lineProducer) watch(ctx context.Context, retrier remote.Retrier) error {
	w, before := remote.Wait{Retrier: retrier}, 0
	for pause.For(ctx, remote.RetryInterval) {
		p.mu.Lock()
		written, pending := p.linesAcked, p.linesRead-p.linesAcked
		p.mu.Unlock()
		var cause error
		if pending > 0 && written == before {
			cause = p.stallCause(ctx)
		}
		before = written
		if err := w.Observe(cause); err != nil {
			return err
		}
	}
	return nil
}

// stallCause returns the most likely reason why records are not acknowledged.
func (p *lineProducer) stallCause(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, remote.QueryTimeout)
	defer cancel()
	resp, err := remote.Metadata(ctx, p.client, p.topic)
	if err != nil {
		return fmt.Errorf("no broker responds: %w", err)
	}
	topic := resp.Topics[0]
	if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
		return fmt.Errorf("topic %s: %w", p.topic, err)
	}
	if err := remote.CheckLeaders(p.topic, topic.Partitions, p.partition); err != nil {
		return err
	}
	if minISR := p.minInsyncReplicas(ctx); p.acks == "all" || p.acks == "-1" {
		for _, partition := range topic.Partitions {
			if minISR := min(minISR, len(partition.Replicas)); len(partition.ISR) < minISR && (p.partition < 0 || p.partition == partition.Partition) {
				return remote.Reword(kerr.NotEnoughReplicas, fmt.Sprintf("%s-%d has %d replicas in sync, and min.insync.replicas is %d (%s)",
					p.topic, partition.Partition, len(partition.ISR), minISR, kerr.NotEnoughReplicas.Message))
			}
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastSize > requestDefault {
		return fmt.Errorf("the broker does not acknowledge a record of %d bytes; check its socket.request.max.bytes, which is %d by default", p.lastSize, requestDefault)
	}
	return errors.New("the brokers do not acknowledge the records; odradek doctor finds causes such as a full disk")
}

// minInsyncReplicas returns the topic's min.insync.replicas, or 0 if it is unknown.
func (p *lineProducer) minInsyncReplicas(ctx context.Context) (minISR int) {
	const key = remote.MinISRKey
	req, resource := kmsg.NewPtrDescribeConfigsRequest(), kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ResourceName, resource.ConfigNames = kmsg.ConfigResourceTypeTopic, p.topic, []string{key}
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, p.client)
	if err != nil || len(resp.Resources) == 0 {
		return 0
	}
	for _, config := range resp.Resources[0].Configs {
		if config.Name == key {
			// An invalid number counts as unknown.
			_, _ = fmt.Sscan(strings.TrimSpace(cmdutil.Deref(config.Value)), &minISR)
		}
	}
	return minISR
}
