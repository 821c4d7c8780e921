package mirror_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/broker/base/testutil"
	"odradek/internal/mirror"
)

// keepTransacting writes a transaction every 300 ms, and aborts those whose record is rejected.
func (s *side) keepTransacting(topic string) (stop func()) {
	client := s.connect(kgo.TransactionalID("busy"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		defer client.Close()
		for pause.For(ctx, 300*time.Millisecond) {
			err := client.BeginTransaction()
			if err == nil {
				rejected := client.ProduceSync(s.t.Context(), &kgo.Record{Topic: topic}).FirstErr()
				err = client.EndTransaction(s.t.Context(), rejected == nil)
			}
			if err != nil {
				s.t.Errorf("a transaction could not be ended: %v", err)
				return
			}
		}
	})
	return func() { cancel(); running.Wait() }
}

func TestKafkaWithoutACLsRejectsRecordsUntilTheWayBack(t *testing.T) {
	inMigration(t, features{kafka: true}, features{}, func(t *testing.T, m migration) {
		m.source.setConfig("orders", "max.message.bytes", "5000")
		_, kill := run(t, m.source, m.target, ".*")
		stop := m.source.keepTransacting("orders")
		defer stop()
		m.wantSwitched("orders")
		m.target.expectSetting("orders", "max.message.bytes", "5000")
		m.target.expectSetting("orders", "compression.type", "producer")

		time.Sleep(3 * time.Second)
		stop()
		kill()
		m.wantSwitched("orders") // The markers since the switch are no change.
		m.copyOnce()

		m.reversed().copyOnce()
		m.reversed().wantSwitched("orders")
		m.source.expectSetting("orders", "max.message.bytes", "5000")
	})
}

func TestFailedSwitchRestoresTheSettingsOfKafka(t *testing.T) {
	inMigration(t, features{kafka: true}, features{}, func(t *testing.T, m migration) {
		m.source.setConfig("orders", "compression.type", "lz4")
		m.failAt(3, func() { testutil.Must(t, m.source.CreateTopic("late", 1)) }, "producers can write to the source again")
		m.source.expectSetting("orders", "compression.type", "lz4")
		m.source.expectSetting("orders", "max.message.bytes", "1048588")
		if _, err := m.undo(true); !errors.Is(err, mirror.ErrNothingToUndo) {
			t.Errorf("undo returned %v, want nothing to undo", err)
		}
	})
}

func TestFailedSwitchLeavesTheSettingsOfARecreatedTopic(t *testing.T) {
	inMigration(t, features{kafka: true}, features{}, func(t *testing.T, m migration) {
		m.source.setConfig("orders", "max.message.bytes", "5000")
		m.failAt(3, func() { m.recreate(m.source, "orders") }, "producers can write to the source again")
		m.source.expectSetting("orders", "max.message.bytes", "1048588")
	})
}
