package sim

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/internal/harness/oracle"
	"odradek/linearizability/history"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// progress tracks which stage the clients have reached.
type progress struct {
	topicsCreated bool
	late          string // the last output of the latest client that missed its deadline
	// missed holds the clients that have missed their deadline.
	missed []oracle.Item
}

// clientGrace is how long a client may run past its planned end. The run stops it much earlier.
const clientGrace = time.Hour

// reads reports whether a client continues after the heal phase until it has caught up.
func reads(task guest.Task) bool {
	return len(task.Side.Waiters) > 0 || slices.Contains([]string{guest.RoleConsumer, guest.RoleMember, guest.RoleSharer, guest.RoleMirror}, task.Role)
}

// finishesWork reports whether a client exits only when the cluster has accepted its requests.
func finishesWork(task guest.Task) bool {
	return len(task.Side.Renewers) > 0 || slices.Contains([]string{guest.RoleProducer, guest.RoleOperator, guest.RoleNodes, guest.RoleElector}, task.Role)
}

// clientEnded handles the exit of a client. A missed deadline is a failure of the cluster; any
// other failure is an error of the harness.
func (r *run) clientEnded(n *host.Node, exit host.Exit) {
	late := exit.Reason == host.Exited && exit.Code == guest.ExitNoProgress
	if n.Name() == migratorName { // it logs everything that it does
		exit.Stderr = exit.Stderr[max(len(exit.Stderr)-3, 0):]
	}
	switch {
	case late:
		r.progress.late = fmt.Sprintf("%s: %s", n.Name(), strings.Join(exit.Stderr, "; "))
		if n != r.setup && n != r.apps.input { // they have their own messages
			r.progress.missed = append(r.progress.missed, oracle.Item{Check: "no-progress", Subject: n.Name(), Detail: r.progress.late})
		}
	case exit.Reason == host.Exited && exit.Code == guest.ExitOverBudget:
		r.violate("over-budget", strings.Join(exit.Stderr, "; "))
	case exit.Own():
		r.fail(fmt.Errorf("client %s %s: %s", n.Name(), exit, strings.Join(exit.Stderr, "\n")))
	case n == r.setup:
		r.progress.topicsCreated = true
		for _, client := range r.clients {
			r.start(client, nil)
		}
		if r.plan.App != nil {
			r.startDependencies(r.apps.dependencies)
		}
		if r.apps.input != nil {
			r.start(r.apps.input, nil)
		}
	case n == r.apps.input:
		r.apps.inputDone = true
	}
}

// start starts a client.
func (r *run) start(n *host.Node, err error) {
	if err == nil {
		err = n.Start()
	}
	if err != nil {
		r.fail(err)
	}
}

// setupFailure describes why the topics do not exist.
func (p *progress) setupFailure() string {
	return strings.TrimSuffix("the topics were not created: "+p.late, ": ")
}

// runningClients lists the given clients that have not exited. Any acknowledgement or change of a
// partition counts as their progress.
func (r *run) runningClients(clients []*host.Node) (items []oracle.Item) {
	if !slices.ContainsFunc(clients, (*host.Node).Running) {
		return nil
	}
	epochs, acknowledged := int64(0), map[string]int64{}
	for _, line := range r.view.Reports() {
		epochs += int64(line.PartitionEpoch)
	}
	for _, s := range r.collect(&r.history).Sends {
		if s.Outcome == history.OK {
			acknowledged[s.Process]++
		}
	}
	for _, n := range clients {
		if n.Running() {
			items = append(items, oracle.Item{Check: "no-progress", Subject: n.Name(), Progress: epochs + acknowledged[n.Name()], Detail: n.Name() + " has not finished its requests"})
		}
	}
	return items
}

// collect parses the lines of a history so far. A malformed one fails the run.
func (r *run) collect(lines *bytes.Buffer) *history.Table {
	table, err := oracle.Collect(&r.plan, lines.Bytes())
	if err != nil {
		r.fail(err)
		return &history.Table{}
	}
	return table
}
