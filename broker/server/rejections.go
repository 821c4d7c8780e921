package server

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/clientload"
	"odradek/broker/wire"
)

// The protocol has no response to a request that can't be parsed, so its client sees only a closed
// connection, and with acks=0 it reports success. The operator must therefore learn of it from the broker.

// clientIDRunesMax limits the length of a client ID in the log.
const clientIDRunesMax = 256

var errConnectionsPerIP = errors.New("the address has reached max.connections.per.ip")

// rejectionReason returns the reason that an error stands for, or "" if it is no rejection.
func rejectionReason(err error) clientload.Reason {
	switch {
	case errors.Is(err, wire.ErrUnsupportedVersion):
		return clientload.UnsupportedVersion
	case errors.Is(err, wire.ErrUnknownKey):
		return clientload.UnknownAPI
	case errors.Is(err, wire.ErrMalformed):
		return clientload.MalformedRequest
	case errors.Is(err, wire.ErrUnexpectedTLS):
		return clientload.UnexpectedTLS
	case errors.Is(err, wire.ErrFrameSize):
		return clientload.RequestSize
	case errors.Is(err, errConnectionsPerIP):
		return clientload.ConnectionsPerIP
	case errors.Is(err, errConnectionsMax):
		return clientload.ConnectionsMax
	}
	return ""
}

// reportClosing counts and logs a connection that is closed because of err, if that is a rejection. header
// is zero unless it could be read.
func (s *Server) reportClosing(client net.Addr, header wire.Header, err error) {
	r := clientload.Rejection{Reason: rejectionReason(err), Host: ipOf(client)}
	if r.Reason == "" {
		return
	}
	if header != (wire.Header{}) {
		r.ClientID, r.Request = fmt.Sprintf("%.*s", clientIDRunesMax, header.ClientID), fmt.Sprintf("%s v%d", kmsg.NameForKey(header.Key), header.Version)
	}
	if s.config.Clients != nil {
		s.config.Clients.Rejections.Add(r, time.Now())
	}
	s.closingLog.Log(s.config.Logger, slog.LevelInfo, "connection rejected",
		"listener", s.config.ListenerName, "client", client, "clientID", r.ClientID, "request", r.Request, "error", err)
}
