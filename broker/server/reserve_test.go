package server

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFullListenerAdmitsOnlyNodesAndCommands(t *testing.T) {
	for _, test := range []struct {
		name, clientID        string
		clientsOnly, admitted bool
	}{
		{"node", "replica-2", false, true},
		{"command", "odradek-cli", true, true},
		{"application", "node-app", false, false},
		{"node's ID on a listener for clients", "replica-2", true, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, network := start(t, Config{ConnectionsMax: reserveShare, ClientsOnly: test.clientsOnly, Handler: echo})
				first := dial(t, network)
				for range reserveShare - 1 {
					dial(t, network)
				}
				dial(t, network).expectClosed() // a silent connection does not keep the reserve
				c := dial(t, network)
				c.send(kmsg.NewRequestFormatter(kmsg.FormatterClientID(test.clientID)).AppendRequest(nil, &kmsg.HeartbeatRequest{Version: 3}, 1))
				if test.admitted {
					c.expect(1)
				} else {
					c.expectClosed()
				}
				first.send(heartbeat(2))
				first.expect(2)
			})
		})
	}
}
