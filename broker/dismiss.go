package broker

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/errorresponse"
	"odradek/broker/server"
	"odradek/broker/wire"
)

// dismiss rejects a request so that its client uses another node. Requests to a coordinator need an
// error code: franz-go reconnects to the same coordinator for as long as the metadata lists that node.
func dismiss(c *server.Call, reason error) {
	if !isForCoordinator(c) {
		c.Disconnect(reason)
		return
	}
	resp := errorresponse.To(c.Request, kerr.NotCoordinator)
	errorresponse.SetTopLevel(resp, kerr.NotCoordinator)
	c.Reply(wire.EncodeResponse(c.Header, resp))
}

func isForCoordinator(c *server.Call) bool {
	switch kmsg.Key(c.Header.Key) {
	case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.OffsetCommit, kmsg.OffsetFetch,
		kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.StreamsGroupHeartbeat,
		kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe,
		kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn:
		return true
	case kmsg.InitProducerID:
		return c.Request.(*kmsg.InitProducerIDRequest).TransactionalID != nil
	case kmsg.AddPartitionsToTxn:
		return c.Header.Version < 4 // Only brokers send later versions.
	}
	return false
}

// startingHold is how long a node that is not registered yet lets clients wait, if they have an alternative.
const startingHold = 500 * time.Millisecond

// turnClientsAwayWhileStarting makes clients use other nodes until this one is registered. A node without
// metadata may be forming a new cluster, in which no other could serve them, so it waits for longer.
func (b *Broker) turnClientsAwayWhileStarting() {
	for start, due := time.Now(), false; !due; {
		select {
		case <-b.ready:
			return
		case <-b.closing:
			return
		case <-time.After(startingHold):
		}
		due = b.controller.JoinsOthers() || !b.controller.IsOnlyVoter() && time.Since(start) >= b.node.Control.SessionTimeout
	}
	for _, s := range b.servers {
		s.TurnAway()
	}
}
