package check

import (
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
)

func TestObsoleteDataMustBeDeleted(t *testing.T) {
	first, second := "00000000000000000000.log", "00000000000000000003.log"
	segment := string(written{producer: -1}.batch()) // its records are of second 5
	files := map[string]string{first: segment, second: segment}
	deleted := func(low int64, done time.Duration) *history.Table {
		return &history.Table{Deletes: []history.DeleteOp{{OK: true, Partition: history.Partition{Topic: "t0"}, Low: low, Done: int64(done)}}}
	}
	keeps := func(key, value string) func(*chaos.Plan) {
		return func(p *chaos.Plan) {
			p.Cluster.Config = map[string]string{"log.retention.check.interval.ms": "1000"}
			p.Cluster.Topics[0].Config = map[string]string{key: value}
		}
	}
	const followers = "a follower, whose segments begin elsewhere"
	for _, c := range []struct {
		name   string
		dir    string
		change func(*chaos.Plan)
		table  *history.Table
		detail string
	}{
		{"a replica", "t0-0", nil, nil, ""},
		{"what is no log", "backup-2024", nil, nil, ""},
		{"of an unknown topic", "unknown-7", nil, nil, ""},
		{"aside", "t0-0.0123456789abcdef0123456789abcdef-stray", nil, nil, ""},
		{"being deleted", "t0-0.0123456789abcdef0123456789abcdef-delete", nil, nil, "still has /data/t0-0.0123"},
		{"on other nodes", "t0-1", nil, nil, "t0-1 has been on [2 3]"},
		{"records that a client deleted", "t0-0", keeps("retention.ms", "-1"), deleted(3, 10*time.Second), "the log start offset has been 3 since 10s"},
		{"some of the segment stay", "t0-0", keeps("retention.ms", "-1"), deleted(2, 10*time.Second), ""},
		{"just now", "t0-0", keeps("retention.ms", "-1"), deleted(3, 26*time.Second), ""},
		{"more than retention.bytes", "t0-0", keeps("retention.bytes", "10"), nil, "retention.bytes is 10"},
		{"as much as retention.bytes", "t0-0", keeps("retention.bytes", "1000"), nil, ""},
		{"older than retention.ms", "t0-0", keeps("retention.ms", "10000"), nil, "18s old, and retention.ms is 10s"},
		{"as old as retention.ms", "t0-0", keeps("retention.ms", "20000"), nil, ""},
		{followers, "t0-0", keeps("retention.bytes", "10"), nil, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan := onePlan()
			if c.change != nil {
				c.change(plan)
			}
			if c.table == nil {
				c.table = &history.Table{}
			}
			cluster, found := clusterWith(t, plan, diskWith(t, "/data/"+c.dir, files))
			*found = nil
			cluster.View = NewView(3, found)
			leader := int32(1)
			if c.name == followers {
				leader = 2
			}
			cluster.View.Take("node-1", 1, []byte(said(0, 0, leader, 0, 1, 2, 3)))
			cluster.View.Take("node-1", 1, []byte(strings.ReplaceAll(said(1, 0, 2, 0, 2, 3), "[1,2,3]", "[2,3]")))
			cluster.reportDirectories(t, 23*time.Second, c.table)
			if f := *found; c.detail == "" && f != nil || c.detail != "" && (len(f) != 1 || f[0].Kind != "not-deleted" || !strings.Contains(f[0].Words, c.detail)) {
				t.Errorf("got violations %v, want %q", f, c.detail)
			}
		})
	}
}
