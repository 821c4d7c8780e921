package replica

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path"

	"odradek/broker/env"
)

// A node creates its logs in the background, which takes seconds for a large topic. After a crash in that
// time, it must tell a log that it had not created yet from one that it has lost.
//
// createdFile, in ManagerConfig.MetadataDir, therefore holds a version of the metadata whose logs have
// all been created. It is not synced, because after a power loss no log counts as complete anyway. Its
// length is fixed, so that one write replaces it.
const (
	createdFile   = "logs-created"
	createdFormat = "%020d\n"
)

// CreatedThrough returns the last version of the metadata for which a node has created all of its logs.
// If that is unknown, it returns the highest possible version.
func CreatedThrough(disk env.Disk, metadataDir string) (version uint64) {
	content, err := env.ReadFile(disk, path.Join(metadataDir, createdFile), 64)
	if err == nil {
		_, err = fmt.Sscanf(string(content), "%d\n", &version)
	}
	if err != nil {
		return math.MaxUint64
	}
	return version
}

// recordCreated stores a version of the metadata once the logs that it has added are open or offline.
func (m *Manager) recordCreated(version uint64, added []*Partition) {
	if m.cfg.MetadataDir == "" {
		return
	}
	m.creations.add(func() {
		for _, p := range added {
			select {
			case <-p.opener.attempted:
			case <-m.ctx.Done():
			}
		}
		if m.ctx.Err() != nil {
			return
		}
		f, err := m.cfg.Disk.Open(path.Join(m.cfg.MetadataDir, createdFile), os.O_CREATE)
		if err == nil {
			_, err = f.WriteAt(fmt.Appendf(nil, createdFormat, version), 0)
			err = errors.Join(err, f.Close())
		}
		if err != nil { // the high watermark checkpoint still shows which logs had records
			m.cfg.Logger.Warn("recording the creation of logs failed", "error", err)
		}
	})
}
