package broker

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

// loneNodeOnFullDisk returns a node with the partitions of fillPartitions, whose disk has no space
// left but a reserve of 1 MiB.
func loneNodeOnFullDisk(s *site, partitions int32) *machine {
	s.settings["min.insync.replicas"], s.settings["log.dir.reserve.bytes"] = "1", "1048576"
	m := s.add(1, "broker,controller")
	s.up(m)
	fillPartitions(s, partitions, 5000)
	time.Sleep(10 * time.Second)
	m.disk.SetCapacity(m.disk.Used())
	m.broker.reserves.byDir["data"].Lacked()
	return m
}

func TestRestartOnAFullDiskLeavesTheReserve(t *testing.T) {
	const partitions = 100 // their checkpoints take about twice the reserve
	for name, stop := range map[string]func(*site, ...*machine){"killed": (*site).kill, "stopped": (*site).down} {
		t.Run(name, func(t *testing.T) {
			onSite(t, nil, func(s *site) {
				m := loneNodeOnFullDisk(s, partitions)
				stop(s, m)
				s.up(m)
				time.Sleep(10 * time.Second)
				if readable := fetchPartitions(m, partitions, 1<<30, 1<<20); readable != partitions {
					t.Errorf("%d partitions are readable, want %d", readable, partitions)
				}
				if !m.broker.reserves.byDir["data"].CanLend() {
					t.Error("the restart has used up the space for the offsets of consumer groups")
				}
			})
		})
	}
}

func TestStopOnAFullDiskIsCleanWithFewPartitions(t *testing.T) {
	onSite(t, nil, func(s *site) {
		m := loneNodeOnFullDisk(s, 3)
		s.down(m)
		m.disk = m.disk.PowerLoss(memenv.Loss{})
		m.start()
		if !m.broker.Controller().StoppedCleanly() {
			t.Error("the stop does not count as clean")
		}
	})
}

func TestFilesOfPartitionsLeaveSpaceForTheMetadata(t *testing.T) {
	onSite(t, nil, func(s *site) {
		m := loneNodeOnFullDisk(s, 1)
		var err error
		for i := 0; err == nil; i++ {
			var f env.File
			if f, err = m.broker.disk.Open(fmt.Sprintf("data/t-0/%d.tmp", i), os.O_CREATE); err == nil {
				_, err = f.WriteAt([]byte{1}, 0)
				testutil.Must(t, f.Close())
			}
		}
		s.withClient(func(ctx context.Context, client *kgo.Client) {
			// The value is longer than a block, so the metadata log must grow.
			value := "0:1" + strings.Repeat(",0:1", memenv.BlockSize/2)
			altered, err := kadm.NewClient(client).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "leader.replication.throttled.replicas", Value: &value}}, "t")
			if err != nil || altered[0].Err != nil {
				t.Errorf("changing a setting returned %v and error %v, want success", altered, err)
			}
		})
	})
}
