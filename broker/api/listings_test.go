package api

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/server"
	"odradek/broker/wire"
)

// slowReplier holds up the handler that replies until proceed is closed.
type slowReplier struct {
	replier
	built   *atomic.Int32
	proceed chan struct{}
}

func (r slowReplier) Reply(response wire.Response) {
	r.built.Add(1)
	<-r.proceed
	response.Release()
}

func TestListingsOfOneUserAreBuiltFewAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, to := newFixture(t), slowReplier{built: new(atomic.Int32), proceed: make(chan struct{})}
		peer, header := &server.Peer{Principal: server.Principal{Type: "User", Name: "eve"}}, wire.Header{Key: kmsg.Metadata.Int16(), Version: 12}
		for range 3 * listingsMax {
			go h.handle(t.Context(), call{Header: header, peer: peer, replier: to}, &kmsg.MetadataRequest{Version: 12})
		}
		if synctest.Wait(); to.built.Load() != listingsMax {
			t.Errorf("%d responses were built at a time, want %d", to.built.Load(), listingsMax)
		}
		do[*kmsg.MetadataResponse](h, 12, kmsg.NewPtrMetadataRequest()) // Another user does not wait.
		close(to.proceed)
		if synctest.Wait(); to.built.Load() != 3*listingsMax {
			t.Errorf("%d requests got a response, want %d", to.built.Load(), 3*listingsMax)
		}
	})
}

// backloggedReplier is the connection of a user who has left many responses unread.
type backloggedReplier struct{ *outcome }

func (backloggedReplier) Backlogged() bool { return true }

func TestBackloggedUserFetchesOneTieredPartition(t *testing.T) {
	for tiered, want := range map[bool]int{true: 0, false: 500} {
		h, req := newFixture(t), fetchOf(-1, "a", 0, 1)
		h.a[0].fetchResult, h.a[1].fetchResult = read(500), read(0)
		h.a[0].fetchResult.Tiered, req.Version = tiered, 12
		to := backloggedReplier{&outcome{bytes: make(chan []byte, 1)}}
		h.handle(t.Context(), call{Header: wire.Header{Key: req.Key(), Version: 12}, peer: &server.Peer{Principal: server.Anonymous}, replier: to}, req)
		if got := h.a[1].fetched[0].MaxBytes; got != want {
			t.Errorf("tiered=%v: the second partition was read with a limit of %d bytes, want %d", tiered, got, want)
		}
	}
}
