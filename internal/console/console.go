// Package console is a web interface for a cluster's topics, records, groups, nodes and users. It
// consists of a single-page application (the page), which is embedded in the binary, and a JSON
// API.
//
// The console acts with the identity of the logged-in user. It serves API requests with a Kafka
// client that has the user's credentials. The brokers therefore enforce the cluster's ACLs, and the
// console makes no authorization decisions. Schemas are requested through the registry's own API,
// also as the user.
//
// A change takes two steps. The preview describes its effects and validates it as far as the
// cluster can. The confirmation then applies exactly what was previewed, unless the state that
// the preview showed has changed.
//
// The console does not run in simulations.
package console

import (
	"cmp"
	"context"
	"crypto/sha256"
	"embed"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"odradek/broker"
	"odradek/broker/acl"
	"odradek/broker/base/fair"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/internal/admin/doctor"
	"odradek/internal/node/web"
	"odradek/reports"
)

// Path is the URL path of the console, and the prefix of all its routes.
const Path = "/console"

// Cluster authenticates users. *broker.Broker implements it.
type Cluster interface {
	// Entrance checks a user's credentials, and returns the listener and SASL mechanism with which
	// that user's Kafka client connects. The error is broker.ErrUnauthenticated if the credentials
	// are rejected. Any other error means that they can't be checked yet.
	Entrance(broker.Credentials) (broker.Entrance, error)
	// Logins returns the login methods that are available to a client at the given address.
	Logins(broker.Credentials) broker.Logins
	// HostRuleBypassedBy returns a host-specific ACL that the client would bypass if brokers saw
	// connections from the address via instead of its own. It returns nil if there is none.
	HostRuleBypassedBy(client acl.Action, via netip.Addr) *metadata.ACL
}

// Options configures a Console.
type Options struct {
	Cluster Cluster
	// Schemas serves the schema registry's REST API, and authorizes each request as its
	// [web.Visitor]. It is nil if the node has no registry.
	Schemas http.Handler
	Logger  *slog.Logger
	Version string // of the binary
	// Examine diagnoses the cluster that client is connected to. isEncrypted reports whether the
	// client uses TLS. If Examine is nil, the console shows no findings.
	Examine func(ctx context.Context, client *kgo.Client, isEncrypted bool) ([]doctor.Finding, error)
	// OpenID configures login with an identity provider. An empty ClientID disables it.
	OpenID config.OpenID
	// ProviderTransport reaches the identity provider. nil means [http.DefaultTransport].
	ProviderTransport http.RoundTripper
}

// Console serves the page and its API. Call Close to end its sessions.
type Console struct {
	Options
	provider  *http.Client
	discovery discovery
	exchanges *semaphore.Weighted // limits the concurrent OAuth authorization code exchanges
	sessions  sessions
	// These limit the concurrent searches, requests with large bodies, and GET requests.
	searches, uploads, reads *fair.Semaphore
}

// searchesMax limits the concurrent searches of a node.
const searchesMax = 8

//go:embed static
var files embed.FS

// policy is the Content-Security-Policy. The page may load only its own files, and scripts can't
// turn text into HTML.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// New returns a Console.
func New(options Options) *Console {
	return &Console{
		Options: options, searches: newSlots(searchesMax), uploads: newSlots(uploadsMax), reads: newReadSlots(),
		exchanges: semaphore.NewWeighted(exchangesMax),
		provider:  &http.Client{Transport: options.ProviderTransport, Timeout: providerTimeout},
	}
}

// Routes returns the routes that the console adds to the node's HTTP server.
func (c *Console) Routes() []web.Route {
	var all []web.Route
	for _, pattern := range slices.Sorted(maps.Keys(routes)) {
		method, path, _ := strings.Cut(pattern, " ")
		h := routes[pattern]
		all = append(all, web.Route{Method: method, Path: Path + "/api/" + path, Access: h.access, Handler: withPolicy(c.api(h)), Resume: c.resume, Reject: reject})
	}
	static, err := fs.Sub(files, "static")
	if err != nil {
		panic(err) // The files are embedded.
	}
	redirect := http.HandlerFunc(redirectToPage)
	return append(all,
		web.Route{Method: http.MethodGet, Path: Path + "/*", Access: web.Login, Handler: withPolicy(http.StripPrefix(Path, c.static(static)))},
		web.Route{Method: http.MethodGet, Path: Path, Access: web.Login, Handler: redirect},
		web.Route{Method: http.MethodGet, Path: "/", Accept: "text/html", Access: web.Login, Handler: redirect})
}

// redirectToPage redirects a browser to the console's page. If a reverse proxy has reported its
// path prefix, the location includes it. Otherwise the location is relative, so that it works
// behind any prefix.
func redirectToPage(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Location", cmp.Or(web.PeerOf(r.Context()).Prefix, ".")+Path+"/")
	w.WriteHeader(http.StatusFound)
}

// withPolicy adds the headers that restrict what browsers do with a response.
func withPolicy(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		next.ServeHTTP(w, r)
	})
}

// Close ends all sessions.
func (c *Console) Close() { c.sessions.close() }

// static serves the page's files. Browsers must revalidate them on each use, because the node may
// have been upgraded.
func (c *Console) static(files fs.FS) http.Handler {
	server, style := http.FileServerFS(files), reports.Style()
	sum := sha256.New()
	io.WriteString(sum, style)
	err := fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(files, path)
		sum.Write(content)
		return err
	})
	if err != nil {
		panic(err) // The files are embedded.
	}
	tag := fmt.Sprintf(`"%x"`, sum.Sum(nil)[:8])
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-cache")
		w.Header().Set("ETag", tag)
		if r.URL.Path == "/frame.css" { // the styles that the console shares with reports
			http.ServeContent(w, r, "frame.css", time.Time{}, strings.NewReader(style))
			return
		}
		server.ServeHTTP(w, r)
	})
}
