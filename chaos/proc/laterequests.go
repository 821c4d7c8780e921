package proc

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
)

// SetLateRequests implements chaos.Proxies.
func (c *cluster) SetLateRequests(act chaos.Act) error { return c.SetLinks(act) }

// lateness returns how long a [chaos.LateRequests] fault holds back the data of one read, or 0. It
// only selects reads that are exactly one request, as most are.
func (l *links) lateness(c condition, data []byte) time.Duration {
	if len(c.late) == 0 || len(data) < 6 || int(binary.BigEndian.Uint32(data)) != len(data)-4 {
		return 0
	}
	name := kmsg.NameForKey(int16(binary.BigEndian.Uint16(data[4:])))
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range c.late {
		if p.Op == name && l.random.Float64() < p.Share {
			return p.Delay.Sample(l.random.Float64(), l.random.Float64())
		}
	}
	return 0
}
