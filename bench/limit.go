package bench

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"os/exec"
	"strings"
	"time"
)

// This file measures the machine's limit: a baseline for what the machine achieves when it only
// moves a workload's bytes, without a broker. A sink process receives batches on a connection and
// writes them to a file, without parsing or acknowledging them. It then sends the file back with
// sendfile.
//
// The batches have exactly the size that the "batches" client sends. A round size would be unfair,
// because file systems favour block-aligned writes, which no real log has. For a rate-limited
// workload, the baseline is a latency instead: the sink writes and acknowledges each record. The
// sink never calls fsync, even if the workload's topics require it, because the number of batches
// per fsync is up to the broker.

// The first byte of a connection to the sink selects the operation.
const (
	limitWrite byte = 'w' // write everything up to EOF, and respond with the size as an int64
	limitRead  byte = 'r' // send the file
	limitEcho  byte = 'e' // like limitWrite, but respond only with one byte per batch
)

// ServeLimit runs the sink, the server side of the baseline measurement (see [Workload.Limit]). It
// serves one connection at a time until ctx is done.
func ServeLimit(ctx context.Context, listener net.Listener, file *os.File, batchBytes int) error {
	stop := context.AfterFunc(ctx, func() { listener.Close() })
	defer stop()
	for {
		conn, err := listener.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		err = serveLimit(conn, file, batchBytes)
		if closeErr := conn.Close(); err == nil {
			err = closeErr
		}
		if err != nil {
			return err
		}
	}
}

func serveLimit(conn net.Conn, file *os.File, batchBytes int) error {
	buf := make([]byte, batchBytes)
	if _, err := io.ReadFull(conn, buf[:1]); err != nil {
		return err
	}
	switch buf[0] {
	case limitRead:
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return err
		}
		_, err := io.Copy(conn, file) // sendfile, on Linux
		return err
	case limitEcho:
		return echo(conn, file, buf)
	}
	for at := int64(0); ; {
		n, err := io.ReadFull(conn, buf)
		if _, err := file.WriteAt(buf[:n], at); err != nil {
			return err
		}
		at += int64(n)
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return binary.Write(conn, binary.BigEndian, at)
		case err != nil:
			return err
		}
	}
}

// LimitBatchBytes returns the batch size for the baseline. For a rate-limited workload, it is the
// size of one record.
func (w Workload) LimitBatchBytes() (int, error) {
	w = w.withDefaults()
	switch {
	case w.Rate > 0:
		return w.MeanBytes(), nil
	case w.Client != clientBatches:
		return int(w.BatchBytes), nil
	}
	batch, _, err := makeBatch(newPayload(w), int(w.BatchBytes))
	return len(batch), err
}

// MeanBytes returns the mean size of a value.
func (w Workload) MeanBytes() int {
	if w.Sample != nil {
		return int(w.Sample.ValueBytes) / w.Sample.Records
	}
	if len(w.RecordSizes) == 0 {
		return (w.RecordBytes + max(w.RecordBytes, w.RecordBytesMax)) / 2
	}
	bytes, shares := 0.0, 0.0
	for _, each := range w.RecordSizes {
		bytes, shares = bytes+float64(each.Bytes)*each.Share, shares+each.Share
	}
	return int(bytes / shares)
}

// Limit measures the machine's baseline for the workload: it transfers the same volume in batches
// of the same size, but to a sink process instead of a broker. command must start the sink (see
// [ServeLimit]), which must print its address.
func (w Workload) Limit(ctx context.Context, command *exec.Cmd) (*Result, error) {
	w, err := w.Checked()
	if err != nil {
		return nil, err
	}
	if w.MeanBytes() == 0 {
		return nil, errors.New("the workload's values are empty, so there is nothing to measure")
	}
	out, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := command.Start(); err != nil {
		return nil, err
	}
	defer func() {
		_ = command.Process.Kill() // the sink holds no data worth keeping
		_ = command.Wait()
	}()
	address, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return nil, fmt.Errorf("the sink process did not print its address: %w", err)
	}
	address = strings.TrimSpace(address)
	result := &Result{Workload: w, Began: time.Now().UTC(), Machine: ThisMachine()}
	pids := []int{command.Process.Pid}
	if w.Rate > 0 {
		timed := newRecorder()
		if result.Produce, err = w.limitPart(ctx, pids, address, timed, w.paced); err != nil {
			return nil, fmt.Errorf("echo: %w", err)
		}
		result.Broker = result.Produce.Broker
		result.latencies(timed, newRecorder())
		return result, nil
	}
	if result.Produce, err = w.limitPart(ctx, pids, address, newRecorder(), w.fill); err != nil {
		return nil, fmt.Errorf("sink: %w", err)
	}
	result.Broker = result.Produce.Broker
	if w.Read == readNone {
		return result, nil
	}
	if result.Consume, err = w.limitPart(ctx, pids, address, newRecorder(), w.drain); err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	result.Broker = result.Consume.Broker
	result.Broker.CPUSeconds += result.Produce.Broker.CPUSeconds
	return result, nil
}

// limitPart connects to the sink and measures one transfer. move performs the transfer and records
// its progress in done.
func (w Workload) limitPart(ctx context.Context, pids []int, address string, done *recorder, move func(context.Context, *net.TCPConn, *recorder) error) (Part, error) {
	gauge, err := newGauge(pids, nil)
	if err != nil {
		return Part{}, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return Part{}, err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if err := move(ctx, conn.(*net.TCPConn), done); err != nil {
		return Part{}, errors.Join(context.Cause(ctx), err)
	}
	threads := 1
	if w.Rate > 0 {
		threads = 2 // one sends, and one reads the acknowledgements
	}
	return gauge.read(done, w.Rate, threads)
}

// countBytes records in done that bytes were just transferred.
func (w Workload) countBytes(done *recorder, bytes int64) {
	done.add(bytes/int64(w.MeanBytes()), bytes, time.Now())
}

// fill sends batches to the sink until it has sent the total size of the workload's values, or the
// workload's duration has passed.
func (w Workload) fill(_ context.Context, conn *net.TCPConn, done *recorder) error {
	total := int64(math.MaxInt64)
	if w.Records > 0 {
		total = w.Records * int64(w.MeanBytes())
	}
	size, err := w.LimitBatchBytes()
	if err != nil {
		return err
	}
	buf := make([]byte, size)
	if _, err := conn.Write([]byte{limitWrite}); err != nil {
		return err
	}
	sent := int64(0)
	for began := time.Now(); sent < total && (w.Seconds == 0 || time.Since(began) < duration(w.Seconds)); {
		n, err := conn.Write(buf[:min(int64(len(buf)), total-sent)])
		if err != nil {
			return err
		}
		sent += int64(n)
	}
	if err := conn.CloseWrite(); err != nil {
		return err
	}
	var written int64
	if err := binary.Read(conn, binary.BigEndian, &written); err != nil {
		return err
	}
	if written != sent {
		return fmt.Errorf("%d of %d bytes were written", written, sent)
	}
	w.countBytes(done, sent)
	return nil
}

// drain reads the sink's file back and discards the data.
func (w Workload) drain(_ context.Context, conn *net.TCPConn, done *recorder) error {
	if _, err := conn.Write([]byte{limitRead}); err != nil {
		return err
	}
	read, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{conn}, make([]byte, 256<<10))
	w.countBytes(done, read)
	return err
}
