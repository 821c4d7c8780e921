package replica

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/env/memenv"
)

func TestLeaderServesWhileItStoresANewStart(t *testing.T) {
	for name, move := range map[string]func(p *Partition){
		"retention":     func(p *Partition) { _ = p.applyRetention(time.Now().Add(1000 * time.Hour)) },
		"DeleteRecords": func(p *Partition) { p.DeleteRecords(DeleteToHighWatermark, func(DeleteResult) {}) },
	} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 1, func(c *cluster) {
				c.deletable()
				c.settings.Retention.Limits.Ms = time.Hour.Milliseconds()
				c.create(topicID, 1)
				c.produce(1, -1, "old", 3).want(c.t, nil)
				p, proceed := c.partition(1), make(chan struct{})
				defer close(proceed)
				c.nodes[1].disk.SetHook(func(op memenv.Op) error {
					if op.Kind == memenv.OpSync && strings.Contains(op.Name, "log-start-offset") {
						<-proceed
					}
					return nil
				})
				go move(p)
				synctest.Wait()
				if !p.mu.TryLock() {
					c.t.Fatal("the partition is locked during the fsync")
				}
				p.mu.Unlock()
				c.produce(1, -1, "new", 1).want(c.t, nil)
				before := p.Log().StartOffset()
				proceed <- struct{}{}
				synctest.Wait()
				if after := p.Log().StartOffset(); before != 0 || after != 3 {
					c.t.Errorf("the log starts at %d during the fsync and at %d after it, want 0 and 3", before, after)
				}
			})
		})
	}
}
