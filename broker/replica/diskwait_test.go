package replica

import (
	"strings"
	"sync"
	"testing"
	"time"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

func TestFollowerReplicatesWhileAnotherPartitionWaitsForItsDisk(t *testing.T) {
	strict.Disable(t) // the assertions lock all partitions
	for name, cause := range map[string]func(c *cluster){
		"new start offset": func(c *cluster) {
			p := c.of(1, 0)
			testutil.Must(c.t, p.updateErr(func() error { return p.advanceStart(2) }))
		},
		"truncation": func(c *cluster) {
			elect := func(leader int32) {
				c.change(func(img *metadata.Image) {
					updatePartition(img, img.Topic("t0").ID, func(p *metadata.Partition) { p.Leader, p.LeaderEpoch = leader, p.LeaderEpoch+1 })
				})
				c.settle()
			}
			elect(metadata.NoLeader)
			p := c.of(2, 0)
			p.update(func() {
				_, err := p.log.Append(p.log.Admit(batch("uncommitted", 1), commitlog.OriginClient), 0, 0)
				testutil.Must(c.t, err)
				p.reporter.refresh()
				p.takeSnapshot(&p.audit.last)
			})
			elect(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 2, func(c *cluster) {
				c.topics(2)
				c.writeTo(1, 0, -1, "old", 3).want(c.t, nil)
				time.Sleep(10 * time.Second) // the high watermark checkpoint would wait for the partition
				waiting, released := make(chan struct{}), make(chan struct{})
				announce, release := sync.OnceFunc(func() { close(waiting) }), sync.OnceFunc(func() { close(released) })
				defer release()
				c.nodes[2].disk.SetHook(func(op memenv.Op) error {
					if op.Kind == memenv.OpSync && strings.Contains(op.Name, "t0-0/") {
						announce()
						<-released
					}
					return nil
				})
				cause(c)
				<-waiting
				other := c.writeTo(1, 1, -1, "other", 1)
				c.settle()
				other.want(c.t, nil)

				release()
				c.settle()
				c.writeTo(1, 0, -1, "new", 1).want(c.t, nil)
				if got, want := c.of(2, 0).Log(), c.of(1, 0).Log(); got.StartOffset() != want.StartOffset() || got.EndOffset() != 4 {
					c.t.Errorf("the follower has offsets %d to %d, want %d to 4", got.StartOffset(), got.EndOffset(), want.StartOffset())
				}
			})
		})
	}
}
