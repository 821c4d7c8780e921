// Package precise sleeps for durations that are too short for the timers of the Go runtime.
package precise
