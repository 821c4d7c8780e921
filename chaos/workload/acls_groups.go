package workload

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"odradek/broker/base/pause"
	"odradek/chaos"
)

// groupsPause is the time between two logins on one connection. Nodes require at least a second.
const groupsPause = 1100 * time.Millisecond

// changeGroups tests that a node authorizes by the groups of a connection's latest token. It keeps
// logging in as the guest user with random groups, until the connection fails. The token of a
// simulated node is USER:GROUP,GROUP, without a signature.
func (g *guard) changeGroups(ctx context.Context, seed int) {
	conn, err := g.process.dial(ctx, "tcp", g.process.Seeds[seed])
	if err != nil {
		return
	}
	defer conn.Close()
	c := &rawConn{Conn: conn}
	for {
		groups := strings.Join(slices.DeleteFunc(slices.Clone(chaos.GuestGroups), func(string) bool { return rand.IntN(2) == 0 }), ",")
		conn.SetDeadline(time.Now().Add(rightsTimeout))
		if c.logIn("OAUTHBEARER", "n,,\x01auth=Bearer "+RightsGuest+":"+groups+"\x01\x01") != nil {
			return
		}
		g.probeConnection(c, seed+1, groups)
		if !pause.For(ctx, groupsPause) {
			return
		}
	}
}
