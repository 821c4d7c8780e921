package check

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/guest"
)

// An ActiveSegment is the last segment of a log that was closed cleanly.
type ActiveSegment struct {
	Partition history.Partition
	File      string
	// Batches lists the batches that the broker must repair if their offset or leader epoch is
	// corrupted. A batch qualifies if all other replicas have it, and the log has no gaps and is not
	// trimmed.
	Batches []StoredBatch
	// AfterGap are such batches in the earlier segments of a compacted log. Each has an odd base
	// offset, and the offset before it is unused.
	AfterGap []StoredBatch
}

// ActiveSegments returns the active segments of a stopped node, in the partitions that no fault has
// damaged yet.
func (c *Cluster) ActiveSegments(number int) (all []ActiveSegment) {
	disk, dirs := c.Brokers[number-1].Disk(), c.Plan.AllLogDirs(guest.DataDir)
	for _, p := range c.View.order {
		for _, dir := range dirs {
			dir += "/" + p.String()
			points, _ := readFiles(disk, dir, "recovery-point-checkpoint") // fails if the log is elsewhere
			segments, _ := readSegments(disk, dir)
			if len(points) == 0 || len(segments) == 0 || c.hasDecayed(p.String()) {
				continue
			}
			var version, offset, base, position int64
			var clean bool
			last := segments[len(segments)-1]
			_, err := fmt.Sscan(string(points[0].content), &version, &offset, &base, &position, &clean)
			if err != nil || !clean || base != baseOffset(last) || position != int64(len(last.content)) {
				continue
			}
			s := ActiveSegment{Partition: p, File: dir + "/" + last.name}
			if c.Plan.Compacts(p.Topic) {
				digests, _ := readFiles(disk, dir, "segment-digest-checkpoint") // a log without sealed segments may have none
				for _, sealed := range segments[:len(segments)-1] {
					// A line of that file starts with the segment's offsets and its number of batches.
					if listed := fmt.Sprintf(`\n%d \d+ %d `, baseOffset(sealed), countBatches(sealed.content)); len(digests) > 0 && regexp.MustCompile(listed).Match(digests[0].content) {
						s.AfterGap = append(s.AfterGap, c.afterGaps(StoredBatch{Partition: p, Node: number, File: dir + "/" + sealed.name}, baseOffset(sealed), sealed.content)...)
					}
				}
			} else {
				s.Batches = c.repairable(StoredBatch{Partition: p, Node: number, File: s.File}, last.content)
			}
			all = append(all, s)
		}
	}
	return all
}

func countBatches(segment []byte) (n int) {
	for range batches(segment) {
		n++
	}
	return n
}

// afterGaps returns the AfterGap batches of the segment whose start is at, and whose base offset is
// next.
func (c *Cluster) afterGaps(at StoredBatch, next int64, segment []byte) []StoredBatch {
	const lastOffsetDeltaAt = 23
	qualifies, position := map[int64]bool{}, int64(0)
	for base, batch := range batches(segment) {
		qualifies[position] = base > next && base%2 == 1
		next, position = base+int64(binary.BigEndian.Uint32(batch[lastOffsetDeltaAt:]))+1, position+int64(len(batch))
	}
	return slices.DeleteFunc(c.repairable(at, segment), func(b StoredBatch) bool { return !qualifies[b.Position] })
}

// repairable returns the batches of a segment that qualify for ActiveSegment.Batches. at identifies
// the start of the segment.
func (c *Cluster) repairable(at StoredBatch, segment []byte) (found []StoredBatch) {
	topic, replicas := at.Partition.Topic, c.View.partitions[at.Partition].line.Replicas
	mirrored := slices.ContainsFunc(c.Plan.Mirrors, func(m chaos.Mirror) bool { return m.To == topic })
	mayLoseCopies := slices.ContainsFunc(c.Plan.Schedule, func(f chaos.Fault) bool { return f.Kind.LosesUnsynced() || f.Kind == chaos.PowerAtPoint })
	if len(replicas) < 2 || mayLoseCopies || mirrored || c.Plan.Trims(topic) || c.Plan.TrimsLocally(topic) {
		return nil
	}
	for _, at.Content = range batches(segment) {
		found = append(found, at)
		at.Position += int64(len(at.Content))
	}
	for _, number := range replicas {
		log, _ := ReadLog(c.Brokers[number-1].Disk(), c.Plan.AllLogDirs(guest.DataDir), at.Partition.String()) // an unreadable log has no copy
		found = slices.DeleteFunc(found, func(b StoredBatch) bool {
			// Exclude batches that a retry has duplicated. With a corrupt offset, such a batch could
			// equal its duplicate, and the checks would mistake the duplicate for the corrupt batch.
			return !bytes.Contains(log, b.Content) || bytes.Count(log, b.Content[crcAt:]) > 1
		})
	}
	return found
}
