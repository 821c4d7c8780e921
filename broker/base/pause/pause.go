// Package pause provides a cancellable sleep, for example between retries.
package pause

import (
	"context"
	"time"
)

// For waits for d, and returns false if ctx is done first.
func For(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
