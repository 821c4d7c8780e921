package workload_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/chaos/workload"
)

// newClientHook implements kgo.HookNewClient.
type newClientHook func()

func (h newClientHook) OnNewClient(*kgo.Client) { h() }

func TestFinalReadersFinishWhenAPartitionIsEmptied(t *testing.T) {
	for name, read := range map[string]func(context.Context, *workload.Process) error{
		"uncommitted": func(ctx context.Context, p *workload.Process) error {
			return workload.FinalRead(ctx, p, cluster, nil, nil)
		},
		"committed": func(ctx context.Context, p *workload.Process) error { return workload.FinalView(ctx, p, cluster) },
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newFixture(t)
			w.serve()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			testutil.Must(t, workload.Setup(ctx, w.process("setup"), cluster))
			reader, clients := w.process("final-reader"), 0
			client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.Dialer(reader.Dial), kgo.DisableClientMetrics())
			testutil.Must(t, err)
			defer client.Close()
			record, err := client.ProduceSync(ctx, &kgo.Record{Topic: "plain"}).First()
			testutil.Must(t, err)
			// The reader's first client lists the offsets, and its second one fetches.
			reader.Options = []kgo.Opt{kgo.WithHooks(newClientHook(func() {
				if clients++; clients == 2 {
					deleted, err := kadm.NewClient(client).DeleteRecords(ctx, kadm.OffsetsFromRecords(*record))
					testutil.Must(t, errors.Join(err, deleted.Error()))
				}
			}))}
			if err := read(ctx, reader); err != nil || ctx.Err() != nil {
				t.Errorf("the %s read returned %v with context error %v, want it to finish in time", name, err, ctx.Err())
			}
		})
	}
}
