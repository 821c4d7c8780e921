package check

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/disksim"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// Stored is called when a node acknowledges a batch with acks=all; offset is the batch's base
// offset. For a durable topic, it checks that the batch is already synced on the node's disk.
// Relying on a power loss to expose a missing sync would take hundreds of seeds, because the next
// sync follows within milliseconds. Stored returns an error only if it cannot read the disk.
func (c *Cluster) Stored(now clock.Time, node string, p history.Partition, offset int64) error {
	i := slices.IndexFunc(c.Brokers, func(n *host.Node) bool { return n.Name() == node })
	if c.reportedUnsynced || !c.durable[p.Topic] || i < 0 || slices.Contains(c.copies.mayHaveLostData, i+1) {
		return nil
	}
	for _, dir := range c.Plan.AllLogDirs(guest.DataDir) {
		detail, err := unsynced(c.Brokers[i].Disk(), dir+"/"+p.String(), offset)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", node, err)
		}
		if c.reportedUnsynced = detail != ""; c.reportedUnsynced {
			c.violate(now, "acknowledged-unsynced", fmt.Sprintf("%s acknowledged offset %d of %s, which must be synced first: %s", node, offset, p, detail))
			break
		}
	}
	return nil
}

// unsynced describes the batch at an offset if a power loss could destroy part of it.
func unsynced(d *disksim.Disk, dir string, offset int64) (detail string, err error) {
	defer d.SetFaults(d.Faults())
	d.SetFaults(disksim.Faults{})
	entries, err := d.List(dir)
	if err != nil {
		return "", err
	}
	for _, entry := range slices.Backward(entries) {
		digits, isSegment := strings.CutSuffix(entry.Name, ".log")
		if base, err := strconv.ParseInt(digits, 10, 64); !isSegment || err != nil || base > offset {
			continue
		}
		synced, err := d.Synced(dir + "/" + entry.Name)
		if err != nil || synced == entry.Info.Size {
			return "", err
		}
		content, err := readFile(d, dir, entry)
		end := int64(0)
		for base, batch := range batches(content) {
			if end += int64(len(batch)); base == offset && end > synced {
				return fmt.Sprintf("its batch ends at byte %d of %s, of which %d are synced", end, entry.Name, synced), nil
			}
		}
		return "", err
	}
	return "", nil
}
