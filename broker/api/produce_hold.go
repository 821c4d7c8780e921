package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/base/pause"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
)

// This file holds the producers of a topic during an undo; see package kept.
//
// At first, a request waits, because some clients have only a few quick retries. It is not appended
// afterwards: its producer may have sent later records to the restored topic's leader meanwhile.
// Instead its connection is closed, so that the producer sends all of them again, in order. Only a
// request with acks=0 is appended, because nothing would send it again.
//
// A waiting request also delays the other topics on its connection. So once the hold is older than
// changes.HoldDelayMax, requests are rejected. Such a connection is closed when the hold has ended,
// because its next request may have been sent before the rejection arrived.

// holdPollInterval is how often a waiting request checks whether its hold has ended.
const holdPollInterval = 20 * time.Millisecond

var errHeld = errors.New("odradek undo has held the producer, which must send its records again")

// undoWatch tracks the connections that write to a name which awaits an undo.
type undoWatch struct {
	awaiting atomic.Pointer[awaitingNames]
	// rejections counts the producers that have the flag rejected.
	rejections atomic.Int32

	mu        sync.Mutex
	producers map[watchKey]*watchedProducer
}

// awaitingNames caches kept.AwaitingUndo.
type awaitingNames struct {
	img   *metadata.Image
	names map[string]bool
}

type watchKey struct {
	connection uint64
	topic      string
}

type watchedProducer struct {
	changes.Producer
	rejected bool
}

func (w *undoWatch) names(img *metadata.Image) map[string]bool {
	cached := w.awaiting.Load()
	if cached == nil || cached.img != img {
		cached = &awaitingNames{img, kept.AwaitingUndo(img)}
		w.awaiting.Store(cached)
	}
	return cached.names
}

// observe records a request's producer until ctx, that of its connection, is done. overtakes reports
// whether the request would be accepted after an earlier one was rejected.
func (w *undoWatch) observe(ctx context.Context, c call, acks int16, topic string, awaited, rejected bool) (overtakes bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := watchKey{c.peer.ConnectionID, topic}
	p := w.producers[key]
	if p == nil && !awaited {
		return false
	} else if p == nil {
		p = &watchedProducer{Producer: changes.Producer{ClientID: c.ClientID, Host: c.peer.Host.String(), Software: c.peer.SoftwareName}}
		if w.producers == nil {
			w.producers = map[watchKey]*watchedProducer{}
		}
		w.producers[key] = p
		context.AfterFunc(ctx, func() { w.forget(key) })
	}
	p.Unacknowledged = p.Unacknowledged || acks == 0
	if rejected && !p.rejected {
		p.rejected = true
		w.rejections.Add(1)
	}
	return p.rejected && !rejected
}

func (w *undoWatch) forget(key watchKey) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.producers[key]; p != nil && p.rejected {
		w.rejections.Add(-1)
	}
	delete(w.producers, key)
}

// producersOf returns the connected producers that have written to a name since it awaits an undo.
func (w *undoWatch) producersOf(topic string) (producers []changes.Producer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for key, p := range w.producers {
		if key.topic == topic {
			producers = append(producers, p.Producer)
		}
	}
	slices.SortFunc(producers, func(a, b changes.Producer) int {
		return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Host, b.Host))
	})
	return producers
}

func isHeld(img *metadata.Image, c call, topic string) bool {
	return kept.IsHeld(img, topic) && c.ClientID != changes.AppendClientID
}

// checkHolds returns a name for whose hold a request must wait, or "". If closes is set, the request
// must instead close its connection.
func (h *Handler) checkHolds(ctx context.Context, c call, req *kmsg.ProduceRequest, img *metadata.Image) (waitsFor string, closes bool) {
	awaiting := h.undos.names(img)
	if len(awaiting) == 0 && h.undos.rejections.Load() == 0 && !kept.HasHolds(img) || c.ClientID == changes.AppendClientID {
		return "", false
	}
	for t := range req.Topics {
		topic, err := findTopic(img, c.Version >= 13, req.Topics[t].TopicID, req.Topics[t].Topic)
		if err != nil {
			continue
		}
		held := isHeld(img, c, topic.Name)
		watched := (held || awaiting[topic.Name]) && h.authorize(c, OpWrite, ResourceTopic, topic.Name, acl.Told)
		waits := held && watched && holdDelays(img, topic.Name)
		if waits {
			waitsFor = topic.Name
		}
		if watched || h.undos.rejections.Load() > 0 {
			closes = h.undos.observe(ctx, c, req.Acks, topic.Name, watched, held && watched && !waits) || closes
		}
	}
	return waitsFor, closes
}

// holdDelays reports whether a name has a hold for which requests wait.
func holdDelays(img *metadata.Image, name string) bool {
	hold, held := kept.FindHold(img, name)
	return held && time.Since(time.UnixMilli(hold.SinceMs)).Abs() < changes.HoldDelayMax
}

// awaitRelease waits while a hold delays requests, but not until the producer's own timeout.
func (h *Handler) awaitRelease(ctx context.Context, c call, req *kmsg.ProduceRequest, name string) {
	if req.Acks != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(req.TimeoutMillis)*time.Millisecond*3/4)
		defer cancel()
	}
	defer c.meter.pause()()
	defer c.waits.StartRemote().Stop()
	for holdDelays(h.Controller.Image(), name) && pause.For(ctx, holdPollInterval) {
	}
}
