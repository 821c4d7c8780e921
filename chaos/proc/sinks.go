package proc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"odradek/chaos"
	"odradek/internal/apps/external"
	"odradek/internal/apps/traffic"
	"odradek/internal/base/pause"
)

// addSinks adds the sinks to the log, in the order of the configuration, and starts the endpoints.
// They stop when ctx is done.
func (a *appRun) addSinks(ctx context.Context) error {
	for i, spec := range a.external.Sinks {
		if spec.Endpoint != nil {
			e := &endpoint{run: a, index: i, spec: spec.Endpoint, provider: external.NewProvider(*spec.Endpoint, a.plan.Phases)}
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return err
			}
			server := &http.Server{Handler: e}
			context.AfterFunc(ctx, func() { _ = server.Close() }) // the run is over
			go func() { _ = server.Serve(listener) }()            // it returns when the server is closed
			a.backends[spec.Name] = listener.Addr().String()
		}
		a.tap.with(func(o *traffic.Observer, _ time.Duration) { o.Log().Sinks = append(o.Log().Sinks, spec.Entry()) })
	}
	return nil
}

// readSinks reads each sink that is a command or a file. initial is set before the instances start.
func (a *appRun) readSinks(ctx context.Context, initial bool) {
	for i, spec := range a.external.Sinks {
		if spec.Endpoint != nil {
			continue
		}
		rows, err := a.readSink(ctx, spec, external.SinkReadMax)
		a.tap.with(func(o *traffic.Observer, now time.Duration) {
			if initial {
				now = 0
			}
			o.Log().Sinks[i].SetRead(now, rows, err)
		})
	}
}

// pollSinks reads the sinks until ctx is done. That shows whether the program has finished, or is
// still making progress. Only the read after the stop must succeed.
func (a *appRun) pollSinks(ctx context.Context) {
	for ; ctx.Err() == nil; pause.For(ctx, external.SinkPoll) {
		a.readSinks(ctx, false)
	}
}

// readSink returns the IDs in a sink's files, or those that its command prints.
func (a *appRun) readSink(ctx context.Context, sink external.Sink, limit time.Duration) ([]string, error) {
	if sink.File != "" {
		return sink.FileRows(a.plan.App, func(instance string) ([]byte, error) {
			return os.ReadFile(filepath.Join(a.options.Dir, instance, filepath.FromSlash(sink.File)))
		})
	}
	values := a.placeholders(sink.Name, "")
	values.Dir = a.options.Dir
	command := Program{Command: sink.Command, Dir: sink.Dir}.command(chaos.Service{}, values)
	var output external.SinkOutput
	command.Stdout = &output
	return output.Rows(a.runToEnd(ctx, command, filepath.Join(a.options.Dir, sink.Name+".log"), limit))
}

// An endpoint serves an [external.Endpoint], behind a relay.
type endpoint struct {
	run      *appRun
	index    int // in the log's sinks
	spec     *external.Endpoint
	provider *external.Provider // guarded by the tap
}

// ServeHTTP implements http.Handler.
func (e *endpoint) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	client := e.run.cluster.links.clientAt(request.RemoteAddr)
	body, err := io.ReadAll(http.MaxBytesReader(w, request.Body, external.CallBytesMax))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		e.run.tap.with(func(o *traffic.Observer, _ time.Duration) {
			o.MarkIncomplete(fmt.Sprintf("%s sent an HTTP request of more than %d bytes", client, external.CallBytesMax))
		})
	}
	if err != nil {
		panic(http.ErrAbortHandler) // closes the connection without a response
	}
	status := 0
	e.run.tap.with(func(o *traffic.Observer, now time.Duration) {
		status = e.provider.Serve(o, e.index, now, external.NewCall(client, request, body))
	})
	if status == 0 {
		panic(http.ErrAbortHandler)
	}
	e.spec.Respond(w, status)
}
