package web

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// The Host check protects against DNS rebinding. In that attack, another site points its own host
// name at the node, so that the browser treats the node as that site's origin and lets the site's
// script call it. The script has no credentials, so the check applies only to requests without
// credentials. It does not apply to clients other than browsers, which may use any name for the
// node.

// browserHeaders are headers that identify a request from a browser. Every request of a browser other
// than GET or HEAD has an Origin.
var browserHeaders = []string{"Origin", "Referer", "Sec-Fetch-Site"}

// isFromBrowser also recognizes a GET request whose script has suppressed all that it can. A script
// can change Accept-Language but can't remove it (Fetch standard, section "Fetching").
//
// The fetch of Node.js sends Accept-Language too. If it sends Sec-Fetch-Mode, it lacks Sec-Fetch-Site:
// a browser sends both or neither, and lets no script set or remove them. Over plain HTTP, Node.js 26
// sends neither, and looks exactly like such a script. It then passes only at a name without a dot,
// such as the alias of a container, because no site on the internet can own that.
func isFromBrowser(r *http.Request) bool {
	if hasAny(r, browserHeaders) || strings.HasPrefix(r.UserAgent(), "Mozilla/") {
		return true
	}
	mayBeScript := hasAny(r, []string{"Accept-Language"}) && r.Header.Get("Sec-Fetch-Mode") == ""
	return mayBeScript && strings.Contains(r.Host+firstValue(r, "X-Forwarded-Host"), ".")
}

// foreignName returns a host name in the request that is not one of the node's, or "".
func (g *Gate) foreignName(r *http.Request) string {
	for _, host := range []string{r.Host, firstValue(r, "X-Forwarded-Host")} {
		if name, _, err := net.SplitHostPort(host); err == nil {
			host = name
		}
		if host != "" && !g.isOwnName(strings.ToLower(strings.TrimSuffix(host, "."))) {
			return host
		}
	}
	return ""
}

func (g *Gate) isOwnName(name string) bool {
	if _, err := netip.ParseAddr(strings.Trim(name, "[]")); err == nil || name == "localhost" {
		return true
	}
	return slices.ContainsFunc(g.Names, func(own string) bool {
		own = strings.ToLower(strings.TrimSuffix(own, "."))
		domain, isWildcard := strings.CutPrefix(own, "*")
		return name == own || isWildcard && strings.HasSuffix(name, domain)
	})
}

// CheckName returns an error if the request used a host name that is not one of the node's. This
// protects against DNS rebinding.
func (p *Peer) CheckName() error {
	if p.foreignName == "" {
		return nil
	}
	return &Error{http.StatusForbidden, "Browsers without credentials can use this port only at an IP address, localhost or the node's own name, " +
		"so that other sites can't use it through them. To allow the name " + p.foreignName + ", add it to http.allowed.hosts."}
}
