package precise

import (
	"time"

	"golang.org/x/sys/unix"
)

// Sleep blocks its thread in nanosleep, which overshoots by about 50 microseconds. The
// runtime's timers wait in epoll with millisecond granularity, which would dominate the latency at
// 2,000 records per second.
func Sleep(d time.Duration) {
	left := unix.NsecToTimespec(d.Nanoseconds())
	_ = unix.Nanosleep(&left, &left) // a signal may interrupt it, so the caller checks the clock
}
