package check

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim/disksim"
)

// compareReplicas compares the logs of each partition's replicas, after the cluster has healed and
// all writes have stopped. They must be equal byte for byte. Logs that may be trimmed are compared
// from the highest start offset, and compacted logs by the latest record of each key. Replicas
// outside the ISR are skipped, since they are a violation in themselves.
func (c *Cluster) compareReplicas() error {
	for _, p := range c.View.order {
		var replicas []replica
		for _, number := range c.View.partitions[p].line.ISR {
			r, err := c.readWholeLog(c.Brokers[number-1], p)
			if err != nil {
				return err
			}
			replicas = append(replicas, r)
		}
		replicas = c.withTier(p, replicas)
		detail := ""
		migrated, migratedCompacted := c.Plan.Migration.Owns(p.Topic)
		switch {
		case migratedCompacted:
			detail = differentKeys(replicas, c.LogStart(p), false)
		case c.Plan.Compacts(p.Topic):
			// A segment may still hold records before the log start offset. No client can read
			// them, and each cleaner treats them differently.
			detail = differentKeys(replicas, c.LogStart(p), c.Plan.Trims(p.Topic))
		case migrated || c.Plan.Trims(p.Topic):
			detail = differentBytes(fromCommonStart(withoutDeleted(replicas, c.LogStart(p))))
		default:
			detail = differentBytes(replicas)
		}
		if detail != "" {
			c.Report.Violate(result.Violation{Kind: "replicas-differ", Words: fmt.Sprintf("%s: %s", p, detail)})
		}
		gaps := c.allowsGaps(p.Topic) || c.isCopy(p.Topic)
		for _, r := range replicas {
			if detail := orderProblem(r.log, gaps); detail != "" {
				c.Report.Violate(result.Violation{Kind: "log-disorder", Words: fmt.Sprintf("%s on %s: %s", p, r.node, detail)})
				break // the other replicas have the same problem
			}
		}
	}
	return nil
}

// isCopy reports whether a topic may be a mirror, which has whatever its source had at the time.
func (c *Cluster) isCopy(topic string) bool {
	migrated, _ := c.Plan.Migration.Owns(topic)
	return migrated || slices.ContainsFunc(c.Plan.Mirrors, func(m chaos.Mirror) bool { return m.To == topic })
}

// allowsGaps reports whether a topic's logs may lack offsets or sequence numbers.
func (c *Cluster) allowsGaps(topic string) bool {
	return c.Plan.Compacts(topic) || c.promises.MayForget(topic) || c.promises.MayDuplicate
}

// replica is a partition's log on one node.
type replica struct {
	node string
	log  []byte
}

// differentBytes describes where a replica's log differs from the first one, or returns "".
func differentBytes(replicas []replica) string {
	for i := 1; i < len(replicas); i++ {
		first, other := replicas[0], replicas[i]
		if at := differAt(first.log, other.log); at >= 0 {
			return fmt.Sprintf("the logs of %s (%d bytes) and %s (%d bytes) differ at byte %d", first.node, len(first.log), other.node, len(other.log), at)
		}
	}
	return ""
}

// differAt returns the position of the first difference, or -1 if the logs are equal.
func differAt(a, b []byte) int {
	if bytes.Equal(a, b) {
		return -1
	}
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return i
		}
	}
	return min(len(a), len(b))
}

// ReadLog reads a partition's log from the first log directory in which it is not empty. It returns
// nil if there is no such directory.
func ReadLog(d *disksim.Disk, dirs []string, partition string) ([]byte, error) {
	for _, dir := range dirs {
		log, err := readLog(d, dir+"/"+partition)
		if len(log) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
			return log, err
		}
	}
	return nil, nil
}

// readLog returns the concatenated segments of a partition, as stored on the medium. Their names
// are their base offsets, so name order is offset order. If the cleaner is replacing segments, it
// returns the log as it will be afterwards.
func readLog(d *disksim.Disk, dir string) ([]byte, error) {
	segments, err := readSegments(d, dir)
	swaps, _ := readFiles(d, dir, ".log.swap") // it fails only if readSegments did
	for _, swap := range swaps {
		segments = withSwap(segments, swap)
	}
	if len(segments) == 1 {
		return segments[0].content, err
	}
	var log []byte
	for _, s := range segments {
		log = append(log, s.content...)
	}
	return log, err
}

// withSwap puts a committed replacement in the place of the segments that it covers.
func withSwap(segments []namedFile, swap namedFile) []namedFile {
	covered, _ := readContents(swap.content) // the checks of the whole log report any damage
	first, end := strings.TrimSuffix(swap.name, ".swap"), fmt.Sprintf("%020d.log", covered.end)
	segments = append(slices.DeleteFunc(segments, func(s namedFile) bool { return first <= s.name && s.name < end }), swap)
	slices.SortFunc(segments, func(a, b namedFile) int { return strings.Compare(a.name, b.name) })
	return segments
}

// readSegments reads a partition's segments, without preallocated space.
func readSegments(d *disksim.Disk, dir string) ([]namedFile, error) {
	segments, err := readFiles(d, dir, ".log")
	for i := range segments {
		segments[i].content = batchesOf(segments[i].content)
	}
	return segments, err
}

// batchesOf returns a segment without the zeros that preallocation leaves after its last batch.
func batchesOf(segment []byte) []byte {
	rest := segment
	for ok := true; ok; {
		var next []byte
		if _, _, next, ok = splitBatch(rest); ok {
			rest = next
		}
	}
	if len(bytes.TrimLeft(rest, "\x00")) > 0 {
		return segment
	}
	return segment[:len(segment)-len(rest)]
}

// namedFile is a file's name and content.
type namedFile struct {
	name    string
	content []byte
}

// readFiles reads a directory's files with the given suffix, in name order, bypassing the disk's
// faults.
func readFiles(d *disksim.Disk, dir, suffix string) (files []namedFile, err error) {
	defer d.SetFaults(d.Faults())
	d.SetFaults(disksim.Faults{})
	entries, err := d.List(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name, suffix) {
			continue
		}
		content, err := readFile(d, dir, entry)
		if err != nil {
			return nil, err
		}
		files = append(files, namedFile{entry.Name, content})
	}
	return files, nil
}

// readFile reads a file of a directory. The caller has turned the disk's faults off.
func readFile(d *disksim.Disk, dir string, entry disksim.Entry) ([]byte, error) {
	file, err := d.Open(dir+"/"+entry.Name, disksim.OpenFlags{})
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content := make([]byte, entry.Info.Size)
	if _, err = file.ReadAt(content, 0); err != nil && err != io.EOF {
		return nil, err
	}
	return content, nil
}
