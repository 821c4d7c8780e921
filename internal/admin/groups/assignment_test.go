package groups

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func TestInventedAssignmentsGetNoRows(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 2))
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
	testutil.Must(t, err)
	defer client.Close()
	many := make([]int32, 2*uncheckedMax)
	for i := range many {
		many[i] = int32(i)
	}
	type topics = []kmsg.ConsumerMemberAssignmentTopic
	for id, assigned := range map[string]topics{
		"names":      {{Topic: "t", Partitions: many[:2]}, {Topic: "", Partitions: many[:1]}, {Topic: strings.Repeat("x", 250), Partitions: many[:1]}},
		"partitions": {{Topic: "t", Partitions: many}, {Topic: "unknown", Partitions: many}},
	} {
		join := &kmsg.JoinGroupRequest{Group: id, InstanceID: &id, SessionTimeoutMillis: 300_000, RebalanceTimeoutMillis: 300_000, ProtocolType: "consumer",
			Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}}}
		var joined *kmsg.JoinGroupResponse
		testutil.Must(t, passing.Retry(t.Context(), time.Minute, func() (err error) { // The first request starts the coordinators.
			if joined, err = join.RequestWith(t.Context(), client); err != nil {
				return err
			}
			return kerr.ErrorForCode(joined.ErrorCode)
		}))
		assignment := kmsg.ConsumerMemberAssignment{Topics: assigned}
		synced, err := (&kmsg.SyncGroupRequest{Group: id, InstanceID: &id, MemberID: joined.MemberID, Generation: joined.Generation,
			ProtocolType: joined.ProtocolType, Protocol: joined.Protocol,
			GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}},
		}).RequestWith(t.Context(), client)
		testutil.Must(t, err)

		g, err := Describe(t.Context(), client, id)
		testutil.Must(t, errors.Join(err, kerr.ErrorForCode(synced.ErrorCode)))
		if rows, err := Progress(t.Context(), client, g); err != nil || len(rows) != 2 {
			t.Errorf("group %s has %d rows (error %v), want the 2 partitions of t", id, len(rows), err)
		}
	}
}
