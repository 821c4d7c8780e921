package broker

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"odradek/broker/config"
)

func TestReplicationOutlastsAFaultOfNewConnections(t *testing.T) {
	for name, event := range map[string]func(*testing.T, *firewalledCluster){
		"new partition": func(t *testing.T, c *firewalledCluster) {
			client := c.client()
			create(t.Context(), t, client, "later", []int32{1, 2, 3})
			mustWrite(t, client, "later", 5*time.Second)
		},
		"silence": func(_ *testing.T, c *firewalledCluster) {
			c.mu.Lock()
			defer c.mu.Unlock()
			for _, conn := range c.conns {
				if strings.HasSuffix(conn.RemoteAddr().String(), ":9092") {
					conn.delay.Store(int64(7 * time.Second))
				}
			}
		},
		"silent controller": func(_ *testing.T, c *firewalledCluster) {
			active := c.activeController()
			c.mu.Lock()
			defer c.mu.Unlock()
			for _, conn := range c.conns {
				if conn.node != active {
					conn.delay.Store(int64(3 * time.Second))
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []config.Property{{Key: "min.insync.replicas", Value: "2"}}, func(t *testing.T, c *firewalledCluster) {
				client := c.client()
				create(t.Context(), t, client, "t", []int32{1, 2, 3})
				mustWrite(t, client, "t", time.Minute)
				time.Sleep(5 * time.Second)
				c.mu.Lock()
				c.rule = func(int, string) error { return syscall.EHOSTUNREACH }
				c.mu.Unlock()
				event(t, c)
				time.Sleep(30 * time.Second)
				mustWrite(t, client, "t", time.Second)
			})
		})
	}
}
