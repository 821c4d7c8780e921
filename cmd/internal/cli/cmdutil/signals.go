package cmdutil

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// SignalContext returns the context of a program, which an interrupt, SIGTERM or a hangup cancels. A
// second interrupt or SIGTERM terminates the program immediately.
func SignalContext() context.Context {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, _ := signal.NotifyContext(context.Background(), signals...)
	context.AfterFunc(ctx, func() {
		// A terminal that closes may send two hangups, and ends the readers of the program's output too.
		signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
		signal.Reset(os.Interrupt, syscall.SIGTERM)
	})
	return ctx
}
