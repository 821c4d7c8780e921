package coord

import "time"

// startWait limits how long requests wait for a runtime's first load. Empty logs load well within it.
const startWait = time.Second

// awaitStart blocks until this node knows the topic and has loaded its shards for the first time.
// A client learns its coordinator as soon as any node knows the new topic, so its next request may
// arrive earlier, and some requests are never retried. The first request that has waited for
// startWait ends the wait permanently. Later loads, as after an election, delay no request.
func (r *Runtime[M]) awaitStart() {
	if r.starting.Err() != nil {
		return
	}
	defer time.AfterFunc(startWait, r.endStart).Stop()
	<-r.starting.Done()
}

// endStartAfterLoads releases the waiting requests once the current shards are no longer loading.
func (r *Runtime[M]) endStartAfterLoads() {
	if r.starting.Err() != nil {
		return
	}
	shards := r.sortedShards()
	r.spawn(func() {
		for _, s := range shards {
			<-s.loadEnded
		}
		r.endStart()
	})
}
