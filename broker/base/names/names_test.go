package names

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

type fakeConn struct {
	net.Conn
	address string
}

func connect(ctx context.Context, address string) (net.Conn, error) {
	switch address {
	case "refusing:1":
		return nil, syscall.ECONNREFUSED
	case "silent:1":
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return fakeConn{address: address}, nil
}

func TestKnownAddressesOutliveTheNameServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		c := &Cache{Connect: connect, Logger: slog.New(slog.NewTextHandler(&log, nil))}
		deleted := &net.DNSError{IsNotFound: true}
		for _, step := range []struct {
			name, addresses string
			delay           time.Duration
			err             error
			want            string
			wantErr         error
		}{
			{name: "slow first lookup", addresses: "a", delay: 5 * time.Second, wantErr: context.DeadlineExceeded},
			{name: "slow second lookup", addresses: "b", delay: 5 * time.Second, want: "a:1"},
			{name: "failed lookup", err: &net.DNSError{IsTemporary: true}, want: "b:1"},
			{name: "new address", addresses: "c", want: "c:1"},
			{name: "several addresses", addresses: "refusing silent d", want: "d:1"},
			{name: "no listener", addresses: "refusing refusing", wantErr: syscall.ECONNREFUSED},
			{name: "deleted name", err: deleted, wantErr: deleted},
		} {
			c.Lookup = func(context.Context, string) ([]string, error) {
				time.Sleep(step.delay)
				return strings.Fields(step.addresses), step.err
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			conn, err := c.Dial(ctx, "node:1")
			cancel()
			if got, _ := conn.(fakeConn); got.address != step.want || !errors.Is(err, step.wantErr) {
				t.Errorf("%s: got %q and error %v, want %q and %v", step.name, got.address, err, step.want, step.wantErr)
			}
			time.Sleep(step.delay)
			synctest.Wait()
		}
		if n := strings.Count(log.String(), "level=WARN"); n != 1 {
			t.Errorf("got %d warnings, want 1:\n%s", n, &log)
		}
	})
}

func TestMissingNameKeepsItsAddressWhileTheSameProcessRuns(t *testing.T) {
	for later, kept := range map[int64]bool{7: true, 8: false, 0: false} {
		synctest.Test(t, func(t *testing.T) {
			c := &Cache{Connect: connect, Logger: slog.New(slog.DiscardHandler), Process: func(string) int64 { return 7 }}
			c.Lookup = func(context.Context, string) ([]string, error) { return []string{"a"}, nil }
			c.Prefetch("node")
			synctest.Wait()
			c.Process = func(string) int64 { return later }
			c.Lookup = func(context.Context, string) ([]string, error) { return nil, &net.DNSError{IsNotFound: true} }
			if _, err := c.Dial(t.Context(), "node:1"); (err == nil) != kept {
				t.Errorf("process 7 became %d: got the error %v, want a connection: %t", later, err, kept)
			}
		})
	}
}
