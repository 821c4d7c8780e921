//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/bench/internal/rawconn"
	"odradek/broker/protocol/fetchrpc"
)

const (
	recordsTopic = "records"
	valueBytes   = 1000
	batchBytes   = 64 << 10
	// fetchBytes is the default of a consumer's max.partition.fetch.bytes.
	fetchBytes = 1 << 20
	// fetchVersion is the last version that names topics and has no tagged fields.
	fetchVersion = 11
	// stallTime is the time without progress after which a run has failed.
	stallTime = 2 * time.Minute
)

type listOffsets func(*kadm.Client, context.Context, ...string) (kadm.ListedOffsets, error)

var earliest, earliestLocal, latest listOffsets = (*kadm.Client).ListStartOffsets, (*kadm.Client).ListLocalLogStartOffsets, (*kadm.Client).ListEndOffsets

// offsets returns the sum of some offset over the partitions of recordsTopic.
func (r *run) offsets(list listOffsets) (sum int64, err error) {
	offsets, err := list(kadm.NewClient(r.client), r.ctx, recordsTopic)
	offsets.Each(func(o kadm.ListedOffset) { sum += max(o.Offset, 0) })
	return sum, cmp.Or(err, offsets.Error())
}

// read fetches the offsets of partition 0 before end from its leader, one request at a time like a
// consumer, and returns the size of their batches. It parses only batch headers and reuses its
// buffer, so that it leaves the CPU to the broker.
func read(address, topic string, end int64) (bytes int64, err error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	req := fetchrpc.Request(500*time.Millisecond, fetchrpc.From{Topic: topic, MaxBytes: fetchBytes})
	req.Version = fetchVersion
	offset := &req.Topics[0].Partitions[0].FetchOffset
	reader, resp := rawconn.Reader{In: conn, Buffer: make([]byte, 2*fetchBytes)}, new(kmsg.FetchResponse)
	for size := int64(1); *offset < end; bytes += size {
		if size > 0 {
			if err := conn.SetDeadline(time.Now().Add(stallTime)); err != nil {
				return 0, err
			}
		}
		batches, err := fetch(conn, &reader, req, resp)
		if err == nil {
			size, *offset, err = skipBatches(batches, *offset, end)
		}
		if err != nil {
			return 0, fmt.Errorf("fetch offset %d: %w", *offset, err)
		}
	}
	return bytes, nil
}

// fetch returns the batches for a request of one partition. They are part of the reader's buffer.
func fetch(conn net.Conn, reader *rawconn.Reader, req *kmsg.FetchRequest, resp *kmsg.FetchResponse) ([]byte, error) {
	if err := reader.RoundTrip(conn, req, resp, len(reader.Buffer)); err != nil {
		return nil, err
	}
	result, err := fetchrpc.Partition(resp)
	if err != nil {
		return nil, err
	}
	return result.RecordBatches, kerr.ErrorForCode(result.ErrorCode)
}

// skipBatches returns the size of the complete batches before the offset end, and the offset after
// them. They must start at offset and have no gaps.
func skipBatches(batches []byte, offset, end int64) (size, next int64, err error) {
	const lengthAt, lengthEnd, lastDeltaAt, headerBytes = 8, 12, 23, 61
	for len(batches) >= headerBytes && offset < end {
		length := lengthEnd + int64(binary.BigEndian.Uint32(batches[lengthAt:]))
		if length > int64(len(batches)) {
			break // Kafka may cut the last batch
		}
		if base := int64(binary.BigEndian.Uint64(batches)); base != offset {
			return 0, offset, fmt.Errorf("got a batch at offset %d", base)
		}
		offset += int64(binary.BigEndian.Uint32(batches[lastDeltaAt:])) + 1
		size, batches = size+length, batches[length:]
	}
	return size, offset, nil
}
