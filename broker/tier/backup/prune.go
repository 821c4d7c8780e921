package backup

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// pruning is a request to delete the expired backups of a series.
type pruning struct {
	series Series
	// names holds all its backups, newest first.
	names, expired []Name
	newest         *Backup
	// uploaded is the UploadedEnds of newest.
	uploaded Ends
}

// schedulePruning passes the expired backups of a series to prune. names are its backups, newest
// first, and newest is the content of the first. The caller holds s.saving.
func (s *Service) schedulePruning(series Series, names []Name, newest *Backup) {
	select {
	case <-s.prunings: // superseded
	default:
	}
	s.prunings <- pruning{series, names, expired(names, s.cfg.Tiering.PeriodicBackupsKept, s.cfg.Tiering.ManualBackupsKept), newest, newest.UploadedEnds()}
}

// prune deletes expired backups until the service is closed. It has its own goroutine, so that slow
// deletions delay no backup. Every backup schedules the remaining ones again, even if it writes
// nothing, so a failure recurs, and is reported, after a restart.
func (s *Service) prune() {
	var search markSearch
	var sources offsetSources
	for {
		var p pruning
		select {
		case p = <-s.prunings:
		case <-s.ctx.Done():
			return
		}
		var keys []string
		needed, err := sources.find(s.ctx, s.cfg.Store, p)
		if err == nil {
			p.expired = slices.DeleteFunc(p.expired, func(name Name) bool { return slices.Contains(needed, name) })
			keys, err = search.deletable(s.ctx, s.cfg.Store, p, s.cfg.Tiering.SweepInterval)
		}
		if err == nil {
			_, err = format.DeleteObjects(s.ctx, s.cfg.Store, keys)
		}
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

// markSearch is the result of the last search for the marks of abandoned histories. Only a backup that
// is older than such a mark restores its records (see ListHistory), so those that are left when it is
// found stay until the operator has discarded it.
//
// A search lists all objects of the cluster, so it is not repeated for each backup. The backup that
// was the newest at the last search is older than any later mark, and is not deleted without another.
type markSearch struct {
	at     time.Time
	newest Name
	// markedMs is the time of the latest mark, or 0.
	markedMs int64
}

// deletable returns the keys of the expired backups that no mark needs. While it keeps some, it repeats
// the search at the given interval.
func (m *markSearch) deletable(ctx context.Context, s store.Store, p pruning, interval time.Duration) (keys []string, err error) {
	isNeeded := func(name Name) bool { return name.TimeMs() < m.markedMs }
	if slices.ContainsFunc(p.expired, func(name Name) bool { return name >= m.newest || isNeeded(name) && time.Since(m.at) >= interval }) {
		found := markSearch{at: time.Now(), newest: p.newest.Name}
		for object, err := range s.List(ctx, format.ClusterPrefix(p.series.ClusterID)) {
			if err != nil {
				return nil, fmt.Errorf("search for abandoned records: %w", err)
			}
			if mark, ok := format.ParseAbandoned(path.Base(object.Key)); ok && !mark.Discarded {
				found.markedMs = max(found.markedMs, mark.MarkedMs)
			}
		}
		*m = found
	}
	for _, name := range p.expired {
		if !isNeeded(name) {
			keys = append(keys, p.series.Prefix()+string(name))
		}
	}
	return keys, nil
}
