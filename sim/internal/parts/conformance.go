package parts

import (
	"encoding/json"
	"fmt"
	"strings"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// conformance runs a part of the scripted requests (chaos.Plan.Conformance). Their expected
// responses assume a cluster without faults or other clients, so they have a broker of their own.
// It uses the ports of a migration's second cluster, which the other checks ignore.
type conformance struct {
	*Context
	broker, client *host.Node
	stopping       bool // the broker has been asked to stop
	finished       bool // the client has exited
}

const (
	conformanceBrokerAddress = "10.0.4.1"
	conformanceClientAddress = "10.0.4.2"
)

// Conformance runs the plan's scripted requests.
func Conformance(context *Context) Part {
	if context.Plan.Conformance == 0 {
		return Part{}
	}
	c := &conformance{Context: context}
	return Part{Start: c.start, Check: c.check}
}

// start adds the two machines, and starts the broker.
func (c *conformance) start() (err error) {
	ip := conformanceBrokerAddress
	c.client, err = c.Add(conformanceClientAddress, guest.Task{
		Role: guest.RoleScripts, Name: "scripts", Number: c.Plan.Conformance, Seeds: []string{fmt.Sprintf("%s:%d", ip, peerPort)},
	}, Handlers{Stdout: func(at clock.Time, _ []byte) { c.Simulation.At(at, c.restartBroker) }, Exited: c.clientEnded})
	if err != nil {
		return err
	}
	c.broker, err = c.Add(ip, guest.Task{Role: guest.RoleScriptsBroker, Name: "scripts-node", Number: c.Plan.Conformance, Settings: map[string]string{
		"node.id": "1", "process.roles": "broker,controller", "log.dirs": guest.DataDir, "controller.listener.names": "CONTROLLER",
		"listeners":                fmt.Sprintf("PLAINTEXT://%[1]s:%[2]d,CONTROLLER://%[1]s:%[3]d", ip, peerPort, peerControllerPort),
		"controller.quorum.voters": fmt.Sprintf("1@%s:%d", ip, peerControllerPort),
	}}, Handlers{Stdout: c.brokerStdout, Exited: c.brokerEnded, Covered: true})
	if err != nil {
		return err
	}
	return c.broker.Start()
}

// brokerStdout handles the broker's reports.
func (c *conformance) brokerStdout(at clock.Time, text []byte) {
	n := c.broker
	var line guest.Line
	if err := json.Unmarshal(text, &line); err != nil {
		c.Report("bad-line", fmt.Sprintf("%s wrote a line that is not an event: %q", n.Name(), text))
	}
	switch line.Event {
	case guest.EventAssertion, guest.EventChanged:
		c.View.Take(n.Name(), at, text)
	case guest.EventDamage:
		c.Report("damaged-at-stop", n.Name()+": "+line.Point)
	case guest.EventReady:
		c.Simulation.At(at, func() {
			if c.client.Starts() == 0 {
				c.Start(c.client, nil)
			} else if c.client.Running() {
				c.client.Say("\n")
			}
		})
	}
}

// restartBroker stops or kills the broker at random, at the client's request. brokerEnded starts it again.
func (c *conformance) restartBroker() {
	if chaos.Stream(c.Plan.Seed, fmt.Sprint("conformance-restart-", c.broker.Starts())).IntN(2) == 0 {
		c.broker.Crash()
		return
	}
	c.stopping = true
	c.broker.CloseStdin()
}

func (c *conformance) clientEnded(exit host.Exit) {
	if exit.Own() {
		c.Report("wrong-response", fmt.Sprintf("part %d of the scripted requests: %s", c.Plan.Conformance, strings.Join(exit.Stderr, "\n    ")))
	}
	c.finished, c.stopping = true, true
	if c.broker.Running() {
		c.broker.CloseStdin()
	}
}

func (c *conformance) brokerEnded(exit host.Exit) {
	switch n := c.broker; {
	case exit.Own() || exit.Reason == host.Exited && exit.Code == 0 && !c.stopping:
		c.Report("broker-died", fmt.Sprintf("%s %s: %s", n.Name(), exit, strings.Join(exit.Stderr, "\n    ")))
	case !c.finished:
		c.stopping = false
		c.Simulation.At(c.Simulation.Now(), func() { c.Start(n, nil) })
	}
}

// check reports scripts that have not finished, unless the run was shorter than
// usual.
func (c *conformance) check(*history.Table) error {
	if !c.finished && c.Simulation.Now() >= clock.Time(chaos.RunDefault) {
		c.Report("no-progress", fmt.Sprintf("part %d of the scripted requests did not finish", c.Plan.Conformance))
	}
	return nil
}
