package web

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"odradek/broker"
	"odradek/broker/env"
)

// Peer is what is known about the sender of a request before it authenticates.
type Peer struct {
	// Credentials has the client's address and certificate, and no password or token.
	Credentials broker.Credentials
	// IsEncrypted reports whether the client uses HTTPS, to the node or to a proxy.
	IsEncrypted bool
	// Prefix is the path that a proxy has removed from the request, such as "/kafka", or empty.
	Prefix string
	// foreignName is a host name in the request that is not the node's, or empty.
	foreignName string
	address     string // the connection's remote address, for the log
	gate        *Gate
}

type peerKey struct{}

// PeerOf returns the sender of a request that has passed a [Gate].
func PeerOf(ctx context.Context) *Peer { return ctx.Value(peerKey{}).(*Peer) }

// pathPrefix matches the values of X-Forwarded-Prefix that are safe to use in a redirect: absolute
// paths that a browser can't interpret as the address of another site.
var pathPrefix = regexp.MustCompile(`^(/[\w.~-]+)+$`)

// peerOf builds the Peer from a request's connection and its proxy headers. X-Forwarded-Proto and
// X-Forwarded-Prefix are accepted even from untrusted senders, because they affect only the
// response to that sender.
func (g *Gate) peerOf(r *http.Request) (*Peer, error) {
	p := &Peer{Credentials: broker.Credentials{Host: g.clientAddress(r)}, foreignName: g.foreignName(r), address: r.RemoteAddr, gate: g}
	p.IsEncrypted = strings.EqualFold(firstValue(r, "X-Forwarded-Proto"), "https") || strings.HasPrefix(r.Header.Get("Origin"), "https://")
	if prefix := strings.TrimSuffix(firstValue(r, "X-Forwarded-Prefix"), "/"); pathPrefix.MatchString(prefix) {
		p.Prefix = prefix
	}
	c := connOf(r)
	if c == nil {
		return p, nil
	}
	encrypted, ok := c.Conn.(interface{ ConnectionState() tls.ConnectionState })
	if !ok {
		return p, nil
	}
	p.IsEncrypted = true
	user, err := env.IdentifyCertificate(r.Context(), c.Conn)
	if user == nil {
		return p, err
	}
	p.Credentials.Certified, p.Credentials.CertifiedLegacy = user.Name, user.LegacyName
	for _, certificate := range encrypted.ConnectionState().PeerCertificates {
		p.Credentials.Certificates += string(certificate.Raw)
	}
	return p, nil
}

// firstValue returns the first element of a comma-separated header. In X-Forwarded-* headers, that
// is the value from the outermost proxy.
func firstValue(r *http.Request, header string) string {
	first, _, _ := strings.Cut(r.Header.Get(header), ",")
	return strings.TrimSpace(first)
}

// proxyHeaders are the headers that show that a request has passed a proxy.
var proxyHeaders = []string{"X-Forwarded-For", "Forwarded", "X-Real-Ip", "Via", "X-Forwarded-Host"}

// clientAddress returns the client's address, or the zero Addr if it is unknown. Behind trusted
// proxies, it is the last address in X-Forwarded-For that is not a trusted proxy, because the
// client can forge the earlier ones. If the request has passed through any proxy, a loopback
// address is reported as unknown.
func (g *Gate) clientAddress(r *http.Request) netip.Addr {
	client := ParseAddress(r.RemoteAddr)
	proxied := hasAny(r, proxyHeaders)
	if g.isTrustedProxy(client) {
		proxied = true
		for _, hop := range slices.Backward(strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")) {
			if client = ParseAddress(strings.TrimSpace(hop)); !g.isTrustedProxy(client) {
				break
			}
		}
	}
	if proxied && client.IsLoopback() {
		return netip.Addr{}
	}
	return client
}

func (g *Gate) isTrustedProxy(address netip.Addr) bool {
	return slices.ContainsFunc(g.TrustedProxies, func(p netip.Prefix) bool { return p.Contains(address) })
}

func hasAny(r *http.Request, headers []string) bool {
	return slices.ContainsFunc(headers, func(name string) bool { return len(r.Header.Values(name)) > 0 })
}

// ParseAddress parses an IP address with an optional port into the form that ACLs compare. It
// returns the zero Addr for anything else.
func ParseAddress(text string) netip.Addr {
	address, err := netip.ParseAddr(text)
	if err != nil {
		withPort, _ := netip.ParseAddrPort(text)
		address = withPort.Addr()
	}
	return address.Unmap().WithZone("")
}
