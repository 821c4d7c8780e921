package app

import (
	"bufio"
	"bytes"
	"context"
	"net/http"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/sim/clock"
	"odradek/sim/host"
)

// listenTime is how long the instances have to start listening before the first request.
const listenTime = 500 * time.Millisecond

// A requestSender sends a series of HTTP requests, each once and without waiting for earlier responses.
type requestSender struct {
	external.Requests
	apps     *apps
	machine  *host.Node
	from     clock.Time // when the instances are expected to listen
	released int
	pending  int // requests without an outcome, whether sent or not
}

func (a *apps) addRequests(spec external.Requests) error {
	n, err := a.addBuiltIn(spec.Name)
	a.senders = append(a.senders, &requestSender{Requests: spec, apps: a, machine: n, pending: spec.Templates.Len()})
	return err
}

// release sends the requests that are within a share of the inputs.
func (s *requestSender) release(share float64) {
	for ; s.Position(s.released) < share; s.released++ {
		i := s.released
		s.apps.Simulation.At(max(s.from, s.apps.Simulation.Now()), func() {
			if err := s.send(i); err != nil {
				s.apps.Fail(err)
			}
		})
	}
}

func (s *requestSender) send(i int) error {
	a := s.apps
	instance := chaos.InstanceName(s.Service, 1) // it refuses the connection if none is running
	if in := a.nextInstance(s.Service); in != nil {
		instance = in.Name()
	}
	request, call, err := s.New(i, instance, appAddress(instance))
	if err != nil {
		return err
	}
	var text bytes.Buffer
	if err := request.Write(&text); err != nil {
		return err
	}
	conn, err := s.machine.Host().Dial(appAddress(instance))
	if err != nil {
		return err
	}
	call.Sent = a.tap.now()
	var timeout *clock.Event
	var connection *socket
	finish := func(status int, err error) {
		a.Simulation.Cancel(timeout)
		connection.close()
		if call.Answered, call.Status = a.tap.now(), status; err != nil {
			call.Error = err.Error()
		}
		s.Record(a.tap.observer, call)
		s.pending--
	}
	timeout = a.Simulation.After(external.RequestTimeout, func() { finish(0, context.DeadlineExceeded) })
	connection = newSocket(a.Simulation, conn, func(c *socket) {
		if status, err := parseStatus(c, request); status != 0 || err != nil {
			finish(status, err)
		}
	})
	connection.unsent = text.Bytes()
	return nil
}

// parseStatus returns the status of the final response, or 0 if its header has not arrived yet.
func parseStatus(c *socket, request *http.Request) (int, error) {
	for {
		header, rest, complete := bytes.Cut(c.received, headerEnd)
		if !complete {
			return 0, c.err
		}
		response, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(c.received[:len(header)+len(headerEnd)])), request)
		if err != nil {
			return 0, err
		}
		if response.StatusCode >= http.StatusOK {
			return response.StatusCode, nil
		}
		c.received = rest
	}
}

// awaitRequests continues the run until every request has an outcome.
func (a *apps) awaitRequests() error {
	return a.runWhile(func(clock.Time) bool {
		return a.launched && slices.ContainsFunc(a.senders, func(s *requestSender) bool { return s.pending > 0 })
	})
}
