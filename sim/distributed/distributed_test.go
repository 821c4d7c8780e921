package distributed_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/sim/campaign"
	"odradek/sim/distributed"
)

const seeds = 60

// member returns a member whose simulations are short and pass.
func member(c *brokertest.Cluster, ran func(seed uint64)) *distributed.Member {
	return &distributed.Member{
		Options: []kgo.Opt{kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.MetadataMinAge(10 * time.Millisecond)}, Topic: "campaign", Parts: 6, Seeds: seeds, IdleFor: 20 * time.Millisecond,
		Header: campaign.ResultsHeader{Version: campaign.ResultsVersion, Guest: "g"},
		Run: func(ctx context.Context, part campaign.Shard, known []campaign.Record, publish func(campaign.Record) error) error {
			has := map[uint64]bool{}
			for _, r := range known {
				has[r.Seed] = true
			}
			for seed := part.Index; seed < seeds; seed += part.Of {
				if has[seed] {
					continue
				}
				select {
				case <-ctx.Done():
					return ctx.Err()
				case <-time.After(5 * time.Millisecond):
				}
				ran(seed)
				if err := publish(campaign.Record{Seed: seed, Verdict: "pass", Hash: "1"}); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// Two members share a campaign. One leaves midway and another joins. Every seed runs, and the
// remaining members get all results.
//
// The test runs in virtual time, because the number of repeated seeds depends on how many one member
// runs while another reads the results.
func TestMachinesShareACampaign(t *testing.T) { synctest.Test(t, testMachinesShareACampaign) }

func testMachinesShareACampaign(t *testing.T) {
	c := brokertest.Start(t, brokertest.InMemory())
	var mu sync.Mutex
	times := map[uint64]int{}
	ran := func(seed uint64) {
		mu.Lock()
		defer mu.Unlock()
		times[seed]++
	}
	leaving, leave := context.WithCancel(t.Context())
	defer leave()
	var all sync.WaitGroup
	work := func(ctx context.Context, goes bool, ran func(uint64)) {
		all.Go(func() {
			records, err := member(c, ran).Work(ctx)
			if goes {
				if !errors.Is(err, context.Canceled) {
					t.Errorf("the cancelled member returned %d records and error %v, want context.Canceled", len(records), err)
				}
				return
			}
			if err != nil || len(records) != seeds || records[7].Seed != 7 {
				t.Errorf("got %d records (error %v), want one for each of the %d seeds", len(records), err, seeds)
			}
		})
	}
	before := 0
	work(leaving, true, func(seed uint64) {
		ran(seed)
		if before++; before == 4 {
			leave()
		}
	})
	<-leaving.Done()
	work(t.Context(), false, ran)
	work(t.Context(), false, ran)
	all.Wait()
	twice := 0
	for seed := range uint64(seeds) {
		if times[seed] == 0 {
			t.Errorf("seed %d was never run", seed)
		}
		twice += times[seed] - 1
	}
	if twice > 8 { // seeds that were running when their shard was revoked
		t.Errorf("%d seeds were run more than once", twice)
	}
	// A process that joins when all is done has nothing to do.
	records, err := member(c, func(seed uint64) { t.Errorf("seed %d is run again", seed) }).Work(t.Context())
	if err != nil || len(records) != seeds {
		t.Errorf("got %d records (error %v), want one for each of the %d seeds", len(records), err, seeds)
	}
	other := member(c, ran)
	other.Header.Guest = "another"
	if _, err := other.Work(t.Context()); !errors.Is(err, distributed.ErrOther) {
		t.Errorf("another campaign on the same topic returned %v, want ErrOther", err)
	}
}
