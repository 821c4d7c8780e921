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

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/traffic"
)

// addSinks adds the sinks to the log, in the order of the configuration, and starts the endpoints.
// They stop when ctx is done.
func (a *appRun) addSinks(ctx context.Context) error {
	for i, spec := range a.external.Sinks {
		if spec.Endpoint != nil {
			e := &endpoint{run: a, index: i, spec: spec.Endpoint, provider: external.NewProvider(*spec.Endpoint, external.EndpointPhases(&a.plan))}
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

// readSinks reads each sink that is a command or a file.
func (a *appRun) readSinks(ctx context.Context) {
	for i, spec := range a.external.Sinks {
		spec.Read(a.plan.App, sinkAccess{spec, a, ctx, external.SinkReadMax}, func(rows []string, err error) {
			a.tap.with(func(o *traffic.Observer, now time.Duration) { o.ReadSink(now, i, rows, err) })
		})
	}
}

// pollSinks reads the sinks until ctx is done. That shows whether the program has finished, or is
// still making progress. Only the read after the stop must succeed.
func (a *appRun) pollSinks(ctx context.Context) {
	for ; ctx.Err() == nil; pause.For(ctx, external.SinkPoll) {
		a.readSinks(ctx)
	}
}

// A sinkAccess implements [external.SinkAccess] for one read.
type sinkAccess struct {
	external.Sink
	run   *appRun
	ctx   context.Context
	limit time.Duration
}

func (s sinkAccess) ReadFile(instance string) ([]byte, error) {
	return os.ReadFile(filepath.Join(s.run.options.Dir, instance, filepath.FromSlash(s.File)))
}

func (s sinkAccess) RunCommand(stdout io.Writer, done func(error)) {
	values := s.run.placeholders(s.Name, "")
	values.Dir = s.run.options.Dir
	command := Program{Command: s.Command, Dir: s.Dir}.command(chaos.Service{}, values)
	for _, d := range s.run.dependencies {
		if d.Name == s.Container {
			command = d.command(s.Command)
		}
	}
	command.Stdout = stdout
	done(s.run.runToEnd(s.ctx, command, filepath.Join(values.Dir, s.Name+".log"), s.limit))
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
	if !e.spec.Respond(w, request.Method, status) {
		panic(http.ErrAbortHandler)
	}
}
