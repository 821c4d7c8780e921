// Package bootstrap parses lists of bootstrap servers in the forms that Kafka's clients accept.
package bootstrap

import (
	"net"
	"net/netip"
	"strings"
	"unicode"
)

// Servers returns the addresses in lists as HOST:PORT, or as HOST if they have no port. Commas or
// white space separate the addresses of a list.
//
// As in Kafka's Java clients, a prefix such as PLAINTEXT:// has no effect, and an IPv6 address with a
// port needs no brackets. As in librdkafka, a path is ignored, and a missing host is localhost.
func Servers(lists ...string) (servers []string) {
	for address := range strings.FieldsFuncSeq(strings.Join(lists, ","), func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		servers = append(servers, hostPort(address))
	}
	return servers
}

func hostPort(address string) string {
	if _, rest, ok := strings.Cut(address, "://"); ok {
		address = rest
	}
	address, _, _ = strings.Cut(address, "/")
	host, port, hasPort := strings.CutLast(address, ":")
	if hasPort && host == "" {
		return net.JoinHostPort("localhost", port)
	}
	if _, err := netip.ParseAddr(host); hasPort && err == nil {
		return net.JoinHostPort(host, port)
	}
	return address
}
