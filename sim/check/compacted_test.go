package check

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"odradek/sim/clock"
)

func TestLogsAreCompacted(t *testing.T) {
	for _, c := range []struct {
		name, ratio string
		at          time.Duration
		segments    [][]rec
		detail      string
		lastAt      time.Duration // of the last segment's record, if it is later than the others
	}{
		{"clean", "0.01", 30 * time.Second, [][]rec{{{0, "a", "1"}}, {{1, "b", "1"}}, {{2, "a", "2"}}}, "", 0},
		{"dirty", "0.01", 30 * time.Second, [][]rec{{{0, "a", "1"}}, {{1, "a", "2"}}, {{2, "b", "1"}}}, `00000000000000000001.log has key "a", which 00000000000000000000.log has too`, 0},
		{"as dirty as it may be", "0.5", 30 * time.Second, [][]rec{{{0, "a", "1"}}, {{1, "a", "2"}}, {{2, "b", "1"}}}, "", 0},
		{"not for long", "0.01", 11 * time.Second, [][]rec{{{0, "a", "1"}}, {{1, "a", "2"}}, {{2, "b", "1"}}}, "", 0},
		{"closed just now", "0.01", 30 * time.Second, [][]rec{{{0, "a", "1"}}, {{1, "a", "2"}}, {{2, "b", "1"}}}, "", 29 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := map[string]string{}
			for i, segment := range c.segments {
				log := logOf(segment...)
				if c.lastAt > 0 && i == len(c.segments)-1 {
					binary.BigEndian.PutUint64(log[maxTimestampAt:], uint64(clock.Epoch/1e6+c.lastAt.Milliseconds()))
				}
				files["0000000000000000000"+string(rune('0'+i))+".log"] = string(log)
			}
			plan := onePlan()
			plan.Cluster.Config = map[string]string{"log.cleaner.backoff.ms": "1000"}
			plan.Cluster.Topics[0].Config = map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": c.ratio}
			disk := diskWith(t, "/data/t0-0", files)
			cluster, found := clusterWith(t, plan, disk)
			*found = nil
			cluster.reportPending(c.at-7*time.Second, nil, func(s *storageScan) { s.scanCompaction("node-1", t0, s.localSegments(s.Brokers[0], t0)) })
			if f := *found; c.detail == "" && f != nil || c.detail != "" && (len(f) != 1 || !strings.Contains(f[0].Words, c.detail)) {
				t.Errorf("got violations %v, want %q", f, c.detail)
			}
		})
	}
}

func TestCompactionMayWaitForUploads(t *testing.T) {
	files := map[string]string{}
	for offset := range int64(3) {
		files[fmt.Sprintf("%020d.log", offset)] = string(logOf(rec{offset, "a", "1"}))
	}
	for tiered, want := range map[string]int{"false": 1, "true": 0} {
		plan := onePlan()
		plan.Cluster.Config = map[string]string{"log.cleaner.backoff.ms": "1000"}
		plan.Cluster.Topics[0].Config = map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "remote.storage.enable": tiered}
		cluster, found := clusterWith(t, plan, diskWith(t, "/data/t0-0", files))
		*found = nil
		cluster.reportPending(time.Minute, nil, func(s *storageScan) { s.scanCompaction("node-1", t0, s.localSegments(s.Brokers[0], t0)) })
		if len(*found) != want {
			t.Errorf("tiered = %s: got the violations %v, want %d", tiered, *found, want)
		}
	}
}
