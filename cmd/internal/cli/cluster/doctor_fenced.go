package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
	"odradek/internal/admin/readonly"
)

// fencedProbeTimeout is how long a fenced node may take to respond.
const fencedProbeTimeout = 2 * time.Second

// probeFenced finds out which fenced or unreachable nodes are running. The metadata does not show that.
func (e *examination) probeFenced(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, fencedProbeTimeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	var probes sync.WaitGroup
	for i := range e.snapshot.Nodes {
		if n := &e.snapshot.Nodes[i]; n.Down && !n.NoBroker {
			probes.Go(func() {
				n.Responds = e.responds(ctx, n.Address)
				n.Silent = !n.Responds && !time.Now().Before(deadline)
			})
		}
	}
	probes.Wait()
}

// responds sends ApiVersions, which needs no login, and which a node serves even if it sends its
// clients away. A connection alone may end at a proxy.
func (e *examination) responds(ctx context.Context, address string) bool {
	raw, err := e.client.OptValue(kgo.Dialer).(readonly.Dial)(ctx, "tcp", address)
	if err != nil {
		return false
	}
	conn := wire.NewConn(raw, "odradek-doctor")
	defer conn.Close()
	_, err = conn.Do(ctx, kmsg.NewPtrApiVersionsRequest())
	return err == nil
}
