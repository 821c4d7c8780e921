package replica

import (
	"slices"
	"time"

	"odradek/broker/metadata"
)

// startupReportInterval is how often a node logs its progress while it opens its logs.
const startupReportInterval = 5 * time.Second

// awaitLogs makes the manager ready once it has tried to open the logs of all these partitions.
func (m *Manager) awaitLogs(partitions []*Partition) {
	m.starting.Store(&partitions)
	defer m.starting.Store(nil)
	started, ticker := time.Now(), time.NewTicker(startupReportInterval)
	defer ticker.Stop()
	for rest := partitions; len(rest) > 0; {
		select {
		case <-rest[0].opener.attempted:
			rest = rest[1:]
		case <-ticker.C:
			done, total := m.StartupProgress()
			m.cfg.Logger.Info("opening logs", "done", done, "total", total, "after", time.Since(started).Round(time.Second))
		case <-m.ctx.Done():
			return
		}
	}
	close(m.ready)
}

// Recovered reports whether the logs that earlier processes left in a data directory have all been
// opened, and so are durable and free of torn writes. That may be later than Ready, because an attempt
// to open a log can fail. It does not wait for a disk.
func (m *Manager) Recovered(dir metadata.UUID) bool {
	select {
	case <-m.ready:
		return slices.ContainsFunc(m.dirs, func(d *logDir) bool { return d.id == dir && d.scanned && d.unrecovered.Load() == 0 })
	default:
		return false
	}
}

// noteRecovered is called when the log has been opened or deleted.
func (l *location) noteRecovered() {
	if l.unrecovered {
		l.unrecovered = false
		l.dataDir.unrecovered.Add(-1)
	}
}

// StartupProgress returns how many of the logs that Ready waits for are open or offline. total is 0
// unless the node is opening them. It does not wait for a disk.
func (m *Manager) StartupProgress() (done, total int) {
	partitions := m.starting.Load()
	if partitions == nil {
		return 0, 0
	}
	for _, p := range *partitions {
		select {
		case <-p.opener.attempted:
			done++
		default:
		}
	}
	return done, len(*partitions)
}
