package check

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"odradek/sim/clock"
	"odradek/sim/host"
)

// Damaged reports what is wrong in the files of a broker that has stopped, unless a fault may have done it. Directories that are no partition's may be
// somebody else's.
func (c *Cluster) Damaged(node string, at clock.Time, problem string) {
	number := slices.IndexFunc(c.Brokers, func(n *host.Node) bool { return n.Name() == node }) + 1
	file, _, _ := strings.Cut(problem, ":")
	dir := path.Base(path.Dir(file))
	if slices.Contains(c.copies.doubtful, number) || c.hasDecayed(dir) || !c.View.IsPartition(dir) && !strings.Contains(file, "__cluster_metadata") {
		return
	}
	c.violate(at, "damaged-at-stop", fmt.Sprintf("%s has stopped and left damage: %s", node, problem))
}
