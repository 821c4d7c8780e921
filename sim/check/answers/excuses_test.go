package answers

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/requests"
)

func TestBuggifyExcusesOnlyWhatItsPointsCanCause(t *testing.T) {
	for _, test := range []struct {
		point   string
		until   float64
		excused bool
	}{{"roll-early", 11, false}, {"late-markers", 11, true}, {"late-markers", 17, false}, {"refuse-append", 17, true}} {
		c := newCluster(t, func(p *chaos.Plan) {
			p.Phases.Faults, p.Cluster.Buggify = chaos.Duration(time.Minute), &chaos.Buggify{Points: []string{test.point}}
		})
		for _, at := range []float64{7, test.until} {
			c.exchange(1, at, &kmsg.HeartbeatRequest{Group: "g"}, &kmsg.HeartbeatResponse{ErrorCode: kerr.CoordinatorNotAvailable.Code})
		}
		if got := c.View.Ledger.Excused("error-lasts", "group g"); got != test.excused {
			t.Errorf("%s with errors until %vs: excused = %t, want %t", test.point, test.until, got, test.excused)
		}
		if test.excused {
			c.expect()
		} else {
			c.expect("error-lasts")
		}
	}
}

func TestAbandonedDownloadExcusesOnlyASmallCache(t *testing.T) {
	for cache, want := range map[string][]string{"4096": nil, "65536": {"reader-stuck"}} {
		c := newCluster(t, func(p *chaos.Plan) {
			p.Cluster.Config = map[string]string{"remote.log.cache.bytes": cache, "remote.log.chunk.bytes": "4096"}
		})
		c.tieredReads.movedOn["node-1"] = clock.Time(12 * time.Second)
		for at := 10 * time.Second; at <= 14*time.Second; at += pauseMax {
			c.tieredReads.checkStall(reader{server: "node-1"}, tieredFetch{Exchange: &requests.Exchange{Sent: int64(at), Answered: int64(at)}}, false)
		}
		c.expect(want...)
	}
}

func TestTieredReadMayStallOnlyWithoutALeader(t *testing.T) {
	for leader, want := range map[string][]string{"-1": nil, "1": {"reader-stuck"}} {
		c := newCluster(t)
		c.names[[16]byte{}] = "t"
		c.View.Take("node-1", 1, []byte(`{"event":"partition","topic":"t","leader":`+leader+`,"leader_epoch":1,"partition_epoch":1,"replicas":[1,2]}`))
		for at := 10 * time.Second; at <= 14*time.Second; at += pauseMax {
			c.tieredReads.checkStall(reader{server: "node-1"}, tieredFetch{Exchange: &requests.Exchange{Sent: int64(at), Answered: int64(at)}}, false)
		}
		c.expect(want...)
	}
}

func TestThrottleTimeExcusesErrors(t *testing.T) {
	for millis, want := range map[int32][]string{5000: nil, 0: {"error-lasts"}} {
		c := newCluster(t)
		for _, at := range []float64{7, 12.5} {
			c.exchange(1, at, &kmsg.HeartbeatRequest{Version: 2, Group: "g"}, &kmsg.HeartbeatResponse{ThrottleMillis: millis, ErrorCode: kerr.NotCoordinator.Code})
		}
		c.expect(want...)
	}
}

func TestDeletedTransactionExcusesOnlyTheStableOffset(t *testing.T) {
	for isolation, want := range map[int8][]string{readCommitted: nil, 0: {"offset-went-back"}} {
		c := newCluster(t)
		c.metadata(1, 1, 0, 0)
		c.exchange(2, 2, fetching(4, 0), onFetchResponse(0, 5, 9, 9))
		c.exchange(1, 3, listing(isolation), onListOffsetsResponse(4, 4))
		c.expect(want...)
	}
}

func TestOnlyAnEndedTransactionExcusesAnAbandonedInit(t *testing.T) {
	for code, want := range map[int16][]string{0: nil, kerr.ProducerFenced.Code: {"error-lasts"}} {
		c := newCluster(t)
		req := &kmsg.InitProducerIDRequest{TransactionalID: new("x")}
		c.exchange(1, 7, req, &kmsg.InitProducerIDResponse{ErrorCode: kerr.NotCoordinator.Code})
		c.exchange(1, 9, &kmsg.EndTxnRequest{TransactionalID: "x"}, &kmsg.EndTxnResponse{ErrorCode: code})
		c.exchange(1, 12.5, req, &kmsg.InitProducerIDResponse{ErrorCode: kerr.ConcurrentTransactions.Code})
		c.expect(want...)
	}
}
