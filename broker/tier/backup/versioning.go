package backup

import (
	"context"
	"time"

	"odradek/broker/base/aging"
)

// checkVersioning finds out whether the store keeps deleted objects. If the store does not respond,
// the last result stays.
func (s *Service) checkVersioning(ctx context.Context) {
	if !aging.VersioningInterval.ReachedBy(time.Since(s.versioningCheckedAt)) {
		return
	}
	s.versioningCheckedAt = time.Now()
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Tiering.Timeout)
	defer cancel()
	versioned, err := s.cfg.Bucket.Versioned(ctx)
	if err != nil {
		s.cfg.Logger.Debug("the object store did not report whether it keeps deleted objects", "error", err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.versioned = versioned
}
