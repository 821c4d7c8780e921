package main

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"os"
	"time"
)

var (
	acks        = flag.Int("acks", -1, "acks of the payments")
	commitFirst = flag.Bool("commit-first", false, "commit each order before it is processed")
)

// pipeline lets app-1 produce orders, and app-2 copy them to payments. It encodes the oldest versions
// of the requests by hand, and retries without idempotence.
func pipeline() {
	if must(os.Hostname()) == "app-1" {
		var orders connection
		for n := range 50 {
			orders.produce("orders", -1, newBatch(fmt.Sprintf("order-%02d", n)))
			time.Sleep(100 * time.Millisecond)
		}
		return
	}
	var orders, payments, group connection
	const findCoordinator, offsetFetch, offsetCommit, fetch = 10, 9, 8, 1
	group.call(findCoordinator, 0, 0, "billing") // creates the offsets topic
	offset := max(0, int64(binary.BigEndian.Uint64(group.call(offsetFetch, 1, 30, "billing", int32(1), "orders", int32(1), int32(0))[20:])))
	commit := func() {
		group.call(offsetCommit, 2, 20, "billing", int32(-1), "", int64(-1), int32(1), "orders", int32(1), int32(0), offset, "")
	}
	for {
		response := orders.call(fetch, 4, 24, int32(-1), int32(300), int32(1), int32(1<<20), int8(0), int32(1), "orders", int32(1), int32(0), offset, int32(1<<20))
		batch := response[50:]
		if len(batch) == 0 {
			continue
		}
		if offset++; *commitFirst {
			commit()
		}
		time.Sleep(100 * time.Millisecond)
		payments.produce("payments", int16(*acks), append(make([]byte, 8), batch[8:12+binary.BigEndian.Uint32(batch[8:])]...))
		commit()
	}
}

// A connection finds the broker that accepts a request by trying each in turn.
type connection struct{ net.Conn }

// call repeats a request until the error code at a position of the response is zero.
func (c *connection) call(key, version int16, errorAt int, fields ...any) []byte {
	request := encode(encode(append([]any{key, version, int32(1), "service"}, fields...)...))
	for ; ; time.Sleep(20 * time.Millisecond) {
		if c.Conn == nil {
			if c.Conn, _ = net.DialTimeout("tcp", "127.0.0.1:9092", time.Second); c.Conn == nil {
				continue
			}
		}
		var size uint32
		c.SetDeadline(time.Now().Add(time.Second))
		if _, err := c.Write(request); err == nil && binary.Read(c, binary.BigEndian, &size) == nil {
			response := make([]byte, size)
			if _, err := io.ReadFull(c, response); err == nil && binary.BigEndian.Uint16(response[4+errorAt:]) == 0 {
				return response[4:]
			}
		}
		c.Close()
		c.Conn = nil
	}
}

func (c *connection) produce(topic string, acks int16, batch []byte) {
	c.call(0, 3, 14+len(topic), int16(-1), acks, int32(300), int32(1), topic, int32(1), int32(0), batch)
}

// newBatch returns a batch of one record with a key and no value.
func newBatch(key string) []byte {
	now := time.Now().UnixMilli()
	record := append(append([]byte{byte(2 * (6 + len(key))), 0, 0, 0, byte(2 * len(key))}, key...), 0, 0)
	body := append(encode(int16(0), int32(0), now, now, int64(-1), int16(-1), int32(-1), int32(1)), record...)
	return append(encode(int64(0), int32(9+len(body)), int32(-1), int8(2), crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))), body...)
}

func encode(fields ...any) []byte {
	var out bytes.Buffer
	for _, field := range fields {
		switch value := field.(type) {
		case string:
			out.Write(append(encode(int16(len(value))), value...))
		case []byte:
			out.Write(append(encode(int32(len(value))), value...))
		default:
			check(binary.Write(&out, binary.BigEndian, value))
		}
	}
	return out.Bytes()
}
