package proc

import (
	"io"
	"math/rand/v2"
	"net"
	"testing"

	"odradek/chaos"
)

func TestLateRequestArrivesAfterItsConnectionFailed(t *testing.T) {
	const produce, endTxn = "\x00\x00\x00\x02\x00\x00", "\x00\x00\x00\x02\x00\x1a"
	r := &relay{links: newLinks(2, rand.New(rand.NewPCG(1, 1)))}
	r.links.set(chaos.InForce{act(chaos.LateRequests, 0, chaos.Params{Op: "EndTxn", Share: 1, Delay: &chaos.Delay{Mean: 1}}, 1)})
	sender, near := net.Pipe()
	far, receiver := net.Pipe()
	go func() {
		defer far.Close()
		r.pump(&relayed{}, 2, 1, near, far, true, func([]byte) bool { return true })
	}()
	for i, request := range []string{produce, endTxn, produce} {
		if _, err := sender.Write([]byte(request)); (err != nil) != (i == 2) {
			t.Errorf("write %d returned %v, want an error only after the EndTxn request", i, err)
		}
	}
	sender.Close()
	if got, err := io.ReadAll(receiver); string(got) != produce+endTxn {
		t.Errorf("received %q (error %v), want the first two requests", got, err)
	}
}
