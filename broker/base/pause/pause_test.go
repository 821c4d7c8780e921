package pause

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestForWaitsUntilTimeoutOrCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if !For(t.Context(), time.Minute) || time.Since(began) != time.Minute {
			t.Errorf("For returned after %v, want true after 1m", time.Since(began))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if began = time.Now(); For(ctx, time.Minute) || time.Since(began) != time.Second {
			t.Errorf("For returned after %v, want false when the context expires after 1s", time.Since(began))
		}
	})
}
