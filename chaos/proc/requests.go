package proc

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"odradek/chaos/apps/external"
	"odradek/chaos/apps/traffic"
)

// sendRequests spreads HTTP requests, as the director releases them, over the running
// instances of their service. It sends each once, without waiting for earlier responses.
func (a *appRun) sendRequests(ctx context.Context, spec external.Requests) error {
	// The transport uses no proxy, follows no redirect, and never repeats a request on a new connection.
	transport := &http.Transport{DisableKeepAlives: true}
	route := a.balance(spec.Service)
	var inFlight sync.WaitGroup
	defer inFlight.Wait()
	for i := 0; i < spec.Templates.Len() && a.pace.Await(ctx, spec.Position(i)) > spec.Position(i); i++ {
		machine, address := route()
		request, call, err := spec.New(i, a.cluster.links.name(machine), address)
		if err != nil {
			return err
		}
		call.Sent = a.tap.now()
		inFlight.Go(func() {
			call.Status, call.Error = roundTrip(ctx, transport, request)
			a.tap.with(func(o *traffic.Observer, now time.Duration) {
				call.Answered = now
				spec.Record(o, call)
			})
		})
	}
	return nil
}

// roundTrip returns the status of a request's response, or the reason why it has none.
func roundTrip(ctx context.Context, transport *http.Transport, request *http.Request) (status int, failure string) {
	ctx, cancel := context.WithTimeout(ctx, external.RequestTimeout)
	defer cancel()
	response, err := transport.RoundTrip(request.WithContext(ctx))
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err // without the addresses, which mean nothing to the user
	}
	if err != nil {
		return 0, err.Error()
	}
	response.Body.Close()
	return response.StatusCode, ""
}

// servesRequests reports whether an instance that is to receive HTTP requests accepts connections.
func (a *appRun) servesRequests() bool {
	return slices.ContainsFunc(a.instances, func(in *instance) bool {
		return slices.ContainsFunc(a.external.Requests, func(r external.Requests) bool { return r.Service == in.Service.Name }) && in.Listening()
	})
}
