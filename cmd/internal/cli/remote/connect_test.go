package remote

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/broker/env"
)

func TestConnectWaitsForALateBroker(t *testing.T) {
	c := brokertest.Start(t)
	t.Setenv(ConfigVariable, "")
	for _, cause := range []error{syscall.ECONNREFUSED, &net.DNSError{IsNotFound: true}} {
		for wait, want := range map[string]error{"": cause, "1h": nil} {
			t.Setenv(connectWaitVariable, wait)
			command := &cobra.Command{}
			command.SetContext(t.Context())
			command.SetErr(io.Discard)
			BootstrapFlags(command)
			var dials atomic.Int32
			client, err := Connect(command, c.Bootstrap(), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
				if wait == "" || dials.Add(1) <= 3 {
					return nil, &net.OpError{Op: "dial", Err: cause}
				}
				return c.Dial(ctx, network, address)
			}))
			if err == nil {
				client.Close()
			}
			if !errors.Is(err, want) {
				t.Errorf("with a wait of %q: got error %v, want %v", wait, err, want)
			}
		}
	}
}

func TestBootstrapServerThatHangsIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(5))
		addresses := c.Bootstrap()
		c.Node(1).Isolate()
		c.Node(2).Kill()
		r, err := Open("", addresses[:3], io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		r.network = clusterNet{cluster: c}
		r.skipSilentServers(t.Context())
		if want := []string{addresses[2], addresses[1]}; !slices.Equal(r.Servers, want) {
			t.Errorf("got the servers %v, want %v", r.Servers, want)
		}
	})
}

type clusterNet struct {
	env.Net
	cluster *brokertest.Cluster
}

func (n clusterNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.cluster.Dial(ctx, "tcp", address)
}
