package workload

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// The network may deliver an earlier attempt of an undo step's deletion long after the restore.
func TestActivityFinishesAfterADelayedDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := brokertest.Start(t, brokertest.InMemory(), brokertest.Set("log.segment.delete.delay.ms", "3600000"))
		writer, err := history.NewWriter(io.Discard, history.Header{})
		testutil.Must(t, err)
		p := &Process{Name: "activity", Seeds: cluster.Bootstrap(), Dial: cluster.Dial, History: history.NewRecorder(writer, "activity", func() int64 { return 0 })}
		const brief = chaos.Duration(100 * time.Millisecond)
		plan := chaos.Activity{Topics: []chaos.Topic{{Name: "t", Partitions: 1, ReplicationFactor: 1}}, Steps: []chaos.ActivityStep{
			{Do: chaos.ActTransact, For: brief, Pause: brief, Topics: []string{"t"}, ID: "x"},
			{Do: chaos.ActUndo, At: chaos.Duration(time.Second), For: brief, Topics: []string{"t"}},
		}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		finished := make(chan error)
		go func() { finished <- RunActivity(ctx, p, plan, 1, time.Now()) }()

		time.Sleep(900 * time.Millisecond)
		finalCommit := cluster.Inject(brokertest.Fault{Key: kmsg.InitProducerID, Error: kerr.CoordinatorLoadInProgress})
		for finalCommit.Hits() == 0 {
			time.Sleep(brief.D())
		}
		client, err := p.client()
		testutil.Must(t, err)
		defer client.Close()
		_, err = newAdmin(client).DeleteTopic(ctx, "t")
		testutil.Must(t, err)
		finalCommit.Remove()
		if err := <-finished; err != nil {
			t.Errorf("the activity did not finish: %v", err)
		}
	})
}
