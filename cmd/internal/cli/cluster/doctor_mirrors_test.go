package cluster

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/mirror"
)

func TestDoctorReportsAStalledStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		taken := brokertest.Topic("taken", 1)
		source, target := brokertest.Start(t, brokertest.InMemory(), brokertest.Topic("t", 1), taken), brokertest.Start(t, brokertest.InMemory(), taken)
		selection, err := mirror.NewSelection("t.*", "", "")
		testutil.Must(t, err)
		link, err := mirror.Open(t.Context(), mirror.Options{Source: clientOptions(source), Target: clientOptions(target), Selection: selection})
		testutil.Must(t, err)
		defer link.Close()
		var running sync.WaitGroup
		defer running.Wait()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		running.Go(func() { link.Run(ctx) })
		running.Go(func() { link.Monitor(ctx) })
		client := newClient(t, target)
		expectLater := func(texts ...string) {
			t.Helper()
			time.Sleep(70 * time.Second)
			expectFindings(t, client, texts...)
		}
		expectLater("!behind the source", "!not checked", "warning: 1 selected topic is not mirrored (taken): the target has an ordinary topic")
		_, err = kadm.NewClient(client).DeleteTopic(ctx, "taken")
		testutil.Must(t, err)
		expectLater("!behind the source", "!not mirrored")
		testutil.Must(t, mirror.Promote(ctx, client, "taken"))
		expectLater("!behind the source", "!not mirrored")

		testutil.Must(t, mirror.Pause(ctx, client, true, "t"))
		expectLater("!behind the source")
		testutil.Must(t, newClient(t, source).ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
		expectLater("warning: 1 mirror topic is up to", "(t): the mirror is paused")
		testutil.Must(t, mirror.Pause(ctx, client, false, "t"))
		expectLater("!behind the source")

		source.Node(1).Kill()
		expectLater("(t): the source can't be read")
		stop()
		expectLater("(t): no mirror is running")
		testutil.Must(t, mirror.ReportFailure(t.Context(), clientOptions(target), "main", errors.New("wrong password")))
		expectFindings(t, client, "main: wrong password")
		testutil.Must(t, mirror.Promote(t.Context(), client, "t"))
		expectLater("!behind the source", "!wrong password")
	})
}
