package chaos

import "fmt"

// A ReplicaMove asks a node to move its replica of a partition to another log directory
// (AlterReplicaLogDirs). The operator repeats the request until the node accepts it. If the node
// has no such replica yet, it uses that directory when it gets one.
type ReplicaMove struct {
	At        Duration `json:"at"`
	Topic     string   `json:"topic"`
	Partition int      `json:"partition"`
	Node      int      `json:"node"`
	Dir       int      `json:"dir"` // counted from 1
}

// replicaMovesMax is the maximum number of replica moves per plan.
const replicaMovesMax = 100

// LogDirs returns a node's log directories, given the first, which also holds the metadata log.
func (c *Cluster) LogDirs(first string) []string {
	dirs := []string{first}
	for number := 2; number <= c.Dirs; number++ {
		dirs = append(dirs, fmt.Sprintf("%s-%d", first, number))
	}
	return dirs
}

func (m *ReplicaMove) check(cluster *Cluster, phases Phases) error {
	t := cluster.topic(m.Topic)
	switch {
	case t == nil:
		return fmt.Errorf("topic %q is not in the cluster", m.Topic)
	case m.Partition < 0 || m.Partition >= t.Partitions:
		return fmt.Errorf("partition must be between 0 and %d for topic %s, got %d", t.Partitions-1, m.Topic, m.Partition)
	case m.Node < 1 || m.Node > cluster.Nodes:
		return fmt.Errorf("node must be between 1 and %d, got %d", cluster.Nodes, m.Node)
	case m.Dir < 1 || m.Dir > max(cluster.Dirs, 1):
		return fmt.Errorf("dir must be between 1 and %d, got %d", max(cluster.Dirs, 1), m.Dir)
	case m.At < phases.Calm || m.At > phases.FaultsEnd():
		return fmt.Errorf("at must be within the fault phase, from %s to %s, got %s", phases.Calm, phases.FaultsEnd(), m.At)
	}
	return nil
}
