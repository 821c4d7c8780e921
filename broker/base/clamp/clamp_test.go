package clamp

import (
	"math"
	"testing"
	"time"
)

func TestDurationClampsToRange(t *testing.T) {
	for _, c := range []struct {
		n             int64
		unit          time.Duration
		want, orNever time.Duration
	}{
		{0, time.Millisecond, 0, 0}, {1500, time.Millisecond, 1500 * time.Millisecond, 1500 * time.Millisecond}, {-1, time.Millisecond, 0, Forever},
		{math.MinInt64, time.Hour, 0, Forever}, {math.MaxInt64, time.Millisecond, Forever, Forever}, {math.MaxInt64, time.Nanosecond, Forever, Forever},
		{math.MaxInt64/int64(time.Millisecond) + 1, time.Millisecond, Forever, Forever}, {1 << 40, time.Hour, Forever, Forever}, {math.MaxInt32, time.Minute, Forever, Forever},
	} {
		if got := Duration(c.n, c.unit); got != c.want {
			t.Errorf("Duration(%d, %v) = %v, want %v", c.n, c.unit, got, c.want)
		}
		if got := DurationOrNever(c.n, c.unit); got != c.orNever {
			t.Errorf("DurationOrNever(%d, %v) = %v, want %v", c.n, c.unit, got, c.orNever)
		}
	}
}
