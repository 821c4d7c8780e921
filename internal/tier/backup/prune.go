package backup

import (
	"fmt"

	"odradek/internal/tier/format"
)

// schedulePruning passes the expired backups of a series to prune. names are its backups, newest
// first, and the first is known to be intact. The caller holds s.saving.
func (s *Service) schedulePruning(series Series, names []Name) {
	var keys []string
	for _, name := range expired(names, s.cfg.Tiering.PeriodicBackupsKept, s.cfg.Tiering.ManualBackupsKept) {
		keys = append(keys, series.Prefix()+string(name))
	}
	select {
	case <-s.expiredKeys: // superseded
	default:
	}
	s.expiredKeys <- keys
}

// prune deletes expired backups until the service is closed. It has its own goroutine, so that slow
// deletions delay no backup. Every backup schedules the remaining ones again, even if it writes
// nothing, so a failure recurs, and is reported, after a restart.
func (s *Service) prune() {
	for {
		var keys []string
		select {
		case keys = <-s.expiredKeys:
		case <-s.ctx.Done():
			return
		}
		_, err := format.DeleteObjects(s.ctx, s.cfg.Store, keys)
		if s.ctx.Err() != nil {
			return
		}
		if err != nil {
			err = fmt.Errorf("old backups: %w", err)
		}
		s.mu.Lock()
		wasFailing := s.pruneErr != nil
		s.pruneErr = err
		s.mu.Unlock()
		if err != nil && !wasFailing {
			s.cfg.Logger.Warn("deleting old backups failed, and will be retried", "error", err)
		}
	}
}
