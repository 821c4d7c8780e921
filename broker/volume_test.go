package broker

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/controller"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

// throttleFollowers lets the followers of topic t fetch about one batch per minute, or without a limit.
func (s *site) throttleFollowers(op kadm.IncrementalOp) {
	s.withClient(func(ctx context.Context, client *kgo.Client) {
		admin := kadm.NewClient(client)
		_, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: op, Name: "follower.replication.throttled.rate", Value: new("1")}})
		testutil.Must(s.t, err)
		_, err = admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: op, Name: "follower.replication.throttled.replicas", Value: new("*")}}, "t")
		testutil.Must(s.t, err)
	})
}

// Node 2 starts without its volume, and has fetched a part of the log again when the leader crashes. Only
// that volume has all records if the leader is then restored. Otherwise the leader does not need it.
func TestPartlyFetchedLogDoesNotReplaceTheOneOnAMissingVolume(t *testing.T) {
	for _, layout := range []string{"only disk", "only data directory", "one of two data directories"} {
		for _, restored := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/restored=%t", layout, restored), func(t *testing.T) {
				onSite(t, []int{9}, func(s *site) {
					s.settings["replica.fetch.max.bytes"] = "1"
					voter, a, b := s.add(9, "controller"), s.add(1, "broker"), s.add(2, "broker")
					if layout != "only disk" {
						b.settings["metadata.log.dir"] = "metadata"
					}
					s.up(voter, a, b)
					s.create("t", 1, 2)
					s.write("t", 0, 5)
					backup := a.backUp()
					s.write("t", 5, 50)
					s.throttleFollowers(kadm.SetConfig)
					s.down(b)

					volume := b.disk
					switch layout {
					case "only disk":
						b.disk = memenv.NewDisk()
					case "one of two data directories":
						b.settings["log.dirs"] = "more"
						fallthrough
					default:
						testutil.Must(s.t, b.disk.Rename("data", "volume"))
					}
					s.up(b)
					time.Sleep(3 * time.Second)
					s.kill(a)
					if restored {
						a.restore(backup)
					}
					s.down(b)
					s.up(a, b)
					if !restored {
						s.throttleFollowers(kadm.DeleteConfig)
						s.awaitInSync(a, "t")
						s.wantValues("t", 0, 50)
						return
					}
					time.Sleep(time.Minute)
					if p := voter.partition("t"); p.Leader != metadata.NoLeader {
						s.t.Fatalf("node %d was elected without the volume of node 2", p.Leader)
					}
					if reports := b.broker.replicas.LogReports(); len(reports) != 1 || reports[0].EndOffset == 0 {
						s.t.Fatalf("node 2 reports %+v, want a part of the log", reports)
					}

					s.down(b)
					switch layout {
					case "only disk":
						b.disk = volume
						b.start()
						b.awaitFailure(controller.ErrReplaced)
						testutil.Must(s.t, b.disk.Remove("data/replaced"))
					case "only data directory":
						testutil.Must(s.t, errors.Join(b.disk.Rename("data", "hidden"), b.disk.Rename("volume", "data")))
					default:
						b.settings["log.dirs"] = "data,more"
						testutil.Must(s.t, b.disk.Rename("volume", "data"))
					}
					s.up(b)
					s.throttleFollowers(kadm.DeleteConfig)
					s.awaitInSync(a, "t")
					s.wantValues("t", 0, 50)
				})
			})
		}
	}
}

func TestEmptyLogOnAMountPointDoesNotLeadAtTheSecondAttempt(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		voter, a := s.add(9, "controller"), s.add(1, "broker")
		s.up(voter, a)
		s.create("t", 1)
		s.write("t", 0, 5)
		s.down(a)
		volume, mountPoint := a.disk, memenv.NewDisk()
		a.disk = mountPoint
		s.up(a)
		for _, disk := range []*memenv.Disk{volume, mountPoint, volume} {
			time.Sleep(time.Minute)
			s.down(a)
			a.disk = disk
			a.start()
			a.awaitFailure(controller.ErrReplaced)
			testutil.Must(s.t, disk.Remove("data/replaced"))
			s.up(a)
			if time.Sleep(time.Minute); disk == volume {
				s.wantValues("t", 0, 5)
			} else if voter.partition("t").Leader != metadata.NoLeader {
				s.t.Fatal("node 1 leads with the empty log on its mount point")
			}
		}
	})
}
