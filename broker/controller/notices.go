package controller

import (
	"sync"
	"time"

	"odradek/broker/base/aging"
)

const noticePauseMin = 5 * time.Second

// notices rate-limits log messages about persistent problems. A message is logged immediately the
// first time, and is then repeated at exponentially growing intervals.
type notices struct {
	mu     sync.Mutex
	logged map[string]notice
}

type notice struct {
	at    time.Time
	pause time.Duration
}

// due reports whether a message should be logged now. The backoff is reset if the message has not
// occurred for a long time.
func (n *notices) due(key string, now time.Time) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	last, known := n.logged[key]
	since := now.Sub(last.at)
	switch {
	case known && since < last.pause:
		return false
	case !known || since > 3*last.pause:
		last.pause = noticePauseMin
	default:
		last.pause = aging.NoticePauseMax.Cap(2 * last.pause)
	}
	if n.logged == nil {
		n.logged = map[string]notice{}
	}
	last.at = now
	n.logged[key] = last
	return true
}
