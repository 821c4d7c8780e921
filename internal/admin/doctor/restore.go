package doctor

import "fmt"

// Restore describes a restore of a whole cluster that has started and has not completed. It is zero
// if there is none.
type Restore struct {
	// Source is the cluster that is being restored, in the form of the flag --cluster.
	Source string
	// BlocksTopics is set while clients can't create topics automatically.
	BlocksTopics bool
}

// unfinishedRestore reports a restore that may have been abandoned. The cluster can't tell whether
// the command is still running.
func unfinishedRestore(c *Cluster) []Finding {
	r := c.Restore
	if r == (Restore{}) {
		return nil
	}
	what, command := "a restore", "odradek restore --from URL"
	if r.Source != "" {
		what, command = "the restore of cluster "+r.Source, command+" --cluster "+r.Source
	}
	effect := "topics, group offsets, users or ACLs may be missing"
	if r.BlocksTopics {
		effect = "clients can't create topics automatically"
	}
	return []Finding{{Warning, fmt.Sprintf("%s has not completed, so %s", what, effect),
		"Unless it is still running, finish it: " + command + " --execute. Or give it up: " +
			"odradek config --alter --entity-type brokers --entity-default --delete-config internal.restore.running,internal.restore.source"}}
}
