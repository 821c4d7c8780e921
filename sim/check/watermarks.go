package check

import (
	"fmt"
	"strings"
	"time"

	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// checkpointInterval is the default of replica.high.watermark.checkpoint.interval.ms.
const checkpointInterval = 5 * time.Second

// scanWatermarks finds leaders that do not commit their last records, although all replicas are in sync.
// The final read usually shows the high watermark. If it ended earlier, the leader's checkpoint must.
func (s *storageScan) scanWatermarks() {
	if s.table == nil || !oracle.HasDefaultCheckpoints(s.Plan) {
		return
	}
	ends := map[history.Partition]int64{}
	for _, lookup := range s.table.Ends {
		ends[lookup.Partition] = lookup.End
	}
	for _, p := range s.View.order {
		line := s.View.partitions[p].line
		committed, read := ends[p]
		if !read || line.Leader < 1 || len(line.ISR) < len(line.Replicas) || s.View.isDeleted(p) {
			continue
		}
		leader := s.Brokers[line.Leader-1]
		committed = max(committed, s.storedWatermark(leader, p))
		if end := logEnd(s.localSegments(leader, p)); committed < end {
			s.add(oracle.Item{Check: "not-committed", Partition: p, Progress: committed, Wait: checkpointInterval},
				"%s: the log of %s ends at offset %d, but its high watermark is %d", p, leader.Name(), end, committed)
		}
	}
}

// storedWatermark returns the high watermark in a node's checkpoints, or 0.
func (s *storageScan) storedWatermark(n *host.Node, p history.Partition) (highest int64) {
	for _, dir := range s.Plan.AllLogDirs(guest.DataDir) {
		files, _ := readFiles(n.Disk(), dir, "replication-offset-checkpoint") // The node need not have each directory.
		for _, file := range files {
			_, entry, _ := strings.Cut(string(file.content), fmt.Sprintf("\n%s %d ", p.Topic, p.Index))
			var offset int64
			if _, err := fmt.Sscan(entry, &offset); err == nil {
				highest = max(highest, offset)
			}
		}
	}
	return highest
}
