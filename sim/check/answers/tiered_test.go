package answers

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/record"
	"odradek/broker/wire"
	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/netsim"
	"odradek/sim/requests"
)

func TestTieredReadStallsOnlyIfBatchFits(t *testing.T) {
	builder := record.NewBuilder()
	builder.Append(record.Record{Value: []byte("value")})
	batch, err := builder.Build()
	testutil.Must(t, err)
	type partitions = []kmsg.FetchResponseTopicPartition
	stalled := kmsg.FetchResponseTopicPartition{PreferredReadReplica: -1}
	other := kmsg.FetchResponseTopicPartition{Partition: 1, RecordBatches: batch}
	stuck := []string{"reader-stuck"}
	for name, test := range map[string]struct {
		maxBytes  int
		responses []partitions
		want      []string
	}{
		"does not fit":      {2*len(batch) - 1, []partitions{{other, stalled}, {other}}, nil},
		"fits":              {2 * len(batch), []partitions{{other, stalled}, {other}}, stuck},
		"comes first":       {1, []partitions{{stalled, other}}, stuck},
		"fits occasionally": {1, []partitions{{other, stalled}, {stalled}}, stuck},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, func(p *chaos.Plan) { p.Cluster.ObjectStore = true })
			c.TieredRange = func([16]byte, int32, clock.Time, clock.Time) (int64, int64) { return 0, 1 }
			id, _ := c.topic("", topicID{1})
			respond := func(at int64, fetch *fetchState, parts partitions) {
				c.tieredReads.onFetchResponse(&requests.Exchange{Sent: at, Answered: at, Kept: fetch},
					&kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{TopicID: id, Partitions: parts}}})
			}
			respond(0, &fetchState{replica: true}, partitions{{RecordBatches: batch}})
			fetch := &fetchState{maxBytes: test.maxBytes, positions: map[partitionID]fetchPosition{{id, 0}: {}}}
			for i := range 60 {
				respond(int64(i)*int64(pauseMax/2), fetch, test.responses[i%len(test.responses)])
			}
			c.expect(test.want...)
		})
	}
}

func TestOnlyARepairMayFindATieredOffsetOutOfRange(t *testing.T) {
	for _, test := range []struct {
		client       string
		tagged, kept bool
	}{{"node-2", true, false}, {"node-2", false, true}, {"consumer-1", true, true}} {
		c := newCluster(t, func(p *chaos.Plan) { p.Cluster.ObjectStore = true })
		id, _ := c.topic("", topicID{1})
		req := kmsg.NewPtrFetchRequest()
		req.Topics = []kmsg.FetchRequestTopic{{TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{{FetchOffset: 3}}}}
		if test.tagged {
			wire.MarkRepair(req, "")
		}
		e := &requests.Exchange{Client: netsim.End{Host: test.client}}
		c.offsets.onFetchRequest(e, req)
		part := kmsg.FetchResponseTopicPartition{ErrorCode: kerr.OffsetOutOfRange.Code, LogStartOffset: 5}
		c.tieredReads.onFetchResponse(e, &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{TopicID: id, Partitions: []kmsg.FetchResponseTopicPartition{part}}}})
		if kept := len(c.tieredReads.outOfRange) > 0; kept != test.kept {
			t.Errorf("%+v: the rejection is kept for the check: %t", test, kept)
		}
	}
}
