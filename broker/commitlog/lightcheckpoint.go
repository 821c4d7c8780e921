package commitlog

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"slices"

	"odradek/broker/base/aging"
	"odradek/broker/env"
)

// Light checkpoints
//
// A full checkpoint costs nine fsyncs, which a disk can't afford for each of 1,000 busy logs. So most
// checkpoints of such logs are light. A light checkpoint syncs the records, and then writes what a
// recovery would derive from them to lightFile, without another fsync. It leaves the recovery point and
// all other files unchanged, and only Open reads it, to skip those records. If the file is torn, lost
// or outdated, Open reads the records instead.
//
// Invariant: the records that a version of the file describes are durable. So the file is durably
// removed before they are truncated.
//
// The format is big-endian. Bytes after the last section are left from an earlier version:
//
//	version int16 = 1 | CRC-32C uint32 of all that follows | lightHeader | the sections, each with its
//	length as uint32: Options.Owner, the line of the mark (indexmark.go), the offset and time index
//	entries that are in memory, the transaction index, the leader epochs, and the producer snapshot

const (
	lightVersion = 1
	// lightsPerFull is how many light checkpoints follow each other. Until the next full one, the index
	// entries stay in memory, and a recovery without lightFile reads their records. The first series has a
	// random length, so that the logs of a disk don't all need a full checkpoint at the same time.
	lightsPerFull = 7
	// lightEndBytes is how much of the end of the records is compared with lightHeader.EndCRC.
	lightEndBytes = 512
)

type lightHeader struct {
	Base, Offset, Position         int64
	UnloadedOffsets, UnloadedTimes int64 // index entries before those in the file
	EndCRC                         uint32
	AbortedConfirmed               bool // see inheritance.abortedConfirmed
}

// lightCheckpoint is the content of lightFile.
type lightCheckpoint struct {
	lightHeader
	owner, mark, offsets, times, aborted, epochs, snapshot []byte
}

func (c *lightCheckpoint) sections() []*[]byte {
	return []*[]byte{&c.owner, &c.mark, &c.offsets, &c.times, &c.aborted, &c.epochs, &c.snapshot}
}

func (c *lightCheckpoint) encode() []byte {
	put := binary.BigEndian
	out, _ := binary.Append(put.AppendUint32(put.AppendUint16(nil, lightVersion), 0), put, c.lightHeader) // its size is fixed
	for _, section := range c.sections() {
		out = append(put.AppendUint32(out, uint32(len(*section))), *section...)
	}
	put.PutUint32(out[2:], crc32.Checksum(out[6:], castagnoli))
	return out
}

func decodeLight(content []byte) (c *lightCheckpoint, ok bool) {
	get := binary.BigEndian
	if len(content) < 6 || get.Uint16(content) != lightVersion {
		return nil, false
	}
	c = &lightCheckpoint{}
	n, err := binary.Decode(content[6:], get, &c.lightHeader)
	if err != nil {
		return nil, false
	}
	rest := content[6+n:]
	for _, section := range c.sections() {
		if len(rest) < 4 || int64(get.Uint32(rest)) > int64(len(rest)-4) {
			return nil, false
		}
		end := 4 + int(get.Uint32(rest))
		*section, rest = rest[4:end], rest[end:]
	}
	return c, crc32.Checksum(content[6:len(content)-len(rest)], castagnoli) == get.Uint32(content[2:])
}

// allowsLight reports whether the next checkpoint of the active segment s may be light. The file has no
// digest, and is rewritten each time, so it must be small compared with the records that it spares a
// recovery. The caller holds writer and mu.
func (l *Log) allowsLight(s *segment, tailMax int64) bool {
	stateBytes := l.producers.snapshotBytesMax() + int64(len(s.index.aborted))*abortedEntrySize
	return l.lightsLeft > 0 && s.size-s.checkpointedSize < tailMax && !s.needsDigest() && l.damage.trustsAborted() &&
		stateBytes <= max(s.tail()/4, smallSnapshotBytes)
}

// newLight returns the light checkpoint for c, without its EndCRC. The caller holds writer.
func (l *Log) newLight(c *checkpoint, abortedConfirmed bool) *lightCheckpoint {
	s, x := c.segment, &c.index
	return &lightCheckpoint{
		lightHeader: lightHeader{
			Base: s.base, Offset: s.nextOffset, Position: s.size, UnloadedOffsets: x.unloaded.offsets, UnloadedTimes: x.unloaded.times,
			AbortedConfirmed: abortedConfirmed,
		},
		owner: []byte(l.syncer.owner), mark: []byte(c.mark.line), offsets: x.encodeOffsets(), times: x.encodeTimes(),
		aborted: encodeAborted(x.aborted), epochs: l.epochs.encode(), snapshot: l.producers.snapshot(s.nextOffset),
	}
}

// endCRC returns the checksum of the last bytes of s before a position.
func (s *segment) endCRC(position int64) (uint32, error) {
	end := make([]byte, min(position, lightEndBytes))
	err := readFull(s.file, end, position-int64(len(end)))
	return crc32.Checksum(end, castagnoli), err
}

// writeLight stores c after the records of s have been synced. The caller holds syncLock.
func (sy *syncer) writeLight(s *segment, c *lightCheckpoint) (err error) {
	if c.EndCRC, err = s.endCRC(c.Position); err != nil {
		return err
	}
	sy.hasLightFile = true
	f, err := sy.disk.Open(sy.path(lightFile), os.O_CREATE)
	if err != nil {
		return err
	}
	n, err := f.WriteAt(c.encode(), 0)
	if err == nil {
		env.StartWriteback(f, 0, int64(n))
	}
	return cmp.Or(err, f.Close())
}

// removeLight removes lightFile. The caller holds syncLock, and syncs the directory next.
func (sy *syncer) removeLight() error {
	if !sy.hasLightFile {
		return nil
	}
	err := sy.remove(lightFile)
	sy.hasLightFile = err != nil
	return err
}

// readLight loads lightFile, unless it is unusable.
func (o *opener) readLight(names []string) {
	o.syncer.hasLightFile = slices.Contains(names, lightFile)
	content, _, _ := o.readListed(lightFile, names) // the records have the same information
	if c, ok := decodeLight(content); ok && string(c.owner) == o.syncer.owner {
		o.light = c
	}
}

// discardLight durably removes a file that is left at the end of Open, which may have truncated its
// records.
func (o *opener) discardLight() error {
	if !o.syncer.hasLightFile {
		return nil
	}
	if err := o.syncer.removeLight(); err != nil {
		return err
	}
	return o.syncer.syncEntries()
}

// skipToLight extends s to the light checkpoint, if that is in the rest of its file. The records in
// between are then trusted like those before the recovery point. That is not done if anything but the
// end of the log is in doubt.
func (o *opener) skipToLight(s *segment, fileSize int64) error {
	c := o.light
	if c == nil || c.Base != s.base || c.Position <= s.size || c.Position > fileSize || s.needsDigest() ||
		o.thorough || o.syncer.recovery != o.stored || o.producers.damaged || !o.damage.trustsAborted() {
		return nil
	}
	x, indexErr := c.index()
	epochs, epochsErr := decodeEpochs(c.epochs)
	_, state, stateErr := decodeSnapshot(c.snapshot)
	if errors.Join(indexErr, epochsErr, stateErr) != nil || x.unloaded != (entryCounts{}) && x.unloaded != s.index.unloaded || !c.describes(s, x) {
		return nil
	}
	from := s.nextOffset
	if err := s.useIndex(x, c.Position, c.Offset); err != nil {
		return fmt.Errorf("segment %d: %w", s.base, err)
	}
	aging.UncheckpointedTotalMax.Reached()
	o.damage.inherit(s)
	s.inherited.checksumMatched = c.AbortedConfirmed
	for _, e := range epochs {
		if e.epoch > o.epochs.last() && e.start < c.Offset {
			o.epochs.assign(e.epoch, max(e.start, from))
			o.epochs.markUsed()
		}
	}
	o.producers.expireReplayed(&state)
	o.producers.set(state)
	o.audit.noteLightCheckpoint(c.Offset)
	return nil
}

func (c *lightCheckpoint) index() (index, error) {
	x, err := decodeIndex(c.offsets, c.times, min(c.Position, math.MaxInt32), c.Offset-c.Base)
	if err != nil {
		return x, err
	}
	x.unloaded = entryCounts{c.UnloadedOffsets, c.UnloadedTimes}
	x.aborted, err = decodeAborted(c.aborted, c.Base, c.Offset-c.Base)
	return x, err
}

// describes reports whether the file of s starts and ends as it did when c was written.
func (c *lightCheckpoint) describes(s *segment, x index) bool {
	loaded := &segment{base: s.base, file: s.file}
	crc, err := s.endCRC(c.Position)
	return err == nil && crc == c.EndCRC && loaded.useIndex(x, c.Position, c.Offset) == nil && loaded.mark().line == string(c.mark)
}
