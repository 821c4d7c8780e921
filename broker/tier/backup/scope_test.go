package backup_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/brokertest"
	"odradek/broker/config"
	"odradek/broker/protocol/problem"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

func setForCluster(t *testing.T, c *tiertest.Cluster, key, value string) error {
	t.Helper()
	altered, err := c.Admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: key, Value: &value}})
	must(t, err)
	return altered[0].Err
}

func TestPeriodicBackupThatLacksRecordsIsAProblem(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := tiertest.Start(t, &store.Memory{}, everySecond, orders, brokertest.Topic("cache-1", 1), brokertest.Topic("_schemas", 1),
			brokertest.Topic("paused", 1, tiertest.Tiered, "remote.log.copy.disable=true"), brokertest.Topic("empty", 1))
		for _, topic := range []string{"orders", "cache-1", "paused", "_schemas"} {
			c.Produce(nil, topic, 0, "a")
		}
		time.Sleep(3 * time.Second)
		wantProblems(t, c, problem.BackupFailed, ": cache-1, paused. ")
		must(t, setForCluster(t, c, config.BackupExcludeTopics, "cache-*,pause"))
		time.Sleep(3 * time.Second)
		wantProblems(t, c, problem.BackupFailed, ": paused. ")
		must(t, setForCluster(t, c, config.BackupExcludeTopics, "cache-*,paused"))
		time.Sleep(3 * time.Second)
		wantProblems(t, c, problem.BackupFailed)
		if err := setForCluster(t, c, config.BackupExcludeTopics, "cache-[0-9]+"); !errors.Is(err, kerr.InvalidRequest) && !errors.Is(err, kerr.InvalidConfig) {
			t.Errorf("a regular expression got the error %v, want it to be rejected", err)
		}
	})
}

func TestOneSettingBacksUpExistingAndFutureTopics(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		c := tiertest.Start(t, s, brokertest.Set(config.BackupExcludeTopics, "cache"),
			brokertest.Topic("existing", 1), brokertest.Topic("cache", 1), brokertest.Topic("private", 1, "remote.storage.enable=false"))
		must(t, setForCluster(t, c, config.BackupAllTopics, "true"))
		must(t, c.CreateTopic("future", 1))
		for _, topic := range []string{"existing", "future", "cache", "private"} {
			c.Produce(nil, topic, 0, "a")
		}
		report := c.Backup()
		if !slices.Equal(report.NotTiered, []string{"cache", "private"}) || !slices.Equal(report.Lacking(), []string{"private"}) {
			t.Errorf("the report is %+v, want cache and private to stay local, and only private to count as lacking", report)
		}
		if v := verify(t, s, true); v.Records != 2 || len(v.Problems) != 1 {
			t.Errorf("Verify = %+v, want the records of two topics, and one problem", v)
		}
	})
}
