package restore_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
	"odradek/broker/metadata"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

// addBadItems gives b an item of each kind that a cluster rejects, before one that it accepts.
func addBadItems(b *backup.Backup) {
	b.Topics[0].Offsets = append(b.Topics[0].Offsets, backup.Offset{Group: strings.Repeat("a", 600)})
	for i, name := range []string{"invalid", "a.b", "a_b"} { // The last two collide.
		b.Topics = append(b.Topics, backup.Topic{ID: backup.TopicID{9, byte(i)}, Name: name, ReplicationFactor: 1, Partitions: make([]backup.Partition, 1)})
	}
	b.Topics[1].Settings = map[string]string{"retention.ms": "never"}
	b.Settings = append(b.Settings, backup.Settings{Type: metadata.ResourceGroup, Name: "eve", Values: map[string]string{"unknown": "1"}})
	b.Schemas = []backup.Record{{Key: []byte("huge"), Value: make([]byte, 2<<20)}, {Key: []byte("small"), Value: []byte("small")}}
	rand.Read(b.Schemas[0].Value)
	b.Users = []backup.User{{Name: "eve", Mechanism: 1}}
	b.Quotas = []backup.Quota{{Entity: map[string]*string{"user": new("eve")}, Values: map[string]string{"unknown": "1"}}}
	acl := func(permission kmsg.ACLPermissionType, prefix, host string) backup.ACL {
		return backup.ACL{ResourceType: 2, PatternType: 4, ResourceName: prefix, Principal: "User:ann", Host: host, Operation: 3, Permission: int8(permission)}
	}
	b.ACLs = []backup.ACL{acl(kmsg.ACLPermissionTypeDeny, "secret", "in/valid"), acl(kmsg.ACLPermissionTypeAllow, "s", "*"), acl(kmsg.ACLPermissionTypeAllow, "orders", "*")}
	b.Gaps = []backup.Gap{{LeftOut: true, Reason: "a setting did not fit"}}
}

func TestRestoreContinuesPastRejectedItems(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, series := startSource(t, s)
		must(t, source.Close())
		b := newestBackup(t, s, series)
		addBadItems(b)
		content, err := b.Encode()
		must(t, err)
		must(t, store.PutBytes(t.Context(), s, series.Prefix()+string(b.Name), content))
		c := tiertest.Start(t, s, withACLs...)
		for range 2 { // A rerun must fail too.
			plan := mustPlan(t, s, c, restore.Options{ReplicationFactor: 1})
			wantText(t, plan.Missing, "topic invalid", "a setting did not fit")
			result, err := plan.Execute(t.Context(), restore.Target{Client: c.Client})
			must(t, err)
			wantText(t, result.Failures, "topic invalid", "topic a_b", "group aaa", "unknown of group eve", "record huge", "user eve", "quota of user=eve", "TOPIC secret ", "TOPIC s ")
		}
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
		c.WantRecords("_schemas", 0, "0:small")
		wantOffsets(t, c, "billing", "orders-0:2")
		if acls := newestBackup(t, s, c.Backup().Series).ACLs; len(acls) != 1 || acls[0].ResourceName != "orders" {
			t.Errorf("the target has the ACLs %+v, want only that of orders", acls)
		}
	})
}

// A topic's owner can delete its objects after the last backup, by disabling tiering.
func TestTopicWithMissingObjectsDoesNotStopOthers(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, series := startSource(t, s, brokertest.Topic("audit", 1, tiertest.Tiered, "leader.replication.throttled.replicas=0:1"))
		source.Produce(nil, "audit", 0, "x")
		source.Backup()
		must(t, source.Close())
		audit := newestBackup(t, s, series).Topics[0]
		for _, key := range tiertest.Keys(t, s, audit.ID.Partition(series.ClusterID, 0).Prefix(), "") {
			must(t, s.Delete(t.Context(), key))
		}
		c := tiertest.Start(t, s)
		for range 2 { // A rerun must fail too.
			plan := mustPlan(t, s, c, restore.Options{})
			if changes := strings.Join(plan.Changes, " "); strings.Contains(changes, "audit") {
				t.Errorf("the plan has the changes %q, want none for a topic that it leaves out", changes)
			}
			result, err := plan.Execute(t.Context(), restore.Target{Client: c.Client})
			must(t, err)
			wantText(t, result.Failures, "topic audit", "--allow-missing")
		}
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
		wantOffsets(t, c, "billing", "orders-0:2")
		wantText(t, mustRestore(t, s, c, restore.Options{AllowMissing: true}).Missing, "audit-0: records are missing")
		c.Produce(nil, "audit", 0, "new")
		c.WantRecords("audit", 0, "1:new")
	})
}

func TestPartitionThatDoesNotServeIsReported(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		startSource(t, s)
		c := tiertest.Start(t, s)
		c.Inject(brokertest.Fault{Key: kmsg.ListOffsets, Error: kerr.KafkaStorageError})
		result, err := mustPlan(t, s, c, restore.Options{}).Execute(t.Context(), restore.Target{Client: c.Client})
		must(t, err)
		wantText(t, result.Failures, "orders-0 does not serve")
	})
}

func TestLaterTopicReplacesOneThatCollidesWithIt(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source := tiertest.Start(t, s, brokertest.Topic("a.b", 1, tiertest.Tiered))
		early := source.Backup()
		deleteTopic(t, source, "a.b")
		must(t, source.CreateTopic("a_b", 1, tiertest.Tiered))
		source.Produce(nil, "a_b", 0, "z")
		source.Backup()
		stop(t, source)
		c := tiertest.Start(t, s)
		wantText(t, mustRestore(t, s, c, restore.Options{Backup: early.Name}).Missing, "An earlier topic with the name a.b")
		c.WantRecords("a_b", 0, "0:z")
	})
}

func TestTopicWithoutUploadsIgnoresTheTargetsLocalRetention(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, _ := startSource(t, s)
		stop(t, source)
		c := tiertest.Start(t, s, brokertest.Set("log.local.retention.ms", "3600000"))
		mustRestore(t, s, c, restore.Options{Settings: map[string]string{"remote.log.copy.disable": "true"}})
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
	})
}

func TestTopicsAreValidatedWithTheRestoredDefaults(t *testing.T) {
	const day = 24 * 60 * 60 * 1000
	for _, test := range []struct{ local, total, want int64 }{{30 * day, 90 * day, 30 * day}, {3 * day, day, -2}} {
		t.Run(fmt.Sprint(test.local), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				s := &store.Memory{}
				source, _ := startSource(t, s)
				setDefault := func(ms int64) {
					responses, err := source.Admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "log.retention.ms", Value: new(fmt.Sprint(ms))}})
					must(t, errors.Join(err, responses[0].Err))
				}
				setDefault(90 * day)
				responses, err := source.Admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "local.retention.ms", Value: new(fmt.Sprint(test.local))}}, "orders")
				must(t, errors.Join(err, responses[0].Err))
				setDefault(test.total)
				source.Backup()
				stop(t, source)
				c := tiertest.Start(t, s)
				if got := mustRestore(t, s, c, restore.Options{}).Topics[0].Settings["local.retention.ms"]; got != fmt.Sprint(test.want) {
					t.Errorf("local.retention.ms is %s, want %d", got, test.want)
				}
				c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
			})
		})
	}
}
