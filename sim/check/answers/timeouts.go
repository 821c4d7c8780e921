package answers

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/netsim"
	"odradek/sim/requests"
)

// timeouts checks that each request gets a response within its timeout plus a margin, unless its
// connection closes. Only time without faults counts. Time spent on earlier requests of the same
// connection does not count either, because a broker responds in order.
type timeouts struct {
	*Answers
	open       []*waiter
	next       clock.Time
	rebalances time.Duration // the longest rebalance or session timeout of any member
	reported   map[int16]bool
	muted      map[netsim.End]int64 // by client: the end of its throttle time
}

type waiter struct {
	*requests.Exchange
	timeout time.Duration
}

const (
	// responseMargin is how long a request may take beyond its timeout. The clients of a run give
	// up after three seconds.
	responseMargin = time.Second
	// pollInterval is the minimum time between two scans of the open requests.
	pollInterval = 250 * time.Millisecond
)

func newTimeouts(a *Answers) timeouts {
	return timeouts{Answers: a, reported: map[int16]bool{}, muted: map[netsim.End]int64{}}
}

// onJoinRequest records how long a rebalance may wait for its members.
func (w *timeouts) onJoinRequest(req *kmsg.JoinGroupRequest) {
	w.rebalances = max(w.rebalances, time.Duration(max(req.RebalanceTimeoutMillis, req.SessionTimeoutMillis))*time.Millisecond)
}

func (w *timeouts) onRequest(e *requests.Exchange, req kmsg.Request) {
	var timeout int32
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		if req.Acks == 0 {
			return // there is no response
		}
		timeout = req.TimeoutMillis
	case *kmsg.FetchRequest:
		timeout = req.MaxWaitMillis
	case *kmsg.ShareFetchRequest:
		timeout = req.MaxWaitMillis
	case kmsg.TimeoutRequest:
		timeout = req.Timeout()
	}
	w.open = append(w.open, &waiter{e, time.Duration(timeout) * time.Millisecond})
}

// onResponse records how long a client is throttled. The response must be sent immediately, not
// after the throttle time (KIP-219).
func (w *timeouts) onResponse(e *requests.Exchange, resp kmsg.Response) {
	throttled, ok := resp.(kmsg.ThrottleResponse)
	if !ok {
		return
	}
	millis, _ := throttled.Throttle()
	if millis <= 0 {
		return
	}
	pause := int64(millis) * int64(time.Millisecond)
	calm, is := w.Calm.Since()
	waited := e.Answered - max(e.Sent, w.muted[e.Client], int64(calm))
	if is && !mayWait[kmsg.Key(e.Key)] && pause >= throttleMin && waited >= pause {
		w.violate("throttled-late", e.Answered, "%s notified %s only after %v that its %s request is throttled for %v", e.Server.Host, e.Client.Host, sinceStart(waited), kmsg.NameForKey(e.Key), sinceStart(pause))
	}
	w.muted[e.Client] = e.Answered + pause
}

// mayWait holds the requests whose responses may wait for an event.
var mayWait = map[kmsg.Key]bool{kmsg.Fetch: true, kmsg.ShareFetch: true, kmsg.JoinGroup: true, kmsg.SyncGroup: true}

// throttleMin is the shortest throttle time for which a delayed response is reported. A request
// that waits for no event always completes in less time.
const throttleMin = int64(300 * time.Millisecond)

// poll reports requests that have waited too long.
func (w *timeouts) poll(now clock.Time) {
	if now < w.next {
		return
	}
	w.next = now.Add(pollInterval)
	calm, is := w.Calm.SinceFaults()
	if is && now.Sub(calm) > responseMargin {
		w.View.Ledger.Examined("unanswered")
	}
	open, busy := w.open[:0], map[netsim.End]bool{}
	for _, one := range w.open {
		if one.Answered > 0 {
			continue
		}
		if busy[one.Client] { // it waits for an earlier request
			open = append(open, one)
			continue
		}
		busy[one.Client] = true
		timeout := one.timeout
		if key := kmsg.Key(one.Key); key == kmsg.JoinGroup || key == kmsg.SyncGroup {
			timeout = w.rebalances
		}
		since := max(one.Sent, one.Spoke(), w.muted[one.Client], int64(calm))
		if excess := now.Sub(clock.Time(since)) - timeout - responseMargin; is && excess > 0 {
			if !w.Connected(one.Client, one.Server) || w.reported[one.Key] {
				continue
			}
			excuse := cmp.Or(w.injectedExcuse(now, excess), w.outageExcuse(history.Partition{}))
			if excuse == "" {
				w.reported[one.Key] = true
				w.violate("unanswered", int64(now), "%s has not responded to the %s request that %s sent at %v with a timeout of %v",
					one.Server.Host, kmsg.NameForKey(one.Key), one.Client.Host, sinceStart(one.Sent), timeout)
				continue
			}
			w.View.Ledger.Excuse("unanswered", excuse, one.Client.Host)
		}
		open = append(open, one)
	}
	clear(w.open[len(open):])
	w.open = open
}
