//go:build !linux

package precise

import "time"

// Sleep falls back to time.Sleep.
func Sleep(d time.Duration) { time.Sleep(d) }
