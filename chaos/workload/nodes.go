package workload

import (
	"context"
	"fmt"
	"time"

	"odradek/broker/base/passing"
	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/internal/admin/operate"
)

// OperateNodes executes an operator's node commands, each at its time after start, or when the
// previous one has finished. It repeats a command until it succeeds, because one that is rejected
// while nodes are down may succeed later.
func OperateNodes(ctx context.Context, p *Process, operations []chaos.NodeOperation, start time.Time) error {
	client, err := p.client()
	if err != nil {
		return err
	}
	defer client.Close()
	for _, each := range operations {
		pause.For(ctx, time.Until(start.Add(each.At.D())))
		attempt := func() error { return operateOnce(ctx, &operate.Operation{Client: client}, each) }
		if err := passing.Repeat(ctx, retryBackoffMax, attempt); err != nil {
			return fmt.Errorf("%s: %w", each, err)
		}
	}
	return nil
}

func operateOnce(ctx context.Context, o *operate.Operation, what chaos.NodeOperation) (err error) {
	node := int32(what.Node)
	switch what.Do {
	case chaos.DrainNode:
		_, err = o.Drain(ctx, node)
	case chaos.UndrainNode:
		err = o.Undrain(ctx, node)
	case chaos.DecommissionNode:
		_, err = o.Decommission(ctx, node)
	case chaos.ReplaceNode:
		_, err = o.Replace(ctx, node, int32(what.With))
	case chaos.BalanceNodes:
		_, err = o.Balance(ctx)
	}
	return err
}
