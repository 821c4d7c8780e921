package proc

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/chaos/apps/aim"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
)

// A tap feeds the relayed connections to a traffic.Observer, and holds the clock of an app's run.
//
// The clock starts when the first instance connects to a broker, or is ready for its HTTP requests. A
// program that needs a long time to start would otherwise miss the faults.
type tap struct {
	instances []string
	started   chan struct{} // closed when the clock starts

	mu        sync.Mutex
	origin    time.Time // constant once started is closed
	observer  *traffic.Observer
	director  *aim.Director
	activity  result.AppActivity
	connected bool // an instance has connected to a broker
	closed    bool // the log has been handed over, so nothing may change it
}

func newTap(plan *chaos.Plan, sasl bool) *tap {
	t := &tap{started: make(chan struct{})}
	for _, in := range plan.App.AllInstances() {
		t.instances = append(t.instances, in.Name)
	}
	config := traffic.Config{Settings: plan.Cluster.Config, SASL: sasl}
	for number := 1; number <= plan.Cluster.Nodes; number++ {
		config.Brokers = append(config.Brokers, result.NodeName(number))
	}
	config.Count = func(at time.Duration, client string, produced, fetched int) {
		if !slices.Contains(t.instances, client) {
			return
		}
		seen := result.AppTraffic{Produced: produced, Fetched: fetched}
		if t.activity.Total.Add(seen); t.director.Healed(at) {
			t.activity.AfterFaults.Add(seen)
		}
	}
	t.observer = traffic.NewObserver(config)
	t.director = aim.NewDirector(plan, t.observer)
	return t
}

// beforeStart is the time until the clock starts. It is positive, because a time of zero means "never"
// in a traffic.Log.
const beforeStart time.Duration = 1

// now returns the time of the run.
func (t *tap) now() time.Duration {
	if !t.running() {
		return beforeStart
	}
	return max(time.Since(t.origin), beforeStart)
}

// start starts the clock, unless it is running. t.mu must be held.
func (t *tap) start() {
	if t.origin.IsZero() {
		t.origin = time.Now()
		close(t.started)
	}
}

// running reports whether the clock has started.
func (t *tap) running() bool {
	select {
	case <-t.started:
		return true
	default:
		return false
	}
}

// at returns a context that is done at a time of the run, or when ctx is.
func (t *tap) at(ctx context.Context, at chaos.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		select {
		case <-t.started:
			pause.For(ctx, at.D()-t.now())
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// with gives do exclusive access to the observer, the director and the activity. Times never decrease
// from one call to the next.
func (t *tap) with(do func(o *traffic.Observer, now time.Duration)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closed {
		do(t.observer, t.now())
	}
}

// close stops observing, and returns the log.
func (t *tap) close() *traffic.Log {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	return t.observer.Log()
}

// A tappedConn observes one connection. A nil tappedConn ignores its data.
type tappedConn struct {
	tap     *tap
	conn    *traffic.Conn
	relayed *relayed // set before the first data

	dropsRequests, dropsResponses atomic.Bool
	heldUntil                     atomic.Int64 // no response passes before this time of the run
}

func (t *tap) connect(client, broker string) (c *tappedConn) {
	t.with(func(o *traffic.Observer, _ time.Duration) {
		if slices.Contains(t.instances, client) {
			t.connected = true
			t.start()
		}
		c = &tappedConn{tap: t, conn: o.Connect(client, broker)}
		c.conn.Link = c
	})
	return c
}

func (c *tappedConn) request(data []byte) (forward bool) {
	if c != nil {
		c.tap.with(func(_ *traffic.Observer, now time.Duration) { c.conn.ClientSent(now, data) })
	}
	return c == nil || !c.dropsRequests.Load()
}

func (c *tappedConn) response(data []byte) (forward bool) {
	if c != nil {
		time.Sleep(time.Duration(c.heldUntil.Load()) - c.tap.now())
		c.tap.with(func(_ *traffic.Observer, now time.Duration) { c.conn.BrokerSent(now, data) })
	}
	return c == nil || !c.dropsResponses.Load()
}

// awaitTopics waits until the observer knows the IDs of some topics. A heartbeat can assign them by ID
// before the client has requested any metadata.
func (t *tap) awaitTopics(ctx context.Context, w *watch, topics []chaos.AppTopic) error {
	return awaitSuccess(ctx, func() error {
		metadata, _ := w.last()
		for _, topic := range topics {
			detail, known := metadata.Topics[topic.Name]
			if !known {
				return fmt.Errorf("the cluster does not list the topic %s", topic.Name)
			}
			t.with(func(o *traffic.Observer, now time.Duration) { o.NameTopic(now, topic.Name, detail.ID) })
		}
		return nil
	})
}

// followLeaders records the topics and leaders that the watch sees, until ctx is done.
func (t *tap) followLeaders(ctx context.Context, w *watch) {
	for ; ctx.Err() == nil; pause.For(ctx, w.interval()) {
		metadata, _ := w.last()
		t.with(func(o *traffic.Observer, now time.Duration) {
			for name, topic := range metadata.Topics {
				o.NameTopic(now, name, topic.ID)
				for index, p := range topic.Partitions {
					o.SetLeader(now, traffic.Partition{Topic: name, Index: index}, p.Leader, p.LeaderEpoch)
				}
			}
		})
	}
}
