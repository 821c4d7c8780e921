package extreme

import (
	"context"
	"errors"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
)

// Grant returns the request that lets a user do everything with the groups and transactional IDs
// that have a prefix, and the given operations with such topics.
func Grant(user, prefix string, onTopics ...kmsg.ACLOperation) *kmsg.CreateACLsRequest {
	req := &kmsg.CreateACLsRequest{Version: 1}
	allow := func(resource kmsg.ACLResourceType, operation kmsg.ACLOperation) {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: resource, ResourceName: prefix, ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
			Principal: "User:" + user, Host: "*", Operation: operation, PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	allow(kmsg.ACLResourceTypeGroup, kmsg.ACLOperationAll)
	allow(kmsg.ACLResourceTypeTransactionalId, kmsg.ACLOperationAll)
	for _, operation := range onTopics {
		allow(kmsg.ACLResourceTypeTopic, operation)
	}
	return req
}

// Login authenticates a connection with SASL/PLAIN, as a user whose password equals the name.
func Login(ctx context.Context, conn *wire.Conn, user string) error {
	if _, err := conn.Do(ctx, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}); err != nil {
		return err
	}
	var resp kmsg.SASLAuthenticateResponse
	if err := conn.DoInto(ctx, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00" + user + "\x00" + user)}, &resp); err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// Send logs in, sends the requests of the case, and closes the connection. It fails only if a response
// is malformed: a broker may reject such requests, delay them or disconnect.
func (c Case) Send(ctx context.Context, raw net.Conn, user string, t *Tenant) error {
	conn := wire.NewConn(raw, user)
	defer conn.Close()
	if Login(ctx, conn, user) != nil {
		return nil
	}
	req, err := c.Prepare(t, func(req kmsg.Request) (kmsg.Response, error) { return conn.Do(ctx, req) })
	if err == nil {
		_, err = conn.Do(ctx, req)
	}
	if errors.Is(err, wire.ErrMalformed) {
		return err
	}
	return nil
}
