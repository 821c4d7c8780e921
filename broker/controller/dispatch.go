package controller

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"odradek/broker/env/buggify"
	"odradek/broker/metadata"
)

// dispatch delivers images to the subscribers in order. It has its own goroutine, because
// subscribers may do disk I/O, which must not block Raft.
type dispatch struct {
	mu          sync.Mutex
	wake        *sync.Cond
	queue       []update
	subscribers []func(*metadata.Image, *metadata.Delta)
	latest      *metadata.Image // the result of the last batch
	delivered   *metadata.Image
	advanced    chan struct{} // closed and replaced at each delivery
	started     bool
	// early is the number of subscribers that were added before start. They are at the front of the
	// queue.
	early  int
	closed bool
	done   chan struct{}
}

// queuedImagesMax limits the number of images in the delivery queue, and so the memory that a
// backlog takes. A backlog occurs, for example, when a restarted node replays the log. Beyond the
// limit, the queue stores only the batch of records, and the image is computed again on delivery.
const queuedImagesMax = 16

type update struct {
	image *metadata.Image // nil if it must be computed by applying batch to the previous image
	delta *metadata.Delta
	batch metadata.Batch
	// to is set if this update is the first delivery to a new subscriber. If it is nil, the update
	// goes to all subscribers.
	to func(*metadata.Image, *metadata.Delta)
}

func newDispatch() *dispatch {
	d := &dispatch{delivered: metadata.NewImage(), advanced: make(chan struct{}), done: make(chan struct{})}
	d.wake = sync.NewCond(&d.mu)
	return d
}

// push queues the image of a snapshot.
func (d *dispatch) push(image *metadata.Image, delta *metadata.Delta) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queue = append(d.queue, update{image: image, delta: delta})
	d.wake.Signal()
}

// pushBatch queues the image that results from applying batch to the previously queued image.
func (d *dispatch) pushBatch(batch metadata.Batch, image *metadata.Image, delta *metadata.Delta) {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := update{image: image, delta: delta}
	if len(d.queue) >= queuedImagesMax {
		next = update{batch: batch}
	}
	d.queue = append(d.queue, next)
	d.latest = image
	d.wake.Signal()
}

// subscribe adds a subscriber. The subscriber first receives the last delivered image, with a delta
// that lists the entire content of that image.
func (d *dispatch) subscribe(fn func(*metadata.Image, *metadata.Delta)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.started {
		d.queue = append(d.queue, update{to: fn})
	} else {
		d.queue = slices.Insert(d.queue, d.early, update{to: fn})
		d.early++
	}
	d.wake.Signal()
}

// start begins delivering images. Until then they are queued, so that early subscribers miss none.
func (d *dispatch) start() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.started = true
	d.wake.Signal()
}

func (d *dispatch) run() {
	defer close(d.done)
	for {
		d.mu.Lock()
		for (len(d.queue) == 0 || !d.started) && !d.closed {
			d.wake.Wait()
		}
		if d.closed {
			d.mu.Unlock()
			return
		}
		next := d.queue[0]
		d.queue[0] = update{}
		d.queue = d.queue[1:]
		subscribers, delivered, latest := d.subscribers, d.delivered, d.latest
		isLast := len(d.queue) == 0
		if next.to != nil {
			d.subscribers = append(d.subscribers[:len(subscribers):len(subscribers)], next.to)
		}
		d.mu.Unlock()

		if next.to != nil {
			next.to(delivered, metadata.Diff(metadata.NewImage(), delivered))
			continue
		}
		if next.image == nil {
			var err error
			if next.image, next.delta, err = delivered.Apply(next.batch); err != nil {
				panic(fmt.Sprintf("controller: reapplying a metadata batch failed: %v", err))
			}
			if isLast {
				next.image = latest // equal, and shares its memory with the node's current image
			}
		}
		buggify.Rest(buggify.LateMetadata)
		for _, fn := range subscribers {
			fn(next.image, next.delta)
		}
		d.mu.Lock()
		d.delivered = next.image
		close(d.advanced)
		d.advanced = make(chan struct{})
		d.mu.Unlock()
	}
}

// wait blocks until all subscribers have seen a version.
func (d *dispatch) wait(ctx context.Context, version uint64) error {
	for {
		d.mu.Lock()
		reached, advanced := d.delivered.Version >= version, d.advanced
		d.mu.Unlock()
		if reached {
			return nil
		}
		select {
		case <-advanced:
		case <-ctx.Done():
			return ctx.Err()
		case <-d.done:
			return ErrClosed
		}
	}
}

// changed returns the last delivered image, and a channel that is closed at the next delivery.
func (d *dispatch) changed() (*metadata.Image, <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.delivered, d.advanced
}

func (d *dispatch) close() {
	d.mu.Lock()
	d.closed = true
	d.wake.Signal()
	d.mu.Unlock()
	<-d.done
}
