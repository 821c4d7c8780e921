package workload

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// DeleteRecords deletes records at the plan's interval until ctx is done. seed determines how many.
func DeleteRecords(ctx context.Context, p *Process, plan chaos.Deleter, cluster chaos.Cluster, seed uint64) error {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	admin := newAdmin(client)
	random := rand.New(rand.NewPCG(seed, 1))
	places := newReader(p, cluster, plan.Topics).order
	for pause.For(ctx, plan.Every.D()) {
		at := places[random.IntN(len(places))]
		start, end, err := offsets(ctx, admin, at)
		if err != nil || start == end {
			continue
		}
		p.deleteBefore(ctx, admin, at, start+random.Int64N(end-start+1))
	}
	return nil
}

// deleteBefore deletes the records before an offset, and reports whether the cluster confirmed that.
func (p *Process) deleteBefore(ctx context.Context, admin *kadm.Client, at topicPartition, offset int64) bool {
	id := p.invoke(history.Event{Op: history.Delete, Topic: at.topic, Partition: at.partition, Offset: offset})
	var requested kadm.Offsets
	requested.AddOffset(at.topic, at.partition, offset, -1)
	responses, err := admin.DeleteRecords(ctx, requested)
	response, ok := responses.Lookup(at.topic, at.partition)
	switch {
	case err == nil && !ok:
		err = fmt.Errorf("no response for %s-%d", at.topic, at.partition)
	case err == nil:
		err = response.Err
	}
	if err != nil {
		p.end(id, history.Delete, history.Info, history.Event{Error: err.Error()})
		return false
	}
	p.end(id, history.Delete, history.OK, history.Event{Start: response.LowWatermark})
	return true
}
