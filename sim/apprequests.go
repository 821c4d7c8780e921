package sim

import (
	"bufio"
	"bytes"
	"context"
	"net/http"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/internal/harness/apps/external"
	"odradek/sim/clock"
	"odradek/sim/host"
)

// listenTime is how long the instances have to start listening before the first request.
const listenTime = 500 * time.Millisecond

// A requestSender sends a series of HTTP requests, each once and without waiting for earlier responses.
type requestSender struct {
	external.Requests
	run      *run
	machine  *host.Node
	from     clock.Time // when the instances are expected to listen
	released int
	pending  int // requests without an outcome, whether sent or not
}

func (r *run) addRequests(spec external.Requests) error {
	n, err := r.addBuiltIn(spec.Name)
	r.apps.senders = append(r.apps.senders, &requestSender{Requests: spec, run: r, machine: n, pending: spec.Templates.Len()})
	return err
}

// release sends the requests that are within a share of the inputs.
func (s *requestSender) release(share float64) {
	for ; s.Position(s.released) < share; s.released++ {
		i := s.released
		s.run.simulation.At(max(s.from, s.run.simulation.Now()), func() {
			if err := s.send(i); err != nil {
				s.run.fail(err)
			}
		})
	}
}

func (s *requestSender) send(i int) error {
	r := s.run
	instance := chaos.InstanceName(s.Service, 1) // it refuses the connection if none is running
	if in := r.apps.nextInstance(s.Service); in != nil {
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
	call.Sent = r.traffic.now()
	var timeout *clock.Event
	var connection *socket
	finish := func(status int, err error) {
		r.simulation.Cancel(timeout)
		connection.close()
		if call.Answered, call.Status = r.traffic.now(), status; err != nil {
			call.Error = err.Error()
		}
		s.Record(r.traffic.observer, call)
		s.pending--
	}
	timeout = r.simulation.After(external.RequestTimeout, func() { finish(0, context.DeadlineExceeded) })
	connection = newSocket(r.simulation, conn, func(c *socket) {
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
func (r *run) awaitRequests() error {
	return r.runWhile(func(clock.Time) bool {
		return r.apps.launched && slices.ContainsFunc(r.apps.senders, func(s *requestSender) bool { return s.pending > 0 })
	})
}
