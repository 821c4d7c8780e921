package loggers

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// A Limiter passes limiterBurst records per limiterPeriod.
const (
	limiterBurst  = 10
	limiterPeriod = 10 * time.Second
)

// Limiter limits the rate of log records that a peer can cause. The zero value is
// ready to use, and it is safe for concurrent use.
type Limiter struct {
	mu         sync.Mutex
	periodEnd  time.Time
	passed     int // in this period
	suppressed int // since the last record that passed
}

// Log logs a record at level, or at debug level if the rate limit is exceeded. The next record
// within the limit has an attribute "suppressed" with the number of records that were demoted to
// debug.
func (l *Limiter) Log(logger *slog.Logger, level slog.Level, message string, args ...any) {
	switch suppressed, ok := l.take(time.Now()); {
	case !ok:
		level = min(level, slog.LevelDebug)
	case suppressed > 0:
		args = append(args, "suppressed", suppressed)
	}
	logger.Log(context.Background(), level, message, args...)
}

func (l *Limiter) take(now time.Time) (suppressed int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !now.Before(l.periodEnd) {
		l.periodEnd, l.passed = now.Add(limiterPeriod), 0
	}
	if l.passed == limiterBurst {
		l.suppressed++
		return 0, false
	}
	l.passed++
	suppressed, l.suppressed = l.suppressed, 0
	return suppressed, true
}
