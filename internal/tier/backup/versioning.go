package backup

import (
	"context"
	"time"
)

// versioningInterval is long because the query is denied unless the broker has a permission that it
// does not otherwise need.
const versioningInterval = time.Hour

// checkVersioning finds out whether the store keeps deleted objects. If the store does not respond,
// the last result stays.
func (s *Service) checkVersioning(ctx context.Context) {
	if time.Since(s.versioningCheckedAt) < versioningInterval {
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
