package commitlog

import (
	"cmp"
	"errors"
	"io"
	"os"
	"slices"
)

// entryCounts are numbers of entries from the start of a segment's offset and time indexes.
type entryCounts struct{ offsets, times int64 }

func (c entryCounts) withoutLast() entryCounts {
	return entryCounts{max(c.offsets-1, 0), max(c.times-1, 0)}
}

// counts returns the numbers of all entries, including those that are not in memory.
func (x *index) counts() entryCounts {
	return entryCounts{x.unloaded.offsets + int64(len(x.offsets)), x.unloaded.times + int64(len(x.times))}
}

// unload frees the entries that are stored in the files, except for the last of each.
func (x *index) unload(stored entryCounts) {
	n := stored.withoutLast()
	x.offsets = slices.Clone(x.offsets[n.offsets-x.unloaded.offsets:])
	x.times = slices.Clone(x.times[n.times-x.unloaded.times:])
	x.unloaded = n
}

// indexFile describes a kind of index file, whose entries have type E.
type indexFile[E any] struct {
	suffix    string
	entrySize int64
	decode    func([]byte) E
}

var (
	offsetFile = indexFile[indexEntry]{indexSuffix, indexEntrySize, decodeIndexEntry}
	timeFile   = indexFile[timeEntry]{timeIndexSuffix, timeIndexEntrySize, decodeTimeEntry}
)

// read returns the entries [start, end) of the segment at base, without validating them.
func (k indexFile[E]) read(d *directory, base, start, end int64) ([]E, error) {
	if start == end {
		return nil, nil
	}
	f, err := d.disk.Open(d.path(segmentName(base, k.suffix)), 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content := make([]byte, (end-start)*k.entrySize)
	if err := readFull(f, content, start*k.entrySize); errors.Is(err, io.EOF) {
		return nil, errIndexDamaged
	} else if err != nil {
		return nil, err
	}
	entries := make([]E, 0, end-start)
	for entry := range slices.Chunk(content, int(k.entrySize)) {
		entries = append(entries, k.decode(entry))
	}
	return entries, nil
}

// lastOf returns the last of the first count entries, or none if count is 0.
func (k indexFile[E]) lastOf(d *directory, base, count int64) ([]E, error) {
	return k.read(d, base, max(count-1, 0), count)
}

// write durably replaces the entries from number start on with content. If replace is set, nothing
// depends on the file, which may be unreadable, and it is emptied first.
func (k indexFile[E]) write(d *directory, base, start int64, content []byte, replace bool) error {
	name := segmentName(base, k.suffix)
	if replace {
		return d.writeSynced(name, content)
	}
	f, err := d.disk.Open(d.path(name), os.O_CREATE)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, start*k.entrySize)
	if err == nil {
		err = f.Truncate(start*k.entrySize + int64(len(content)))
	}
	if err == nil {
		err = f.Sync()
	}
	return cmp.Or(err, f.Close())
}

// writeIndex makes the index files of the segment at base match x. It writes only the entries that are
// in memory, and does not sync the directory. The caller holds syncLock.
func (sy *syncer) writeIndex(base int64, x *index) error {
	d, replace := &sy.directory, x.unloaded == entryCounts{} && !sy.hasMark(base)
	if err := offsetFile.write(d, base, x.unloaded.offsets, x.encodeOffsets(), replace); err != nil {
		return err
	}
	if err := timeFile.write(d, base, x.unloaded.times, x.encodeTimes(), replace); err != nil {
		return err
	}
	return d.writeAborted(segmentName(base, txnIndexSuffix), x.aborted)
}
