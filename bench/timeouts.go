package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
)

const (
	// stallTimeout is how long a run may make no progress before it fails, because the broker is
	// down or hung.
	stallTimeout = 30 * time.Second
	// setUpMax is how long the cluster may take to create the topics.
	setUpMax = 30 * time.Second
	// partitionSetUpMax is how long each new partition may take to become ready, in addition to
	// stallTimeout. Kafka creates them one after another.
	partitionSetUpMax = 100 * time.Millisecond
	// tearDownMax bounds the wait for consumers to leave their groups, and then for the topics to
	// be deleted. The results are valid even if it expires.
	tearDownMax = 5 * time.Second
)

// stallLimit returns how long the run may make no progress. That is stallTimeout plus, in a run
// with faults, the duration of the longest fault and the time for a process to exit and restart.
func (r *run) stallLimit() time.Duration {
	if r.Trouble == nil {
		return stallTimeout
	}
	longest := time.Duration(0)
	for _, f := range r.Trouble.Schedule {
		longest = max(longest, f.For.D())
	}
	return longest + 2*exitTimeout + stallTimeout
}

// withWatchdog calls do, and cancels it if the recorder done counts no record for longer than
// stallLimit. The clients would otherwise retry forever.
func (r *run) withWatchdog(ctx context.Context, done *recorder, what string, do func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := make(chan error, 1)
	go func() {
		for began, wait := time.Now(), r.stallLimit(); pause.For(ctx, wait); {
			if wait = r.stallLimit() - time.Since(later(began, done.end())); wait <= 0 {
				records, _ := done.counts()
				err := fmt.Errorf("nothing was %s for %v, after %d records: the broker is down or does not respond", what, r.stallLimit(), records)
				stalled <- err
				cancel(err)
				return
			}
		}
	}()
	err := do(ctx)
	select {
	case why := <-stalled: // takes precedence over the clients' errors
		return why
	default:
		return err
	}
}

// lifetime limits how long closing a client can take. It returns a client option, and a function to
// call when closing starts, which cancels the client tearDownMax later. A group member commits and
// leaves its group when it closes, and would otherwise wait for a hung coordinator for longer than
// the session timeout.
func lifetime(ctx context.Context) (option kgo.Opt, closing func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	return kgo.WithContext(ctx), func() { time.AfterFunc(tearDownMax, cancel) }
}
