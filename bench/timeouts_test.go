package bench

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
)

// A run fails promptly, with a clear error, if the broker hangs or dies.
func TestRunFailsWhenBrokerStopsResponding(t *testing.T) {
	hang, die := (*brokertest.Node).Isolate, (*brokertest.Node).Kill
	records, beside, batches := `{"record_bytes": 100, "rate": 100, "seconds": 100}`, `{"record_bytes": 100, "rate": 100, "seconds": 100, "groups": 1, "read": "beside"}`, `{"record_bytes": 100, "client": "batches", "batch_bytes": 500, "max_fetch_bytes": 600, "records": 1000}`
	for name, each := range map[string]struct {
		workload  string
		at        kmsg.Key // the request that triggers the failure
		number    int
		happens   func(*brokertest.Node)
		wantError string
		within    time.Duration
	}{
		"records, hangs":         {records, kmsg.Produce, 50, hang, "produce: nothing was acknowledged for 30s, after ", stallTimeout},
		"records, dies":          {records, kmsg.Produce, 50, die, "produce: nothing was acknowledged for 30s, after ", stallTimeout},
		"concurrent read, hangs": {beside, kmsg.Produce, 50, hang, "produce: nothing was acknowledged for 30s, after ", stallTimeout},
		"concurrent read, dies":  {beside, kmsg.Produce, 50, die, "produce: nothing was acknowledged for 30s, after ", stallTimeout},
		"batches, hangs":         {batches, kmsg.Produce, 50, hang, "produce: nothing was acknowledged for 30s, after ", stallTimeout},
		"reading batches, hangs": {batches, kmsg.Fetch, 2, hang, "consume: nothing was read for 30s, after ", stallTimeout},
		"creating topics, hangs": {records, kmsg.CreateTopics, 1, hang, "topics: ", setUpMax},
	} {
		t.Run(name, func(t *testing.T) {
			withBroker(t, func(t *testing.T, c *brokertest.Cluster) {
				var happened time.Time
				number := 0
				// fail before the response is sent
				c.Inject(brokertest.Fault{Key: each.at, Delay: time.Second, Match: func(kmsg.Request) bool {
					if number++; number == each.number {
						happened = time.Now()
						go each.happens(c.Node(1))
					}
					return number == each.number
				}})
				_, err := runWorkload(t, c, each.workload, Options{})
				if err == nil || !strings.HasPrefix(err.Error(), each.wantError) {
					t.Errorf("got error %v, want the prefix %q", err, each.wantError)
				}
				if took := time.Since(happened); took > each.within+2*tearDownMax+time.Second {
					t.Errorf("the run failed after %v, want about %v at most", took, each.within)
				}
				c.Node(1).Heal()
			})
		})
	}
}
