package sim

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"odradek/chaos"
	"odradek/chaos/clients"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/internal/parts"
)

// progress tracks which stage the clients have reached.
type progress struct {
	parts.Progress
	// missed holds the clients that have missed their deadline.
	missed []oracle.Item
}

// addClients adds the machines of the clients, including those of the parts.
func (r *run) addClients() (err error) {
	if r.setup, err = r.Add("10.0.1.250", r.tasks.clients().Setup(), parts.Handlers{Succeeded: r.startClients}); err != nil {
		return err
	}
	var more []guest.Task
	handlers := map[string]parts.Handlers{}
	for _, part := range r.parts {
		for _, client := range part.Clients {
			more, handlers[client.Task.Name] = append(more, client.Task), client.Handlers
		}
	}
	settles := r.plan.Promises().Progress
	for i, task := range r.tasks.clients().All(more...) {
		if settles && (clients.Reads(task) || clients.FinishesWork(task)) {
			task.GraceNs = int64(clients.Grace)
		}
		n, err := r.Add(fmt.Sprintf("10.0.1.%d", i+1), task, handlers[task.Name])
		if err != nil {
			return err
		}
		r.clients = append(r.clients, n)
		if clients.Reads(task) {
			r.readers = append(r.readers, n)
		}
		if len(task.Side.Monitors) > 0 {
			r.elections.monitors = append(r.elections.monitors, n)
		}
	}
	return nil
}

// addLate adds the machine of a client that starts after the others have finished. Permanent faults
// also apply to its links.
func (r *run) addLate(ip string, task guest.Task, handlers parts.Handlers) (*host.Node, error) {
	n, err := r.Add(ip, task, handlers)
	if err == nil && len(r.plan.Left()) > 0 {
		err = r.target.SetLinks(chaos.Act{})
	}
	return n, err
}

// startClients is called once the topics exist.
func (r *run) startClients() {
	r.progress.TopicsCreated = true
	for _, client := range r.clients {
		r.start(client, nil)
	}
	for _, part := range r.parts {
		if part.TopicsCreated != nil {
			part.TopicsCreated()
		}
	}
}

// CrashClients implements parts.Run.
func (r *run) CrashClients() {
	for _, n := range r.clients {
		n.Crash()
	}
}

// clientEnded handles the exit of a client. A missed deadline is a failure of the cluster; any
// other failure is an error of the harness.
func (r *run) clientEnded(n *host.Node, exit host.Exit, handlers parts.Handlers) {
	late := exit.Reason == host.Exited && exit.Code == guest.ExitNoProgress
	if handlers.Verbose {
		exit.Stderr = exit.Stderr[max(len(exit.Stderr)-3, 0):]
	}
	switch {
	case late:
		r.progress.Late = fmt.Sprintf("%s: %s", n.Name(), strings.Join(exit.Stderr, "; "))
		if handlers.Succeeded == nil { // the others have their own messages
			r.progress.missed = append(r.progress.missed, oracle.Item{Check: "no-progress", Subject: n.Name(), Detail: r.progress.Late})
		}
	case exit.Reason == host.Exited && exit.Code == guest.ExitOverBudget:
		r.violate("over-budget", strings.Join(exit.Stderr, "; "))
	case exit.Own():
		r.Fail(fmt.Errorf("client %s %s: %s", n.Name(), exit, strings.Join(exit.Stderr, "\n")))
	case handlers.Succeeded != nil:
		handlers.Succeeded()
	}
}

// start starts a client.
func (r *run) start(n *host.Node, err error) {
	if err == nil {
		err = n.Start()
	}
	if err != nil {
		r.Fail(err)
	}
}

// setupFailure describes why the topics do not exist.
func (p *progress) setupFailure() string {
	return strings.TrimSuffix("the topics were not created: "+p.Late, ": ")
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
		r.Fail(err)
		return &history.Table{}
	}
	return table
}
