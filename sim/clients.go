package sim

import (
	"fmt"
	"strings"

	"odradek/chaos"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// progress tracks which stage the clients have reached. First the setup client creates the topics.
// Then the other clients run until their deadline. If the plan has a succession, each replica then
// becomes leader in turn. Last, the final reader reads every partition.
type progress struct {
	topicsCreated bool
	waiting       int    // running clients, not counting setup and the final reader
	ending        bool   // the succession or the final reader has started
	read          bool   // the final reader has read everything
	late          string // the last output of a client that missed its deadline
}

// finishClients starts the succession or the final reader once all other clients have finished.
func (r *run) finishClients() {
	now := chaos.Duration(r.simulation.Now())
	if !r.progress.topicsCreated || r.progress.waiting > 0 || r.progress.ending || now < r.plan.Phases.HealEnd() || r.plan.Restore != nil {
		return
	}
	r.progress.ending = true
	switch {
	case r.plan.App != nil && len(r.tasks.plan.Cluster.Topics) == 0:
		r.progress.read = true // there are no topics other than the app's
	case r.plan.Succession:
		r.start(r.addLate("10.0.1.252", r.tasks.succession()))
	default:
		r.readAll()
	}
}

func (r *run) readAll() { r.start(r.addLate("10.0.1.251", r.tasks.finalReader())) }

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
	case exit.Own():
		r.fail(fmt.Errorf("client %s %s: %s", n.Name(), exit, strings.Join(exit.Stderr, "\n")))
	case n == r.setup:
		r.progress.topicsCreated = true
		for _, client := range r.clients {
			r.progress.waiting++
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
	case n.Name() == successionName:
		r.readAll()
	case n.Name() == finalReaderName:
		r.progress.read = true
	default:
		r.progress.waiting--
		r.finishClients()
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

// stuck describes why the clients did not finish their work, or returns "" if they did.
func (p *progress) stuck() string {
	switch {
	case !p.topicsCreated && p.late == "":
		return "the topics were not created"
	case !p.topicsCreated:
		return "the topics were not created: " + p.late
	case p.waiting > 0:
		return fmt.Sprintf("%d producers and consumers had not finished by the end of the run, so the final read never started", p.waiting)
	case !p.read && p.late != "":
		return "the final read did not finish: " + p.late
	case !p.read:
		return "the final read did not finish"
	}
	return ""
}
