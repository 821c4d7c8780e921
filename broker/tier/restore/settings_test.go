package restore_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/broker/tier/format"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

func TestUntieredTopicStaysUntieredIfNewTopicsAreTiered(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		startSource(t, s, brokertest.Topic("private", 1))
		c := tiertest.Start(t, s, brokertest.Set("remote.log.new.topics.enable", "true"))
		mustRestore(t, s, c, restore.Options{})
		if got := c.Backup().NotTiered; !slices.Equal(got, []string{"private"}) {
			t.Errorf("the topics %v are not tiered, want private", got)
		}
	})
}

// This follows "Erase restored values" in docs/tiered-storage.md.
func TestRestoredValuesOfCompactedTopicCanBeErased(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		from, to := &store.Memory{}, &store.Memory{}
		source := tiertest.Start(t, from, brokertest.Topic("users", 1, tiertest.Tiered, "cleanup.policy=compact"))
		source.Produce(nil, "users", 0, "ann", "secret")
		source.Backup()
		c := tiertest.Start(t, to)
		plan := mustPlan(t, from, c, restore.Options{})
		wantText(t, plan.Warnings, "users: its restored records are not compacted", "tombstone")
		_, err := plan.Execute(t.Context(), restore.Target{Client: c.Client, Store: to})
		must(t, err)
		must(t, c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "users", Key: []byte("secret")}).FirstErr())

		setPolicy := func(policy string) {
			changed, err := c.Admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: &policy}, {Name: "retention.ms", Value: new("-1")}}, "users")
			must(t, errors.Join(err, changed[0].Err))
		}
		c.Produce(nil, "users", 0, "ann")
		c.Backup()
		setPolicy("compact,delete")
		deleteRecords(t, c, "users", 3)
		setPolicy("compact")
		time.Sleep(5 * time.Second)
		c.WantRecords("users", 0, "3:ann")
		keys := tiertest.Keys(t, to, "", format.LogSuffix)
		content, err := store.GetBytes(t.Context(), to, keys[0], 1<<20)
		if must(t, err); len(keys) != 1 || bytes.Count(content, []byte("secret")) > 1 {
			t.Errorf("the store has the segments %v, want one without the erased value", keys)
		}
	})
}
