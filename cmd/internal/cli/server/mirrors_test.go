package server

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/internal/mirror"
)

// All nodes agree on a mirror's owner, and on a new one when the owner is fenced.
func TestEachMirrorHasOneOwner(t *testing.T) {
	img := metadata.NewImage()
	for id := int32(1); id <= 3; id++ {
		img.Brokers[id] = &metadata.Broker{ID: id}
	}
	for _, file := range []string{"/etc/a.properties", "b.properties", "c"} {
		var copies []int32
		for range 2 {
			for id := int32(1); id <= 3; id++ {
				if ownsMirror(img, id, file) {
					copies = append(copies, id)
				}
			}
			if len(copies) > 0 {
				img.Brokers[copies[0]].Fenced = true
			}
		}
		if len(copies) != 2 || copies[0] == copies[1] {
			t.Errorf("%s: got the owners %v before and after fencing, want two different nodes", file, copies)
		}
		for _, b := range img.Brokers {
			b.Fenced = false
		}
	}
}

// A gap that an earlier process has recorded appears in the metrics of a later one.
func TestGapsAppearInMetrics(t *testing.T) {
	source, target := brokertest.Start(t, brokertest.Topic("orders", 1)), brokertest.Start(t)
	selection, err := mirror.NewSelection(".*", "", "")
	if err != nil {
		t.Fatal(err)
	}
	options := mirror.Options{
		Source: []kgo.Opt{kgo.SeedBrokers(source.Bootstrap()...)}, Target: []kgo.Opt{kgo.SeedBrokers(target.Bootstrap()...)}, Selection: selection,
	}
	catchUp := func() *mirror.Link {
		link, err := mirror.Open(t.Context(), options)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { _ = link.Run(ctx) }) // Run only fails if the target is Apache Kafka.
		if err := link.CatchUp(ctx); err != nil {
			t.Fatal(err)
		}
		return link
	}
	catchUp().Close()

	client, err := kgo.NewClient(options.Source...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for range 10 {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	var before kadm.Offsets
	before.AddOffset("orders", 0, 10, -1)
	if _, err := kadm.NewClient(client).DeleteRecords(t.Context(), before); err != nil {
		t.Fatal(err)
	}
	catchUp().Close()

	link := catchUp()
	defer link.Close()
	mirrors := newRunningMirrors(config.Metrics{SeriesMax: 10})
	mirrors.register("/etc/kafka.properties", link)
	if series := mirrors.metrics(); len(series) != 1 || series[0].Value != 10 || !slices.Equal(series[0].Values, []string{"kafka.properties", "orders"}) {
		t.Errorf("expected one series with the value 10 for kafka.properties and orders, got %+v", series)
	}
}

func TestLagGrowsWhileAMirrorCannotStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mirrors := newRunningMirrors(config.Metrics{SeriesMax: 10})
		for range 2 {
			mirrors.setStarting("main", true)
			time.Sleep(time.Minute)
		}
		if series := mirrors.metrics(); len(series) != 1 || series[0].Value != 120 {
			t.Errorf("got %+v, want a lag of 120 seconds", series)
		}
		if mirrors.setStarting("main", false); len(mirrors.metrics()) != 0 {
			t.Errorf("got %+v on a node that no longer owns the mirror, want nothing", mirrors.metrics())
		}
	})
}
