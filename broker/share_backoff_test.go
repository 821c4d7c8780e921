package broker

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/protocol/problem"
)

func TestShareGroupOutlastsAnOutageOfItsWorkers(t *testing.T) {
	const records = 20
	for name, test := range map[string]struct {
		setting  string
		outage   time.Duration
		bad      int64 // an offset that always fails
		spared   int64 // an offset that does not need the database
		within   time.Duration
		accepted int
	}{
		"outage of a minute":    {"share.redelivery.backoff.ms", time.Minute, -1, -1, 80 * time.Second, records},
		"outage with a success": {"share.redelivery.backoff.ms", time.Minute, -1, records - 1, 80 * time.Second, records},
		"no backoff":            {"share.redelivery.backoff.ms=0", time.Minute, -1, -1, 30 * time.Second, 0},
		"one bad record":        {"share.redelivery.backoff.ms", 0, 7, -1, 5 * time.Second, records - 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newLetterCluster(startCluster(t, 1, quickShares...))
				c.addTopic("t", 1)
				for range records {
					c.send(&kgo.Record{})
				}
				testutil.Must(t, c.alter(c.root, kmsg.ConfigResourceTypeGroupConfig, "s", test.setting, "share.auto.offset.reset=earliest"))
				synctest.Wait()
				d, started := newDeliveries(), time.Now()
				member, _ := c.shareMember("s", "t", d, func(r *kgo.Record, _ int) kgo.AckStatus {
					if time.Since(started) < test.outage && r.Offset != test.spared || r.Offset == test.bad {
						return kgo.AckRelease
					}
					return kgo.AckAccept
				})
				defer member.Close()
				time.Sleep(test.within)
				if _, accepted := d.count(); accepted != test.accepted {
					t.Fatalf("%d records were accepted after %v, want %d", accepted, test.within, test.accepted)
				}

				time.Sleep(80*time.Second - test.within)
				b, want := c.brokers[1], records-test.accepted
				if got := measured(b)["odradek_share_given_up_records_total s t"]; got != float64(want) {
					t.Errorf("the metric counts %v records that were given up, want %d", got, want)
				}
				found := b.nodeProblems()
				if len(found) != min(want, 1) || want > 0 && (found[0].Kind != problem.RecordsGivenUp ||
					found[0].EndOffset-found[0].StartOffset != int64(want) || !strings.Contains(found[0].Detail, `"s"`)) {
					t.Errorf("the node reports %+v, want %d records that the group s has given up", found, want)
				}
			})
		})
	}
}
