package private

import (
	"bytes"
	"fmt"
	"strings"
)

// Commands is the default client ID of odradek's commands.
const Commands = "odradek-cli"

// Purpose is what a node uses a connection to another broker for. Its value is the format of the
// connection's client ID, whose argument is the node's ID. Other releases rely on these values.
type Purpose string

// The purposes.
const (
	Login        Purpose = "node-%d"
	Replication  Purpose = "replica-%d"
	Ping         Purpose = "odradek-node-%d"
	Transactions Purpose = "node-%d-transactions"
	ShareState   Purpose = "broker-%d"
	Lag          Purpose = "node-%d-lag"
	Repair       Purpose = "node-%d-repair"
	Backup       Purpose = "node-%d-backup"
)

// ClientID returns the client ID that a node uses for the purpose.
func (p Purpose) ClientID(node int32) string { return fmt.Sprintf(string(p), node) }

// IsNode reports whether a client ID is exactly that of a node. Any client can use such
// an ID, so it grants no permission.
func IsNode(clientID []byte) bool {
	const digits = "0123456789"
	start := bytes.IndexAny(clientID, digits)
	if start < 0 {
		return false
	}
	before, after := clientID[:start], bytes.TrimLeft(clientID[start:], digits)
	for _, p := range [...]Purpose{Replication, Ping, Transactions, ShareState, Lag, Repair, Backup, Login} {
		if prefix, suffix, _ := strings.Cut(string(p), "%d"); string(before) == prefix && string(after) == suffix {
			return true
		}
	}
	return false
}
