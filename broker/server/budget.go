package server

import (
	"time"

	"odradek/broker/internal/budget"
	"odradek/broker/wire"
)

// chargeConnection counts the connection toward Config.State, at the first request that reveals both
// its user and its client ID. After an error, the connection must be closed. Nodes are never rejected.
func (c *conn) chargeConnection(header wire.Header, frame []byte) (err error) {
	table := c.server.config.State
	if c.peer.Admission != nil || c.peer.LoginPending || table == nil {
		return nil
	}
	peer := *c.peer
	peer.Admission = new(budget.Charge)
	if !c.isFromNode(frame) {
		client := budget.Client{User: peer.Principal.Name, ID: header.ClientID, Host: peer.Host}
		if *peer.Admission, err = table.Admit(budget.Connections, client, budget.Amount{Count: 1}, time.Now()); err != nil {
			return err
		}
	}
	c.peer = &peer
	c.server.charged.Add(1)
	return nil
}

// refundConnection reverses chargeConnection, after the connection has closed.
func (c *conn) refundConnection() {
	if c.peer.Admission != nil {
		c.peer.Admission.Refund()
		c.server.charged.Add(-1)
	}
}

// AddUsage raises the connections in u to those of this listener. Each listener has its own hard
// limit, so the budget applies to the busiest.
func (s *Server) AddUsage(u *budget.Usage) {
	u[budget.Connections].Count = max(u[budget.Connections].Count, int(s.charged.Load()))
}
