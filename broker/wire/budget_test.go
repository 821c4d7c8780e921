package wire

import (
	"errors"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// trickle is a stream that arrives in pieces, with pauses.
type trickle struct {
	rest   []byte
	random *rand.Rand
	seen   func()
}

func (s *trickle) Read(p []byte) (int, error) {
	s.seen()
	if len(s.rest) == 0 {
		return 0, os.ErrDeadlineExceeded
	}
	time.Sleep(time.Duration(s.random.IntN(20)) * time.Millisecond)
	n := copy(p, s.rest[:min(len(s.rest), 1+s.random.IntN(40_000))])
	s.rest = s.rest[n:]
	return n, nil
}

// Forty connections concurrently send far more than the budget. Every request must complete
// (synctest fails on deadlock), and memory must stay within the budget plus one request and the
// buffer that it is copied from.
func TestBudgetBoundsMemoryWithoutDeadlock(t *testing.T) {
	const most, largest = 400_000, 300_000
	var waited atomic.Bool
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			budget := NewBudget(most)
			pool := &Pool{Poison: true, Budget: budget}
			var peak atomic.Int64
			seen := func() {
				for used := budget.Used(); used > peak.Load(); used = budget.Used() {
					peak.Store(used)
				}
			}
			var clients sync.WaitGroup
			for client := range uint64(40) {
				random := rand.New(rand.NewPCG(seed, client))
				clients.Go(func() {
					var stream []byte
					sizes := make([]int, 1+random.IntN(4))
					for i := range sizes {
						sizes[i] = random.IntN([]int{3000, 60_000, largest}[random.IntN(3)])
						stream = appendFrame(stream, make([]byte, sizes[i]))
					}
					reader := NewFrameReader(&trickle{stream, random, seen}, pool, largest)
					defer reader.Close()
					for _, size := range sizes {
						frame, err := reader.Next()
						if reader.UnderWay().Waits > 0 {
							waited.Store(true)
						}
						if err != nil || len(frame.Bytes) != size {
							t.Errorf("%d bytes, want %d: %v", len(frame.Bytes), size, err)
							return
						}
						time.Sleep(time.Duration(random.IntN(30)) * time.Millisecond)
						frame.Release()
					}
				})
			}
			clients.Wait()
			if peak.Load() > int64(most+2*capacityFor(largest)) {
				t.Errorf("seed %d: %d bytes were held", seed, peak.Load())
			}
			if budget.Used() != 0 || len(budget.queue) != 0 || budget.overdraft != nil {
				t.Errorf("seed %d: at the end %d bytes are held, %d requests wait, overdraft %v; want none", seed, budget.Used(), len(budget.queue), budget.overdraft)
			}
		})
	}
	if !waited.Load() {
		t.Error("no request had to wait")
	}
}

// Only the request that waited first may exceed the budget, until it finishes.
func TestBudgetGrantsInFIFOOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(100)
		b.Add(90)
		claims, served := make([]claim, 3), make(chan int, 3)
		for i := range claims {
			go func() {
				if _, err := b.acquire(&claims[i], 50, 50, nil); err == nil {
					served <- i
				}
			}()
			synctest.Wait()
		}
		if len(served) != 1 || <-served != 0 || b.Used() != 140 {
			t.Fatalf("%d were served, %d bytes are held", len(served)+1, b.Used())
		}
		if _, err := b.acquire(&claims[0], 20, 20, nil); err != nil || b.Used() != 160 {
			t.Errorf("the first request cannot acquire more: %v", err)
		}
		b.Add(-70)
		b.finish(&claims[0])
		synctest.Wait()
		if len(served) != 1 || <-served != 1 || b.Used() != 140 {
			t.Errorf("the second is not served next; %d bytes are held", b.Used())
		}
		b.Add(-90)
		synctest.Wait()
		if len(served) != 1 || b.Used() != 100 {
			t.Errorf("the third request is not served when memory is free; %d bytes are held", b.Used())
		}
		b.Add(-30)
		if bytes, err := b.acquire(new(claim), 10, 90, nil); err != nil || bytes != 10 || b.Used() != 80 {
			t.Errorf("got %d bytes, %v; want the minimum of 10 because the maximum does not fit", bytes, err)
		}
	})
}

// Closing the connection cancels a wait for memory without leaking any.
func TestBudgetWaitIsCanceledOnClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(10)
		var first, second claim
		if _, err := b.acquire(&first, 50, 50, nil); err != nil { // the only one
			t.Fatal(err)
		}
		done, ended := make(chan struct{}), make(chan error)
		go func() {
			_, err := b.acquire(&second, 50, 50, done)
			ended <- err
		}()
		synctest.Wait()
		close(done)
		if err := <-ended; !errors.Is(err, errEnded) || b.Used() != 50 || len(b.queue) != 0 {
			t.Errorf("got %v with %d bytes held and %d waiting; want errEnded, 50 and 0", err, b.Used(), len(b.queue))
		}
	})
}

// A large request from another node gets memory even when clients have exhausted their budget.
func TestNodeRequestsUseSeparateBudget(t *testing.T) {
	pool := &Pool{Budget: NewBudget(100_000), NodeBudget: NewBudget(100_000)}
	pool.Budget.Add(200_000)
	done := make(chan struct{})
	close(done)
	for id, served := range map[string]bool{"replica-3": true, "node-3-transactions": true, "broker-3": true, "odradek-node-3": true, "someone": false, "node-shop": false, "broker-3-audit": false, "replica-": false, "": false} {
		req := kmsg.NewPtrProduceRequest()
		req.SetVersion(9)
		id2 := string(make([]byte, 30_000))
		req.TransactionID = &id2
		stream := kmsg.NewRequestFormatter(kmsg.FormatterClientID(id)).AppendRequest(nil, req, 1)
		reader := NewFrameReader(&script{chunks: [][]byte{stream}}, pool, FrameBytesMax)
		reader.StopWith(done)
		pool.Budget.overdraft = new(claim) // another request holds the overdraft
		frame, err := reader.Next()
		if (err == nil) != served {
			t.Errorf("client %q: got error %v, want served: %t", id, err, served)
		}
		if err == nil {
			frame.Release()
		}
		reader.Close()
	}
	if used := pool.NodeBudget.Used(); used != 0 {
		t.Errorf("%d bytes are still held", used)
	}
}

// A request with many elements is charged for its decoded size until its frame is released or
// abandoned.
func TestDecodedRequestsCountTowardBudget(t *testing.T) {
	pool := &Pool{Budget: NewBudget(1 << 20)}
	req := kmsg.NewPtrMetadataRequest()
	req.SetVersion(4)
	req.Topics = make([]kmsg.MetadataRequestTopic, 1000)
	for i := range req.Topics {
		name := ""
		req.Topics[i].Topic = &name
	}
	stream := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
	supports := func(int16) (int16, int16, bool) { return 0, 4, true }
	for name, end := range map[string]func(Frame){"release": Frame.Release, "abandon": Frame.Abandon} {
		reader := NewFrameReader(&script{chunks: [][]byte{stream}}, pool, FrameBytesMax)
		frame, err := reader.Next()
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := frame.Parse(supports, nil); err != nil || pool.Budget.Used() < 1000*decodedElementBytes || pool.Budget.Used() >= 1000*elementBytes {
			t.Errorf("got error %v and %d bytes held, want the decoded elements charged", err, pool.Budget.Used())
		}
		end(frame)
		reader.Close()
		if used := pool.Budget.Used(); used != 0 {
			t.Errorf("%s: %d bytes are still held", name, used)
		}
	}
}

func TestElementsOfARequestAreLimitedByTheBudget(t *testing.T) {
	for _, c := range []struct {
		budget     int64
		partitions int
		want       error
	}{
		{1 << 20, guaranteedElements - 1, nil},
		{1 << 20, guaranteedElements, ErrMalformed},
		{1 << 40, ElementsMax - 1, nil},
		{1 << 40, ElementsMax, ErrMalformed},
	} {
		req := &kmsg.OffsetFetchRequest{Version: 1, Topics: []kmsg.OffsetFetchRequestTopic{{Partitions: make([]int32, c.partitions)}}}
		stream := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
		frame, err := NewFrameReader(&script{chunks: [][]byte{stream}}, &Pool{Budget: NewBudget(c.budget)}, FrameBytesMax).Next()
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := frame.Parse(func(int16) (int16, int16, bool) { return 1, 1, true }, nil); !errors.Is(err, c.want) {
			t.Errorf("%d partitions with a budget of %d bytes: got error %v, want %v", c.partitions, c.budget, err, c.want)
		}
	}
}
