package sim

import (
	"encoding/json"
	"fmt"
	"strings"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// conformance runs a part of the scripted requests (chaos.Plan.Conformance). Their expected
// responses assume a cluster without faults or other clients, so they have a broker of their own.
// It uses the ports of a migration's second cluster, which the other checks ignore.
type conformance struct {
	broker, client *host.Node // nil if the plan has no scripted requests
	stopping       bool       // the broker has been asked to stop
	finished       bool       // the client has exited
}

const (
	conformanceBrokerAddress = "10.0.4.1"
	conformanceClientAddress = "10.0.4.2"
)

func (c *conformance) has(n *host.Node) bool { return n == c.broker || n == c.client }

// startConformance adds the two machines, and starts the broker.
func (r *run) startConformance() (err error) {
	if r.plan.Conformance == 0 {
		return nil
	}
	c, ip := &r.conformance, conformanceBrokerAddress
	c.client, err = r.add(conformanceClientAddress, guest.Task{
		Role: guest.RoleScripts, Name: "scripts", Number: r.plan.Conformance, Seeds: []string{fmt.Sprintf("%s:%d", ip, peerPort)},
	})
	if err != nil {
		return err
	}
	c.broker, err = r.add(ip, guest.Task{Role: guest.RoleScriptsBroker, Name: "scripts-node", Number: r.plan.Conformance, Settings: map[string]string{
		"node.id": "1", "process.roles": "broker,controller", "log.dirs": guest.DataDir, "controller.listener.names": "CONTROLLER",
		"listeners":                fmt.Sprintf("PLAINTEXT://%[1]s:%[2]d,CONTROLLER://%[1]s:%[3]d", ip, peerPort, peerControllerPort),
		"controller.quorum.voters": fmt.Sprintf("1@%s:%d", ip, peerControllerPort),
	}})
	if err != nil {
		return err
	}
	return c.broker.Start()
}

// conformanceStdout handles the client's request for a restart, and the broker's reports.
func (r *run) conformanceStdout(n *host.Node, at clock.Time, text []byte) {
	c := &r.conformance
	if n == c.client {
		r.simulation.At(at, r.restartConformanceBroker)
		return
	}
	var line guest.Line
	if err := json.Unmarshal(text, &line); err != nil {
		r.violate("bad-line", fmt.Sprintf("%s wrote a line that is not an event: %q", n.Name(), text))
	}
	switch line.Event {
	case guest.EventAssertion, guest.EventChanged:
		r.view.Take(n.Name(), at, text)
	case guest.EventDamage:
		r.violate("damaged-at-stop", n.Name()+": "+line.Point)
	case guest.EventReady:
		r.simulation.At(at, func() {
			if c.client.Starts() == 0 {
				r.start(c.client, nil)
			} else if c.client.Running() {
				c.client.Say("\n")
			}
		})
	}
}

// restartConformanceBroker stops or kills the broker at random. conformanceEnded starts it again.
func (r *run) restartConformanceBroker() {
	c := &r.conformance
	if chaos.Stream(r.plan.Seed, fmt.Sprint("conformance-restart-", c.broker.Starts())).IntN(2) == 0 {
		c.broker.Crash()
		return
	}
	c.stopping = true
	c.broker.CloseStdin()
}

// conformanceEnded handles the exit of the client or the broker.
func (r *run) conformanceEnded(n *host.Node, exit host.Exit) {
	c := &r.conformance
	succeeded := exit.Reason == host.Exited && exit.Code == 0
	if n == c.client {
		if !succeeded && exit.Own() {
			r.violate("wrong-response", fmt.Sprintf("part %d of the scripted requests: %s", r.plan.Conformance, strings.Join(exit.Stderr, "\n    ")))
		}
		c.finished, c.stopping = true, true
		if c.broker.Running() {
			c.broker.CloseStdin()
		}
		return
	}
	switch {
	case exit.Own() || succeeded && !c.stopping:
		r.violate("broker-died", fmt.Sprintf("%s %s: %s", n.Name(), exit, strings.Join(exit.Stderr, "\n    ")))
	case !c.finished:
		c.stopping = false
		r.simulation.At(r.simulation.Now(), func() { r.start(n, nil) })
	}
}

// checkConformance reports scripts that have not finished, unless the run was shorter than
// usual.
func (r *run) checkConformance() {
	if c := &r.conformance; c.client != nil && !c.finished && r.simulation.Now() >= clock.Time(chaos.RunDefault) {
		r.violate("no-progress", fmt.Sprintf("part %d of the scripted requests did not finish", r.plan.Conformance))
	}
}
