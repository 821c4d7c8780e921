package mirror_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
	"odradek/internal/mirror/transact"
)

func TestSlowSwitchSucceedsWhileItMakesProgress(t *testing.T) {
	inMigration(t, features{}, features{kafka: true}, func(t *testing.T, m migration) {
		for i := range 12 {
			testutil.Must(m.t, m.source.CreateTopic(fmt.Sprint("t", i), 1))
			m.source.appendValues(fmt.Sprint("t", i), "v", 1)
		}
		m.copyOnce()
		_, err := m.execute(mirror.SwitchOptions{SkipCheck: true}, func(step int) {
			if step == 3 {
				m.target.Inject(brokertest.Fault{Key: kmsg.Fetch, Delay: 600 * time.Millisecond})
			}
		})
		testutil.Must(m.t, err)
	})
}

func TestPositionsTopicStaysCheapToRead(t *testing.T) {
	inMigration(t, features{}, features{kafka: true}, func(t *testing.T, m migration) {
		cluster, err := m.source.admin.BrokerMetadata(t.Context())
		testutil.Must(m.t, err)
		topic := transact.StatePrefix + cluster.Cluster
		m.target.expectSetting(topic, "segment.bytes", "16777216")
		m.target.setConfig(topic, "segment.bytes", "1073741824")
		for _, value := range []string{"superseded, so never parsed", `{"next":0}`} {
			m.target.check(m.target.client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: []byte("gone/0"), Value: []byte(value)}).First())
		}
		m.wantSwitched("orders")
		m.target.expectSetting(topic, "segment.bytes", "16777216")
	})
}
