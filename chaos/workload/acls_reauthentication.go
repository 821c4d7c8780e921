package workload

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// impersonateRoot tests that reauthentication cannot change the user. It authenticates to a node as
// the guest user, and then as root on the same connection. The node must reject the second login.
// If it accepts, a request is sent, and its response is recorded as a decision about the guest
// user.
func (g *guard) impersonateRoot(ctx context.Context, seed int) {
	conn, err := g.process.dial(ctx, "tcp", g.process.Seeds[seed])
	if err != nil {
		return
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(rightsTimeout))
	c := &rawConn{Conn: conn}
	if c.authenticate(RightsGuest) != nil || c.authenticate(RightsRoot) != nil {
		return
	}
	g.probeConnection(c, seed+1, "")
}

// probeConnection tests the describe permission for the topic on a connection of the guest user.
func (g *guard) probeConnection(c *rawConn, node int, groups string) {
	from := g.now()
	describe := kmsg.NewPtrListOffsetsRequest()
	describe.Version, describe.ReplicaID = rawVersion, -1
	describe.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: g.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}}}
	resp := kmsg.NewPtrListOffsetsResponse()
	if err := c.request(describe, resp); err == nil && len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
		allowed := resp.Topics[0].Partitions[0].ErrorCode != kerr.TopicAuthorizationFailed.Code
		g.record(RightsEvent{From: from, To: g.now(), Node: node, Operation: "describe", Allowed: allowed, Groups: groups})
	}
}

// rawVersion is a version of ListOffsets whose header has no tagged fields.
const rawVersion = 5

// rawConn sends requests without franz-go, which cannot log in as a second user on an open
// connection.
type rawConn struct {
	net.Conn
	correlationID int32
}

func (c *rawConn) authenticate(user string) error {
	return c.logIn("PLAIN", "\x00"+user+"\x00"+user)
}

// logIn authenticates with a mechanism that needs one message.
func (c *rawConn) logIn(mechanism, message string) error {
	handshake := kmsg.NewPtrSASLHandshakeRequest()
	handshake.Version, handshake.Mechanism = 1, mechanism
	agreed := kmsg.NewPtrSASLHandshakeResponse()
	if err := c.request(handshake, agreed); err != nil {
		return err
	}
	proof := kmsg.NewPtrSASLAuthenticateRequest()
	proof.Version, proof.SASLAuthBytes = 1, []byte(message)
	response := kmsg.NewPtrSASLAuthenticateResponse()
	if err := c.request(proof, response); err != nil {
		return err
	}
	return errors.Join(kerr.ErrorForCode(agreed.ErrorCode), kerr.ErrorForCode(response.ErrorCode))
}

// request sends a request and reads its response. Neither header may have tagged fields.
func (c *rawConn) request(req kmsg.Request, resp kmsg.Response) error {
	c.correlationID++
	if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, c.correlationID)); err != nil {
		return err
	}
	head := make([]byte, 8) // size and correlation ID
	if _, err := io.ReadFull(c, head); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(head)
	if size < 4 || size > 1<<20 {
		return errors.New("malformed response")
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(c, body); err != nil {
		return err
	}
	resp.SetVersion(req.GetVersion())
	return resp.ReadFrom(body)
}
