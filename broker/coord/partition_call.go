package coord

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Ask calls decide with the machine of a partition's shard, and waits for the response that it
// sends to caller. The errors are ctx.Err() and the coordinator errors of [Runtime.Do].
func (r *Runtime[M]) Ask(ctx context.Context, index int32, decide func(m M, caller Caller) Effects) (any, error) {
	r.mu.RLock()
	s := r.shards[index]
	r.mu.RUnlock()
	if s == nil {
		return nil, kerr.NotCoordinator
	}
	caller := make(waitingCaller, 1)
	s.do(caller, func(m M, _ time.Time) Effects { return decide(m, caller) })
	select {
	case result := <-caller:
		return result.response, result.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// waitingCaller is a Caller that passes its one result to a goroutine.
type waitingCaller chan callResult

type callResult struct {
	response any
	err      error
}

func (c waitingCaller) Answer(response any)    { c <- callResult{response: response} }
func (c waitingCaller) Refuse(err *kerr.Error) { c <- callResult{err: err} }
