package proc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/internal/apps/external"
	"odradek/internal/apps/traffic"
)

const (
	// Limits of one run of a sink's command.
	sinkReadMax  = 30 * time.Second
	sinkBytesMax = 64 << 20
	// sinkPoll is the pause between two reads of a sink while the program recovers.
	sinkPoll = 2 * time.Second
	// callBytesMax limits the body of a request to an endpoint.
	callBytesMax = 16 << 20
)

// addSinks adds the sinks to the log, in the order of the configuration, and starts the endpoints.
// They stop when ctx is done.
func (a *appRun) addSinks(ctx context.Context) error {
	for i, spec := range a.external.Sinks {
		sink := traffic.Sink{Name: spec.Name, Failure: "its command has not run"}
		if spec.Endpoint != nil {
			e := &endpoint{run: a, index: i, response: spec.Endpoint.Response, provider: external.NewProvider(*spec.Endpoint, a.plan.Phases)}
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return err
			}
			server := &http.Server{Handler: e}
			context.AfterFunc(ctx, func() { _ = server.Close() }) // the run is over
			go func() { _ = server.Serve(listener) }()            // it returns when the server is closed
			sink, a.backends[spec.Name] = e.provider.Sink(spec.Name), listener.Addr().String()
		}
		a.tap.with(func(o *traffic.Observer, _ time.Duration) { o.Log().Sinks = append(o.Log().Sinks, sink) })
	}
	return nil
}

// readSinks runs the command of each sink that has one. initial is set before the instances start.
func (a *appRun) readSinks(ctx context.Context, initial bool) {
	for i, spec := range a.external.Sinks {
		if spec.Endpoint != nil {
			continue
		}
		rows, err := a.readSink(ctx, spec, sinkReadMax)
		a.tap.with(func(o *traffic.Observer, now time.Duration) {
			switch sink := &o.Log().Sinks[i]; {
			case err != nil:
				sink.Failure = "its command " + err.Error()
			case initial:
				sink.SetRows(0, rows)
			default:
				sink.SetRows(now, rows)
			}
		})
	}
}

// pollSinks reads the sinks until ctx is done. That shows whether the program has finished, or is
// still making progress. Only the read after the stop must succeed.
func (a *appRun) pollSinks(ctx context.Context) {
	for ; ctx.Err() == nil; sleep(ctx, sinkPoll) {
		a.readSinks(ctx, false)
	}
}

// readSink returns the IDs that a sink's command prints. An error is a predicate, as for runToEnd.
func (a *appRun) readSink(ctx context.Context, sink external.Sink, limit time.Duration) ([]string, error) {
	values := a.placeholders(sink.Name, "")
	values.Dir = a.options.Dir
	command := Program{Command: sink.Command, Dir: sink.Dir}.command(chaos.Service{}, values)
	var output limitedOutput
	command.Stdout = &output
	if err := a.runToEnd(ctx, command, filepath.Join(a.options.Dir, sink.Name+".log"), limit); err != nil {
		return nil, err
	}
	if output.truncated {
		return nil, fmt.Errorf("printed more than %d bytes", sinkBytesMax)
	}
	rows, err := external.ParseRows(output.data)
	if err != nil {
		return nil, fmt.Errorf("printed no valid text: %w", err)
	}
	return rows, nil
}

// A limitedOutput keeps up to sinkBytesMax bytes.
type limitedOutput struct {
	data      []byte
	truncated bool
}

func (o *limitedOutput) Write(p []byte) (int, error) {
	if o.truncated = o.truncated || len(o.data)+len(p) > sinkBytesMax; !o.truncated {
		o.data = append(o.data, p...)
	}
	return len(p), nil
}

// An endpoint serves an [external.Endpoint], behind a relay.
type endpoint struct {
	run      *appRun
	index    int // in the log's sinks
	response string
	provider *external.Provider // guarded by the tap
}

// ServeHTTP implements http.Handler.
func (e *endpoint) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	client := e.run.cluster.links.clientAt(request.RemoteAddr)
	body, err := io.ReadAll(http.MaxBytesReader(w, request.Body, callBytesMax))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		e.run.tap.with(func(o *traffic.Observer, _ time.Duration) {
			o.MarkIncomplete(fmt.Sprintf("%s sent an HTTP request of more than %d bytes", client, callBytesMax))
		})
	}
	if err != nil {
		panic(http.ErrAbortHandler) // closes the connection without a response
	}
	call := external.NewCall(client, request, body)
	call.Status = http.StatusOK
	// Requests that only read, such as health checks, are no outputs.
	if !slices.Contains([]string{http.MethodGet, http.MethodHead, http.MethodOptions}, request.Method) {
		e.run.tap.with(func(o *traffic.Observer, now time.Duration) {
			call.Sent, call.Answered = now, now
			e.provider.Handle(&call)
			o.AddCall(&o.Log().Sinks[e.index].Calls, call)
		})
	}
	switch call.Status {
	case 0:
		panic(http.ErrAbortHandler)
	case http.StatusOK:
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, e.response) // the call has taken effect either way
	default:
		w.WriteHeader(call.Status)
	}
}
