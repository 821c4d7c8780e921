package replica

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
)

func TestDiscardDropsOnlyWhatTheStoreLacks(t *testing.T) {
	for name, discarded := range map[string]int64{"intact": 0, "corrupt": 1, "missing": 1} {
		t.Run(name, func(t *testing.T) {
			testTiered(t, 1, func(c *cluster) {
				c.create(topicID, 1)
				c.produceEach(1, "a", "b", "c", "d")
				c.flush(1)
				switch name {
				case "corrupt":
					c.corruptObject(1)
				case "missing":
					testutil.Must(c.t, c.store.Delete(c.t.Context(), c.segmentObject(1).Key))
				}
				f, err := c.nodes[1].disk.Open(fmt.Sprintf("data/t-0/%020d.log", 1), 0)
				testutil.Must(c.t, err)
				_, err = f.WriteAt([]byte("xx"), 65)
				testutil.Must(c.t, errors.Join(err, f.Close()))
				m := c.nodes[1].manager
				m.SetScrub(config.Scrub{Enabled: true, BytesPerSecondMax: 1 << 30, Interval: time.Second, Discard: []string{"t-0:0-3"}})
				time.Sleep(time.Minute)
				if got := m.ScrubTotals(); got.DiscardedOffsets != discarded || got.RepairedSegments != 1 {
					c.t.Fatalf("got the totals %+v, want 1 repaired segment and %d discarded offsets", got, discarded)
				}
				if discarded == 0 {
					c.wantConsumed(1, 0, "a", "b", "c", "d")
				}
			})
		})
	}
}
