package mirror_test

import (
	"context"
	"crypto/rand"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/internal/mirror"
)

// slowConn receives 10 kB per second.
type slowConn struct{ net.Conn }

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 10_000)])
	time.Sleep(time.Duration(n/1000) * 100 * time.Millisecond)
	return n, err
}

func TestMirrorCopiesOverASlowLinkAndWarnsOfADeadOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, target := startSide(t), startSide(t)
		_, err := source.admin.CreateTopic(t.Context(), 1, 1, nil, "t")
		testutil.Must(t, err)
		value := make([]byte, 500_000)
		rand.Read(value)
		testutil.Must(t, source.client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: value}).FirstErr())

		var warnings atomic.Int32
		link, err := mirror.Open(t.Context(), mirror.Options{
			Source: source.options(kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := source.Dial(ctx, network, address)
				return slowConn{conn}, err
			})),
			Target: target.options(), Selection: selection(t, "t"),
			Tell: func(text string) {
				if strings.Contains(text, "keeps failing") {
					warnings.Add(1)
				}
			},
		})
		testutil.Must(t, err)
		var running sync.WaitGroup
		t.Cleanup(func() { running.Wait(); link.Close(); time.Sleep(time.Second) })
		running.Go(func() { link.Run(t.Context()) })
		running.Go(func() { link.Monitor(t.Context()) })
		time.Sleep(2 * time.Minute)
		if ends, err := target.admin.ListEndOffsets(t.Context(), "t"); err != nil || ends["t"][0].Offset != 1 {
			t.Errorf("the mirror ends at %v (error %v), want offset 1", ends, err)
		}

		before := warnings.Load()
		source.Node(1).Kill()
		time.Sleep(3 * time.Minute)
		if after := warnings.Load(); before != 0 || after != 1 {
			t.Errorf("got %d warnings before the source failed and %d afterwards, want 0 and 1", before, after)
		}
	})
}
