package replica

import (
	"strings"
	"testing"

	"odradek/broker/env/memenv"
)

func TestStartupProgressCountsOpenedLogs(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.topics(3)
		c.writeTo(1, 1, -1, "value", 1).want(t, nil)
		n, released := c.nodes[1], make(chan struct{})
		n.stop()
		n.disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpRead && strings.Contains(op.Name, "t1-0/") && strings.HasSuffix(op.Name, ".log") {
				<-released
			}
			return nil
		})
		n.start()
		c.settle()
		if done, total := n.manager.StartupProgress(); done != 2 || total != 3 {
			t.Errorf("%d of %d logs are open while one is read, want 2 of 3", done, total)
		}
		close(released)
		c.settle()
		if _, total := n.manager.StartupProgress(); total != 0 {
			t.Errorf("the ready node is opening %d logs, want none", total)
		}
	})
}
