package mirror_test

import (
	"context"
	"errors"
	"maps"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/internal/mirror"
)

// withStandby runs a test with a monitored mirror of the topic orders, which has caught up.
func withStandby(t *testing.T, test func(t *testing.T, source, target *side, link *mirror.Link)) {
	synctest.Test(t, func(t *testing.T) {
		source, target := startSide(t, brokertest.Topic("orders", 1, "retention.ms=86400000")), startSide(t)
		source.appendValues("orders", "old", 3)
		link, _ := run(t, source, target, "orders")
		var monitoring sync.WaitGroup
		t.Cleanup(monitoring.Wait)
		monitoring.Go(func() { link.Monitor(t.Context()) })
		time.Sleep(20 * time.Second)
		test(t, source, target, link)
	})
}

func TestOnlyARunningSourceCountsAsAhead(t *testing.T) {
	for name, isSecured := range map[string]bool{"queried": false, "reported": true} {
		t.Run(name, func(t *testing.T) {
			withStandby(t, func(t *testing.T, source, target *side, _ *mirror.Link) {
				dial, responds := source.Dial, isSecured
				if isSecured {
					dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no access") }
				}
				sources, err := mirror.Mirrors(t.Context(), target.client, selection(t, ".*"))
				target.check(nil, err)
				expect := func(want map[string]int64) {
					t.Helper()
					if got, _ := mirror.SourcesAhead(t.Context(), target.client, selection(t, ".*"), sources, func(string) bool { return responds }, kgo.Dialer(dial)); !maps.Equal(got, want) {
						t.Errorf("the sources are ahead by %v, want %v", got, want)
					}
				}
				expect(map[string]int64{"orders": 0})
				target.check(nil, mirror.Pause(t.Context(), target.client, true, "orders"))
				time.Sleep(20 * time.Second)
				source.appendValues("orders", "new", 2)
				expect(map[string]int64{"orders": 2})
				source.Node(1).Kill()
				responds = false
				expect(nil)
				responds = true // The mirror can no longer provide the offsets.
				expect(map[string]int64{"orders": mirror.Uncompared})
			})
		})
	}
}

func TestLagGrowsAfterTheSourceIsRecreated(t *testing.T) {
	withStandby(t, func(t *testing.T, source, _ *side, link *mirror.Link) {
		if got := link.Reports(); len(got) != 1 || got[0].Lag() != 0 {
			t.Errorf("got the reports %+v, want one without lag", got)
		}
		source.recreateTopic("orders")
		time.Sleep(time.Minute)
		if got := link.Reports(); len(got) != 1 || got[0].Lag() < 30*time.Second || got[0].Problem == "" {
			t.Errorf("got the reports %+v, want one with a lag and a problem", got)
		}
	})
}

func TestChangesThatAMirrorRevertsAreRejected(t *testing.T) {
	withStandby(t, func(t *testing.T, source, target *side, _ *mirror.Link) {
		forever := kadm.AlterConfig{Name: "retention.ms", Value: new("-1")}
		for change, isRejected := range map[kadm.AlterConfig]bool{
			forever: true, {Name: "retention.ms"}: true, {Name: "segment.ms"}: false,
			{Name: "retention.ms", Value: new("86400000")}: false, {Name: "local.retention.ms", Value: new("1")}: false,
		} {
			if warning, err := mirror.CheckChanges(t.Context(), target.client, "orders", []kadm.AlterConfig{change}); warning != "" || (err != nil) != isRejected {
				t.Errorf("%+v: got the warning %q and the error %v, want no warning, and a rejection: %v", change, warning, err, isRejected)
			}
		}
		source.Node(1).Kill()
		time.Sleep(time.Minute)
		if warning, err := mirror.CheckChanges(t.Context(), target.client, "orders", []kadm.AlterConfig{forever}); warning == "" || err != nil {
			t.Errorf("without the source: got the warning %q and the error %v, want only a warning", warning, err)
		}
	})
}
