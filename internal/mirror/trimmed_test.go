package mirror_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/internal/mirror"
	"odradek/internal/mirror/transact"
)

func TestSwitchReportsRecordsThatOnlyTheTargetHasDeleted(t *testing.T) {
	const gap = "orders-0: the target has deleted its copies of offsets "
	for name, test := range map[string]struct {
		key, value               string
		skipCheck, thinned       bool
		sourceStart, targetStart int64
		want                     string // "" if nothing is lost
	}{
		"by size":                     {key: "retention.bytes", value: "100000000", targetStart: 4, want: gap + "0 to 3"},
		"without the check":           {key: "retention.ms", value: "-1", skipCheck: true, sourceStart: 1, targetStart: 4, want: gap + "1 to 3"},
		"on request":                  {key: "retention.ms", value: "-1", targetStart: 4, want: gap + "0 to 3"},
		"expired":                     {key: "retention.ms", value: "1800000", targetStart: 4},
		"partly expired":              {key: "retention.ms", value: "1800000", targetStart: 7, want: gap + "5 to 6"},
		"source is ahead":             {key: "retention.ms", value: "-1", sourceStart: 5, targetStart: 4},
		"between runs":                {key: "retention.ms", value: "-1", thinned: true, sourceStart: 3, targetStart: 6, want: gap + "3 to 5"},
		"between runs, both the same": {key: "retention.ms", value: "-1", thinned: true, sourceStart: 6, targetStart: 6},
	} {
		t.Run(name, func(t *testing.T) {
			inMigration(t, features{}, features{kafka: true}, func(t *testing.T, m migration) {
				m.source.appendValues("orders", "old", 4)
				time.Sleep(time.Hour)
				m.source.appendValues("orders", "new", 5)
				m.source.setConfig("orders", test.key, test.value)
				m.copyOnce()
				if test.thinned {
					cluster, err := m.source.admin.BrokerMetadata(t.Context())
					testutil.Must(m.t, err)
					// The copy of the first record is followed by a marker.
					value := `{"next":10,"runs":[{"s":0,"t":0,"n":1},{"s":9,"t":10,"n":1}]}`
					m.target.check(m.target.client.ProduceSync(t.Context(), &kgo.Record{Topic: transact.StatePrefix + cluster.Cluster, Key: []byte("orders/0"), Value: []byte(value)}).First())
				}
				m.source.trimBefore("orders", test.sourceStart)
				m.target.trimBefore("orders", test.targetStart+1)
				_, err := m.execute(mirror.SwitchOptions{SkipCheck: test.skipCheck}, nil)
				if test.want == "" {
					testutil.Must(m.t, err)
					return
				}
				if err == nil || !strings.Contains(err.Error(), test.want) || !strings.Contains(err.Error(), "--accept-gaps") {
					t.Fatalf("expected an error with %q and --accept-gaps, got %v", test.want, err)
				}
				_, err = m.execute(mirror.SwitchOptions{SkipCheck: test.skipCheck, AcceptGaps: true}, nil)
				testutil.Must(m.t, err)
			})
		})
	}
}

func TestSwitchFailsIfTheTargetDeletesRecordsMeanwhile(t *testing.T) {
	inMigration(t, features{}, features{kafka: true}, func(t *testing.T, m migration) {
		_, err := m.execute(mirror.SwitchOptions{}, func(step int) {
			if step == 4 {
				m.target.trimBefore("orders", 1)
			}
		})
		if err == nil || !strings.Contains(err.Error(), "the target has deleted") {
			t.Errorf("expected an error about the deleted record, got %v", err)
		}
		m.wantWritable(m.source, "orders", true)
	})
}
