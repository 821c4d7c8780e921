package restore_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

// startBilling returns a source whose group billing has an uploaded backup at offset 2 of three orders.
func startBilling(t *testing.T, s store.Store, options ...brokertest.Option) *tiertest.Cluster {
	c, _ := startSource(t, s, append(options, brokertest.Set("remote.backup.interval.ms", "1000"), brokertest.Topic("invoices", 1, tiertest.Tiered))...)
	return c
}

func TestGroupIsNotAheadOfItsRestoredOutput(t *testing.T) {
	for name, test := range map[string]struct {
		options       restore.Options
		want, remarks string
	}{
		"whole cluster": {restore.Options{}, "orders-0:2", "orders: group billing moves back, and processes records again: 1."},
		"only input":    {restore.Options{Topics: []string{"orders"}}, "orders-0:2", "Groups move back to their offsets of"},
		"kept offsets":  {restore.Options{KeepOffsets: true}, "orders-0:3", "may skip input"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				s := &store.Memory{}
				source := startBilling(t, s)
				source.Produce(nil, "invoices", 0, "for c")
				source.Commit("billing", "orders", 0, 3)
				time.Sleep(3 * time.Second)
				must(t, source.Close())
				c := tiertest.Start(t, s)
				plan := mustRestore(t, s, c, test.options)
				wantText(t, append(plan.Changes, plan.Warnings...), test.remarks)
				wantOffsets(t, c, "billing", test.want)
			})
		})
	}
}

func TestNewGroupStartsAtTheFirstRecordIfOutputIsLost(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source := startBilling(t, s)
		deleteRecords(t, source, "orders", 1)
		source.Produce(nil, "invoices", 0, "for b", "for c")
		source.Commit("new", "orders", 0, 3)
		time.Sleep(3 * time.Second)
		must(t, source.Close())
		c := tiertest.Start(t, s)
		wantText(t, mustRestore(t, s, c, restore.Options{}).Changes, "group new moves back, and processes records again: 2.")
		offsets, err := c.Admin.FetchOffsets(t.Context(), "new")
		if must(t, err); offsets["orders"][0].At != 1 {
			t.Errorf("the group has the offsets %v, want the log start offset 1", offsets)
		}
	})
}

// The upload has all records of the transaction, but stops before its marker.
func TestGroupRepeatsTransactionThatTheRestoreAborts(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source := startBilling(t, s)
		biller := source.Begin("biller", "invoices", 0, "for c")
		source.Commit("billing", "orders", 0, 3)
		time.Sleep(3 * time.Second)
		source.Begin("other", "invoices", 0, "open")
		must(t, biller.EndTransaction(t.Context(), kgo.TryCommit))
		time.Sleep(3 * time.Second)
		source.Backup()
		must(t, source.Close())
		c := tiertest.Start(t, s)
		mustRestore(t, s, c, restore.Options{})
		c.WantRecords("invoices", 0)
		wantOffsets(t, c, "billing", "orders-0:2")
	})
}

func TestOffsetsForARestoreOutliveTheRetentionOfBackups(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source := tiertest.Start(t, s, brokertest.Topic("orders", 1, tiertest.Tiered), brokertest.Topic("invoices", 1, tiertest.Tiered),
			brokertest.Set("remote.backup.interval.ms", "1000"), brokertest.Set("remote.backup.periodic.retention.count", "2"), brokertest.Set("remote.log.copy.lag.max.ms", "20000"))
		for offset := range int64(55) {
			source.Produce(nil, "orders", 0, "order")
			source.Produce(nil, "invoices", 0, "invoice")
			source.Commit("billing", "orders", 0, offset+1)
			time.Sleep(time.Second)
		}
		must(t, source.Close())
		if kept := tiertest.Keys(t, s, "", backup.Suffix); len(kept) > 6 {
			t.Errorf("the store has %d backups, want at most 2, 3 for their offsets, and 1 that is being deleted", len(kept))
		}
		c := tiertest.Start(t, s)
		invoices := mustRestore(t, s, c, restore.Options{}).Topics[0].Partitions[0].End
		offsets, err := c.Admin.FetchOffsets(t.Context(), "billing")
		must(t, err)
		if at := offsets["orders"][0].At; at > invoices || at < 15 {
			t.Errorf("the group is at %d with %d invoices, want it no further, and at most one upload behind", at, invoices)
		}
	})
}
