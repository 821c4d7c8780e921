package doctor

import (
	"fmt"
	"slices"
	"time"

	"odradek/broker/protocol/clientload"
)

// rejectionAgeMax is how long a rejected client is reported after its last attempt.
const rejectionAgeMax = 15 * time.Minute

// rejectionFindings describes the reasons. Those that a port scanner or a health check causes too are only advice.
var rejectionFindings = map[clientload.Reason]Finding{
	clientload.UnsupportedVersion: {Warning, "use request versions that are not supported, and with acks=0 they lose records without an error",
		"Upgrade their libraries, or set their protocol version to that of Kafka 2.1 or later"},
	clientload.UnknownAPI:       {Advice, "use APIs that are not supported", "See docs/compatibility.md"},
	clientload.MalformedRequest: {Advice, "send malformed requests", "The node's log has the error"},
	clientload.RequestSize:      {Advice, "send requests that are too large, or use another protocol", "Check their port, and socket.request.max.bytes"},
	clientload.UnexpectedTLS:    {Advice, "use TLS on a listener without it", "Correct their port or security.protocol"},
	clientload.ConnectionsPerIP: {Warning, "exceed max.connections.per.ip", "Close unused clients on these hosts, or raise the limit"},
	clientload.ConnectionsMax:   {Warning, "connect to a listener that is full", "Find the clients with the most connections with odradek clients, or raise max.connections or the limit of open files"},
}

// rejectedClients reports the clients whose connections were closed without a response.
func rejectedClients(c *Cluster) (found []Finding) {
	clients, counts := map[clientload.Reason][]string{}, map[clientload.Reason]int64{}
	for _, n := range c.Nodes {
		for _, r := range n.Rejections {
			if r.Age > rejectionAgeMax {
				continue
			}
			client := "host " + r.Host
			if r.Request != "" {
				client = fmt.Sprintf("client ID %q at %s (%s)", r.ClientID, r.Host, r.Request)
			}
			counts[r.Reason] += r.Count
			if !slices.Contains(clients[r.Reason], client) {
				clients[r.Reason] = append(clients[r.Reason], client)
			}
		}
	}
	for _, reason := range clientload.Reasons {
		if f, described := rejectionFindings[reason]; described && counts[reason] > 0 {
			f.What = fmt.Sprintf("clients %s: %s; connections closed: %d", f.What, list(clients[reason]), counts[reason])
			found = append(found, f)
		}
	}
	return found
}
