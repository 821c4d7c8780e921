package chaos

import (
	"errors"
	"fmt"
)

// A ClusterRestore ends a simulation with a disaster. When the last phase ends, all clients and brokers are
// killed and all disks are wiped. A new cluster is then restored from the object store, and
// compared with the history of the clients.
type ClusterRestore struct {
	// BackupAt is when an operator requests a backup, like `odradek backup now`.
	BackupAt Duration `json:"backup_at"`
	// Interruptions is how often the restore is stopped and started again.
	Interruptions int `json:"interruptions,omitempty"`
	// LostPercent is the percentage of one topic's segments and indexes that the store loses in the
	// disaster. If it is positive, half of that topic's partitions also lose their manifests.
	LostPercent int `json:"lost_percent,omitempty"`
}

func (r *ClusterRestore) check(p *Plan) error {
	switch {
	case r == nil:
		return nil
	case !p.Cluster.ObjectStore:
		return errors.New("restore requires cluster.object_store")
	case p.Migration != nil || p.App != nil || len(p.Left()) > 0:
		return errors.New("restore cannot be combined with a migration, an app or faults that stay")
	case p.Phases.Read != 0:
		return fmt.Errorf("restore: phases.read must be 0, because the new cluster is read instead, got %s", p.Phases.Read)
	case r.BackupAt < p.Phases.Calm || r.BackupAt >= p.Phases.End():
		return fmt.Errorf("restore: backup_at must be between %s and %s, got %s", p.Phases.Calm, p.Phases.End(), r.BackupAt)
	case r.Interruptions < 0 || r.LostPercent < 0 || r.LostPercent > 100:
		return fmt.Errorf("restore: interruptions must not be negative, and lost_percent must be between 0 and 100, got %d and %d", r.Interruptions, r.LostPercent)
	}
	return nil
}
