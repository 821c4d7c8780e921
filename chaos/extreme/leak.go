package extreme

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/record"
	"odradek/broker/wire"
)

const (
	// Fetch sessions fill a budget at the lowest cost to a simulation. Each has sessionPartitions
	// partitions of about sessionPartitionBytes, and is kept for at least sessionLifetime.
	sessionPartitions     = 600 // fits in the smallest socket.request.max.bytes of a plan
	sessionPartitionBytes = 300
	sessionLifetime       = 2 * time.Minute
	sessionsPerRound      = 80
	// loginInterval is above the minimum time between two logins, and below the lifetime of one.
	loginInterval = 2 * time.Second
	// leakedTopics and leakedConnections limit the kinds of state that slow a simulation down.
	leakedTopics, leakedConnections = 2, 8
)

// ErrOverBudget means that a node has granted a Leak much more than its budget.
var ErrOverBudget = errors.New("a leak was not stopped")

// Leak creates state of each kind on one node, as an application does that reuses nothing.
type Leak struct {
	// User may use Topic, and create topics, groups and transactional IDs that start with Prefix.
	User, Topic, Prefix string
	ReplicationFactor   int // of its topics

	rounds int
	idle   []*wire.Conn
	conn   *wire.Conn
	// sessions counts those that were granted on conn, and therefore by one process, within
	// sessionLifetime of connectedAt.
	sessions    int
	connectedAt time.Time
	loggedInAt  time.Time
}

// HeldBytes returns a lower bound of the memory that the leak takes on the node.
func (l *Leak) HeldBytes() int { return l.sessions * sessionPartitions * sessionPartitionBytes }

// Round requests more state of each kind. The node may reject it, or be down.
func (l *Leak) Round(ctx context.Context, dial func() (net.Conn, error)) {
	if l.conn == nil {
		raw, err := dial()
		if err != nil {
			return
		}
		l.conn, l.sessions, l.connectedAt, l.loggedInAt = wire.NewConn(raw, "leak"), 0, time.Now(), time.Time{}
	}
	l.rounds++
	if l.logIn(ctx) != nil || l.openSessions(ctx) != nil || l.createNamed(ctx) != nil || l.produce(ctx) != nil {
		l.conn.Close()
		l.conn = nil
	} else if len(l.idle) < leakedConnections {
		if raw, err := dial(); err == nil {
			conn := wire.NewConn(raw, "leak")
			if l.idle = append(l.idle, conn); Login(ctx, conn, l.User) == nil {
				_, _ = conn.Do(ctx, &kmsg.ApiVersionsRequest{}) // It only makes the connection count.
			}
		}
	}
}

func (l *Leak) logIn(ctx context.Context) error {
	if time.Since(l.loggedInAt) < loginInterval {
		return nil
	}
	l.loggedInAt = time.Now()
	return Login(ctx, l.conn, l.User)
}

func (l *Leak) openSessions(ctx context.Context) error {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.SessionEpoch, req.Topics = 7, 0, []kmsg.FetchRequestTopic{{Topic: l.Topic}}
	for i := range int32(sessionPartitions) {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{Partition: i + 1})
	}
	for range sessionsPerRound {
		var resp kmsg.FetchResponse
		if err := l.conn.DoInto(ctx, req, &resp); err != nil || resp.SessionID == 0 {
			return err
		}
		if time.Since(l.connectedAt) < sessionLifetime {
			l.sessions++
		}
	}
	return nil
}

// createNamed creates a transactional ID, groups with an offset, a member and a share-partition, and
// a topic.
func (l *Leak) createNamed(ctx context.Context) error {
	steps := []step{
		{kmsg.InitProducerID, 4, nil},
		{kmsg.OffsetCommit, 8, values{"MemberID": ""}},
		{kmsg.ConsumerGroupHeartbeat, 1, values{"Topics": empty{}}},
		{kmsg.AlterShareGroupOffsets, 0, nil},
	}
	if l.rounds <= leakedTopics {
		steps = append(steps, step{kmsg.CreateTopics, 7, values{"Topic": fmt.Sprint(l.Prefix, l.rounds), "Topics.ReplicationFactor": l.ReplicationFactor, "Configs": empty{}}})
	}
	for i, s := range steps {
		name := fmt.Sprint(l.Prefix, l.rounds, "-", i)
		v := typicalValues(Names{Topic: l.Topic, Group: name, TransactionalID: name})
		maps.Copy(v, s.values)
		if _, err := l.conn.Do(ctx, v.request(s.key, s.version)); err != nil {
			return err
		}
	}
	return nil
}

// produce writes one record as a new idempotent producer.
func (l *Leak) produce(ctx context.Context) error {
	var producer kmsg.InitProducerIDResponse
	if err := l.conn.DoInto(ctx, &kmsg.InitProducerIDRequest{}, &producer); err != nil || producer.ErrorCode != 0 {
		return err
	}
	b := record.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence = producer.ProducerID, producer.ProducerEpoch, 0
	b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Key: []byte("key")})
	batch, err := b.Build()
	if err != nil {
		return err
	}
	req := typicalValues(Names{Topic: l.Topic}).request(kmsg.Produce, 9).(*kmsg.ProduceRequest)
	req.Topics[0].Partitions[0].Records = batch
	_, err = l.conn.Do(ctx, req)
	return err
}
