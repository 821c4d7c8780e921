package workload

import (
	"context"
	"fmt"
	"net"

	"odradek/chaos/extreme"
)

// leakTimeout limits one round on one node.
const leakTimeout = 4 * tenantTimeout

// leaker runs an extreme.Leak on one node.
type leaker struct {
	extreme.Leak
	process     *Process
	address     string
	budgetBytes int
}

func (t *tenant) leakPrefix() string { return t.Own.Topic + "-leak" }

func (t *tenant) newLeakers(budgetBytes, replicationFactor int) (all []*leaker) {
	for i, address := range t.process.Seeds {
		leak := extreme.Leak{User: TenantUser, Topic: t.Own.Topic, Prefix: fmt.Sprint(t.leakPrefix(), i, "-"), ReplicationFactor: replicationFactor}
		all = append(all, &leaker{leak, t.process, address, budgetBytes})
	}
	return all
}

// leak creates more state. It fails if the node has granted much more than its budget.
func (l *leaker) leak(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leakTimeout)
	defer cancel()
	l.Round(ctx, func() (net.Conn, error) { return l.process.dial(ctx, "tcp", l.address) })
	if held := l.HeldBytes(); held > l.budgetBytes*3/2 {
		return fmt.Errorf("%w: %s holds %d bytes of the tenant's state, and client.state.max.bytes is %d", extreme.ErrOverBudget, l.address, held, l.budgetBytes)
	}
	return nil
}
