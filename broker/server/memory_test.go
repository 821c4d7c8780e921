package server

import (
	"context"
	"encoding/binary"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/unread"
	"odradek/broker/wire"
)

// budgetSampler records the peak usage of a budget.
type budgetSampler struct {
	*wire.Budget
	peak atomic.Int64
}

func (w *budgetSampler) sample() {
	for used := w.Used(); used > w.peak.Load(); used = w.Used() {
		w.peak.Store(used)
	}
}

// 667 clients each send a large request at the same time. All get a response, and memory stays
// within the budget plus one request and the buffer that it is copied from.
func TestConcurrentLargeRequestsStayWithinBudget(t *testing.T) {
	const clients, size, most = 667, 300_000, 5_000_000
	synctest.Test(t, func(t *testing.T) {
		memory := &budgetSampler{Budget: wire.NewBudget(most)}
		_, network := start(t, Config{Budget: memory.Budget, Handler: handlerFunc(func(_ context.Context, call *Call) {
			memory.sample()
			time.AfterFunc(10*time.Millisecond, func() { call.Reply(empty(call)) })
		})})
		var all sync.WaitGroup
		request := produceOf(1, make([]byte, size))
		for range clients {
			c := dial(t, network)
			all.Go(func() {
				c.send(request)
				c.expect(1)
				c.Close()
			})
		}
		all.Wait()
		synctest.Wait()
		if peak := memory.peak.Load(); peak > most+4*size || peak < most/2 {
			t.Errorf("%d bytes were held, of %d", peak, most)
		}
		if used := memory.Used(); used != 0 {
			t.Errorf("%d bytes are still held", used)
		}
	})
}

// Clients that declare 90 MB and stall after a part exhaust the budget. They are disconnected, and
// small requests are served normally in the meantime.
func TestStalledRequestsDoNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		budget := wire.NewBudget(5_000_000)
		s, network := start(t, Config{Budget: budget, Handler: echo})
		unfinished := append(binary.BigEndian.AppendUint32(nil, 90<<20), make([]byte, 100_000)...)
		for range 200 {
			c := dial(t, network)
			go c.Write(unfinished)
		}
		synctest.Wait()
		if !budget.Scarce() {
			t.Fatalf("only %d bytes are held", budget.Used())
		}
		began := time.Now()
		small := dial(t, network)
		small.send(heartbeat(1))
		small.expect(1)
		if took := time.Since(began); took > 0 {
			t.Errorf("a small request took %v, want no delay", took)
		}
		large := dial(t, network)
		large.send(produceOf(2, make([]byte, 2_000_000)))
		large.expect(2)
		if took := time.Since(began); took > 5*time.Minute {
			t.Errorf("a large request took %v, want at most 5m", took)
		}
		time.Sleep(3 * time.Minute)
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.conns) != 2 {
			t.Errorf("%d connections are open, want 2", len(s.conns))
		}
	})
}

// A partial request must keep arriving, even while another request of its connection is in flight.
func TestSlowRequestClosesConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, network := start(t, Config{Handler: handlerFunc(func(context.Context, *Call) {})})
		for name, rate := range map[string]int{"stopped": 0, "dripping": 100, "slow": 5000} {
			c := dial(t, network)
			c.send(heartbeat(1)) // never completed
			request := produceOf(2, make([]byte, 1_000_000))
			c.send(request[:100])
			var drip sync.WaitGroup
			began := time.Now()
			drip.Go(func() {
				for rest := request[100:]; len(rest) > rate && rate > 0 && time.Since(began) < 3*time.Minute; rest = rest[rate:] {
					if _, err := c.Write(rest[:rate]); err != nil {
						return
					}
					time.Sleep(time.Second)
				}
			})
			c.SetReadDeadline(began.Add(2 * time.Minute))
			io.Copy(io.Discard, c)
			if took := time.Since(began); (took < 2*time.Minute) != (rate < arrivalRateMin) || took < reapIntervalMax {
				t.Errorf("%s: the connection ended after %v, want it closed early only below the minimum rate", name, took)
			}
			c.Close()
			drip.Wait()
		}
	})
}

// A throttled client does not hold memory that other requests wait for.
func TestMutedConnectionReleasesWantedMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, network := start(t, Config{Budget: wire.NewBudget(300_000), Handler: handlerFunc(func(_ context.Context, call *Call) {
			if call.Header.CorrelationID == 1 {
				call.Mute(time.Hour)
			}
			call.Reply(empty(call))
		})})
		muted := dial(t, network)
		muted.send(heartbeat(1))
		muted.expect(1)
		muted.send(produceOf(2, make([]byte, 200_000)))
		synctest.Wait()
		began := time.Now()
		other := dial(t, network)
		for i := range int32(3) {
			other.send(produceOf(3+i, make([]byte, 250_000)))
			other.expect(3 + i)
		}
		if took := time.Since(began); took > time.Minute {
			t.Errorf("the other clients waited %v, want at most a minute", took)
		}
	})
}

// Clients that don't read lose their connections as soon as their responses exceed the limit. A slow
// reader gets its response, and no memory is taken from requests.
func TestUnreadResponsesAreLimited(t *testing.T) {
	const size, limit = 4 << 20, 40 << 20
	synctest.Test(t, func(t *testing.T) {
		var held atomic.Int64
		budget, content := wire.NewBudget(limit), make([]byte, size)
		_, network := start(t, Config{Budget: budget, Unread: unread.NewTable(limit), Handler: handlerFunc(func(_ context.Context, call *Call) {
			response := wire.BareResponse(content)
			held.Add(size)
			response.OnRelease(func() { held.Add(-size) })
			call.Reply(response)
		})})
		slow := dial(t, network)
		slow.send(heartbeat(1))
		const clients = 16
		for i := range clients {
			dial(t, network).send(append(heartbeat(1), heartbeat(2)...))
			if _, err := io.CopyN(io.Discard, slow, size/clients); err != nil {
				t.Fatalf("the slow reader, after %d stalled connections: %v", i+1, err)
			}
			if synctest.Wait(); held.Load() > limit+size || budget.Scarce() {
				t.Fatalf("%d stalled connections hold %d bytes, and %d of the requests' budget; want at most %d", i+1, held.Load(), budget.Used(), limit+size)
			}
		}
		if held.Load() < limit/2 {
			t.Errorf("%d bytes are held, want connections closed only above %d", held.Load(), limit)
		}
		time.Sleep(2 * DefaultIdleMax)
		if held.Load() != 0 {
			t.Errorf("%d bytes are held by connections that are idle for long", held.Load())
		}
	})
}

// A request that waits behind an unread response does not keep scarce memory.
func TestStalledConnectionReleasesItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		budget := wire.NewBudget(3 << 20)
		_, network := start(t, Config{Budget: budget, Handler: handlerFunc(func(_ context.Context, call *Call) {
			call.Reply(wire.BareResponse(make([]byte, 4<<20)))
		})})
		dial(t, network).send(append(heartbeat(1), produceOf(2, make([]byte, 2_000_000))...))
		if synctest.Wait(); !budget.Scarce() {
			t.Fatalf("only %d bytes are held", budget.Used())
		}
		time.Sleep(3 * reapIntervalMax)
		if used := budget.Used(); used != 0 {
			t.Errorf("%d bytes are still held", used)
		}
	})
}

// After a handler panics, its frame no longer counts toward the budget, although it is not reused.
func TestPanicReleasesBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		budget := wire.NewBudget(5_000_000)
		_, network := start(t, Config{Budget: budget, Handler: handlerFunc(func(_ context.Context, call *Call) {
			for next := call; next != nil; next = next.Following() {
			}
			panic("a fault")
		})})
		c := dial(t, network)
		small := produceOf(2, make([]byte, 3000))
		c.send(append(append(produceOf(1, make([]byte, 20_000)), small...), small...))
		c.expectClosed()
		synctest.Wait()
		if used := budget.Used(); used != 0 {
			t.Errorf("%d bytes are still held", used)
		}
	})
}
