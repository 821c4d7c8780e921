package check

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim/disksim"
	"odradek/sim/guest"
)

// isLog reports whether a directory contains a segment, a checkpoint or partition.metadata. Brokers
// ignore all other directories. An example is the empty directory that remains if a power loss
// destroys the first files of a new log.
func isLog(d *disksim.Disk, dir string) bool {
	files, _ := d.List(dir) // fails for a regular file, which is not a log
	return slices.ContainsFunc(files, func(f disksim.Entry) bool {
		return strings.HasPrefix(f.Name, "0") || strings.HasSuffix(f.Name, "-checkpoint") || f.Name == "partition.metadata"
	})
}

// checkPlacement reports partitions that a node has in several log directories.
func (c *Cluster) checkPlacement() error {
	dirs := c.Plan.AllLogDirs(guest.DataDir)
	if len(dirs) == 1 {
		return nil
	}
	for i, n := range c.Brokers {
		in := map[string][]string{}
		for _, dir := range dirs {
			entries, err := n.Disk().List(dir)
			if dir == chaos.NewLogDir(guest.DataDir) && errors.Is(err, fs.ErrNotExist) {
				continue // it was added to other nodes only
			}
			if err != nil {
				return fmt.Errorf("%s: %s: %w", n.Name(), dir, err)
			}
			for _, entry := range entries {
				if isLog(n.Disk(), dir+"/"+entry.Name) {
					in[entry.Name] = append(in[entry.Name], dir)
				}
			}
		}
		for _, p := range c.View.order {
			if at := in[p.String()]; len(at) > 1 && slices.Contains(c.View.partitions[p].line.Replicas, int32(i+1)) {
				c.Report.Violate(result.Violation{Kind: "replica-twice", Words: fmt.Sprintf("%s has %s in %s", n.Name(), p, strings.Join(at, " and in "))})
			}
		}
	}
	return nil
}
