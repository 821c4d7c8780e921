package check

import (
	"bytes"
	"fmt"
	"slices"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/guest"
)

// An ActiveSegment is the last segment of a log that was closed cleanly.
type ActiveSegment struct {
	Partition history.Partition
	File      string
	// Batches are those that the broker must repair if their offset or leader epoch changes: all
	// other replicas have them, and the log has no gaps and is not trimmed.
	Batches []StoredBatch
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
			if err == nil && clean && base == baseOffset(last) && position == int64(len(last.content)) {
				file := dir + "/" + last.name
				all = append(all, ActiveSegment{p, file, c.repairable(StoredBatch{Partition: p, Node: number, File: file}, last.content)})
			}
		}
	}
	return all
}

// repairable returns the Batches of the segment whose start is at.
func (c *Cluster) repairable(at StoredBatch, segment []byte) (found []StoredBatch) {
	topic, replicas := at.Partition.Topic, c.View.partitions[at.Partition].line.Replicas
	mirrored := slices.ContainsFunc(c.Plan.Mirrors, func(m chaos.Mirror) bool { return m.To == topic })
	mayLoseCopies := slices.ContainsFunc(c.Plan.Schedule, func(f chaos.Fault) bool { return f.Kind.LosesUnsynced() || f.Kind == chaos.PowerAtPoint })
	if len(replicas) < 2 || mayLoseCopies || mirrored || c.Plan.Compacts(topic) || c.Plan.Trims(topic) || c.Plan.TrimsLocally(topic) {
		return nil
	}
	for _, at.Content = range batches(segment) {
		found = append(found, at)
		at.Position += int64(len(at.Content))
	}
	for _, number := range replicas {
		log, _ := ReadLog(c.Brokers[number-1].Disk(), c.Plan.AllLogDirs(guest.DataDir), at.Partition.String()) // an unreadable log has no copy
		found = slices.DeleteFunc(found, func(b StoredBatch) bool {
			// A changed offset could make a batch equal to the duplicate that a retry has left, and
			// the checks would then take that one for the damage.
			return !bytes.Contains(log, b.Content) || bytes.Count(log, b.Content[crcAt:]) > 1
		})
	}
	return found
}
