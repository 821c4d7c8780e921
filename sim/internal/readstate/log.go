package readstate

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path"
	"strconv"
	"strings"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/disksim"
	"odradek/sim/simstate"
)

// disk holds a broker's files by directory, sorted by name.
type disk map[string][]disksim.FileState

func indexDisk(d *disksim.Disk) disk {
	index := disk{}
	for _, f := range d.Files() {
		index[path.Dir(f.Path)] = append(index[path.Dir(f.Path)], f)
	}
	return index
}

// content returns a file's content, or nil if it does not exist.
func (d disk) content(dir, name string) []byte {
	for _, f := range d[dir] {
		if path.Base(f.Path) == name {
			return f.Content()
		}
	}
	return nil
}

// partitionLog is a replica's log.
type partitionLog struct {
	start, end int64
	checkpoint *int64 // the stored high watermark
	batches    []kmsg.RecordBatch
	damage     string // describes the first bytes that are not a valid batch
}

// readLog returns a partition's log, or nil if the disk has none. It skips the log of a deleted
// topic with the same name.
func (d disk) readLog(logDirs []string, p simstate.TopicPartition, topicID uuid.UUID) *partitionLog {
	for _, logDir := range logDirs {
		dir := logDir + "/" + p.Name()
		owner := d.content(dir, "partition.metadata")
		if owner != nil && topicID != uuid.Nil() && !bytes.Contains(owner, base64.RawURLEncoding.AppendEncode(nil, topicID[:])) {
			continue
		}
		var log *partitionLog
		for _, f := range d[dir] {
			digits, isSegment := strings.CutSuffix(path.Base(f.Path), ".log")
			base, err := strconv.ParseInt(digits, 10, 64)
			if !isSegment || err != nil {
				continue
			}
			if log == nil {
				log = &partitionLog{start: base}
			}
			log.addSegment(base, f.Content())
		}
		if log == nil {
			continue
		}
		var version, start int64
		if _, err := fmt.Sscanf(string(d.content(dir, "log-start-offset-checkpoint")), "%d\n%d\n", &version, &start); err == nil {
			log.start = max(log.start, start)
		}
		prefix := fmt.Sprintf("\n%s %d ", p.Topic, p.Index)
		_, entry, _ := strings.Cut(string(d.content(logDir, "replication-offset-checkpoint")), prefix)
		if digits, _, complete := strings.Cut(entry, "\n"); complete {
			if offset, err := strconv.ParseInt(digits, 10, 64); err == nil {
				log.checkpoint = &offset
			}
		}
		return log
	}
	return nil
}

// The layout of a record batch.
const (
	lengthAt      = 8
	lengthEnd     = 12
	checksumEnd   = 21
	codecMask     = 7
	transactional = 1 << 4
	control       = 1 << 5
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// addSegment appends the batches of a segment, up to the first one that is torn or corrupt.
func (l *partitionLog) addSegment(base int64, content []byte) {
	l.end = max(l.end, base)
	for len(content) >= lengthEnd {
		size := lengthEnd + int64(binary.BigEndian.Uint32(content[lengthAt:]))
		var batch kmsg.RecordBatch
		if size < checksumEnd || size > int64(len(content)) || batch.ReadFrom(content[:size]) != nil ||
			uint32(batch.CRC) != crc32.Checksum(content[checksumEnd:size], castagnoli) {
			break
		}
		l.batches, content = append(l.batches, batch), content[size:]
		l.end = batch.FirstOffset + int64(batch.LastOffsetDelta) + 1
	}
	if l.damage == "" && len(bytes.TrimLeft(content, "\x00")) > 0 { // zeros are preallocated space
		l.damage = fmt.Sprintf("invalid batch at offset %d", l.end)
	}
}

// eachRecord calls visit for the log's records in order, and stops at the first error.
func (l *partitionLog) eachRecord(visit func(batch *kmsg.RecordBatch, record kmsg.Record) error) error {
	decompressor := kgo.DefaultDecompressor()
	for i := range l.batches {
		batch := &l.batches[i]
		rest, err := decompressor.Decompress(batch.Records, kgo.CompressionCodecType(batch.Attributes&codecMask))
		for err == nil && len(rest) > 0 {
			length, n := binary.Varint(rest)
			if n <= 0 || length < 0 || length > int64(len(rest)-n) {
				return fmt.Errorf("batch at offset %d: invalid record length", batch.FirstOffset)
			}
			var record kmsg.Record
			if err = record.ReadFrom(rest[:n+int(length)]); err == nil {
				err = visit(batch, record)
			}
			rest = rest[n+int(length):]
		}
		if err != nil {
			return fmt.Errorf("batch at offset %d: %w", batch.FirstOffset, err)
		}
	}
	return nil
}
