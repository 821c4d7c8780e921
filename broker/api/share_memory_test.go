package api

import (
	"testing"

	"odradek/broker/wire"
)

type keepingReplier struct {
	replier
	kept wire.Response
}

func (r *keepingReplier) Reply(resp wire.Response) { r.kept = resp }

func TestLargeShareFetchesAreLimitedUntilTheyAreSent(t *testing.T) {
	h, server := new(Handler), new(keepingReplier)
	expect := func(when string, bytes int, want bool) {
		if got := (&shareFetchRun{shareRun: &shareRun{h: h}}).mayHold(bytes); got != want {
			t.Errorf("%s: mayHold(%d) = %t, want %t", when, bytes, got, want)
		}
	}
	for range largeShareFetchesMax {
		expect("below the limit", ordinaryShareBytes+1, true)
	}
	largeShareReplier{server, h}.Reply(wire.BareResponse(nil))
	expect("at the limit", ordinaryShareBytes+1, false)
	expect("at the limit", ordinaryShareBytes, true)
	server.kept.Release()
	expect("after a response was sent", ordinaryShareBytes+1, true)
}
