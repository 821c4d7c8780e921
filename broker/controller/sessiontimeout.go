package controller

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// sessionTimeoutTag is a tagged field of the heartbeat response. It holds the active controller's
// session timeout in milliseconds (8 bytes), because its broker.session.timeout.ms may differ from
// the node's.
const sessionTimeoutTag = 10_000

// attachSessionTimeout adds the active controller's session timeout to a heartbeat response.
func attachSessionTimeout(resp *kmsg.BrokerHeartbeatResponse, timeout time.Duration) {
	resp.UnknownTags.Set(sessionTimeoutTag, binary.BigEndian.AppendUint64(nil, uint64(timeout.Milliseconds())))
}

// sessionTimeoutOf returns how long a session lasts after a heartbeat: the smaller of the active
// controller's timeout and the node's own.
func sessionTimeoutOf(resp *kmsg.BrokerHeartbeatResponse, own time.Duration) time.Duration {
	session := own
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == sessionTimeoutTag && len(value) == 8 {
			if ms := binary.BigEndian.Uint64(value); ms > 0 && ms < uint64(own.Milliseconds()) {
				session = time.Duration(ms) * time.Millisecond
			}
		}
	})
	return session
}
