package traffic

import (
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// RecoveryMax limits RecoveryTime, because a client may ask for timeouts of days.
const RecoveryMax = 15 * time.Minute

// timeouts holds the longest timeouts that any client has used.
type timeouts struct {
	session, rebalance, transaction time.Duration
	clientSession                   time.Duration // the longest session that a client has chosen itself
}

// RecoveryTime returns how long correct clients may be blocked after the last fault. A rebalance can
// wait until its own timeout, or until a killed member's session expires. It can then assign
// partitions to a member that was killed after it had joined, which costs another session. A killed
// producer's transaction blocks consumers until it times out.
func (o *Observer) RecoveryTime() time.Duration {
	t := o.timeouts
	return min(max(t.rebalance, t.session)+t.session+t.transaction, RecoveryMax)
}

// SessionTimeout returns the longest session timeout of any group member.
func (o *Observer) SessionTimeout() time.Duration { return o.timeouts.session }

// RecoveryCause names the timeout that contributes most to RecoveryTime, with its setting in the Java
// client and librdkafka.
func (o *Observer) RecoveryCause() string {
	t := o.timeouts
	switch sessions := 2 * t.session; {
	case t.transaction > max(t.rebalance, sessions):
		return fmt.Sprintf("a producer's transaction timeout of %v (transaction.timeout.ms)", t.transaction)
	case t.rebalance > t.session:
		return fmt.Sprintf("a consumer's rebalance timeout of %v (max.poll.interval.ms)", t.rebalance)
	case t.session > t.clientSession:
		return fmt.Sprintf("the session timeout of %v, which the brokers set for this group protocol", t.session)
	}
	return fmt.Sprintf("a consumer's session timeout of %v (session.timeout.ms)", t.session)
}

func (t *timeouts) observe(req kmsg.Request, settings map[string]string) {
	millis := func(ms int32) time.Duration { return time.Duration(ms) * time.Millisecond }
	switch req := req.(type) {
	case *kmsg.JoinGroupRequest:
		t.clientSession = max(t.clientSession, millis(req.SessionTimeoutMillis))
		t.session, t.rebalance = max(t.session, millis(req.SessionTimeoutMillis)), max(t.rebalance, millis(req.RebalanceTimeoutMillis))
	case *kmsg.ConsumerGroupHeartbeatRequest:
		t.session, t.rebalance = max(t.session, groupSession(settings, "consumer")), max(t.rebalance, millis(req.RebalanceTimeoutMillis))
	case *kmsg.StreamsGroupHeartbeatRequest:
		t.session, t.rebalance = max(t.session, groupSession(settings, "streams")), max(t.rebalance, millis(req.RebalanceTimeoutMillis))
	case *kmsg.ShareGroupHeartbeatRequest:
		t.session = max(t.session, groupSession(settings, "share"))
	case *kmsg.InitProducerIDRequest:
		if req.TransactionalID != nil {
			t.transaction = max(t.transaction, millis(req.TransactionTimeoutMillis))
		}
	}
}

// groupSession returns the session timeout of a group protocol in which the brokers set it.
func groupSession(settings map[string]string, protocol string) time.Duration {
	ms, err := strconv.Atoi(settings["group."+protocol+".session.timeout.ms"])
	if err != nil {
		return 45 * time.Second // Kafka's default
	}
	return time.Duration(ms) * time.Millisecond
}
