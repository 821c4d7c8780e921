package console

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/oauth2"

	"odradek/broker"
	"odradek/broker/config"
	"odradek/broker/secure"
	"odradek/internal/pause"
	"odradek/internal/readonly"
	"odradek/internal/web"
)

// A session holds a client with its connections, so their number and age are bounded.
const (
	sessionsMax = 256
	sessionIdle = 2 * time.Hour
	sessionAge  = 12 * time.Hour
	// failureDelay is how long somebody whose password is wrong waits for the answer, so that guessing is slow.
	failureDelay = 200 * time.Millisecond
)

// session is somebody who is logged in, with a Kafka client of his own.
type session struct {
	User string // as the cluster knows him
	// writer applies confirmed changes. reader can't change the cluster, and serves all other calls.
	writer, reader *kgo.Client
	// isEncrypted says that the client's connections are.
	isEncrypted bool
	// schemas are those that the user can read; nil where there is no registry.
	schemas *schemas
	tokens  *tokens // nil for a user who has a password, or needs none
	waiting changes

	expiry *time.Timer
	ends   time.Time
	used   time.Time // guarded by sessions.mu
}

// sessions are all sessions of a node, in memory. They are found by the hash of what the browser's cookie has.
type sessions struct {
	mu  sync.Mutex
	all map[[sha256.Size]byte]*session
}

// cookie is the name of the cookie for an address: nodes on one machine differ by their ports only, which cookies don't.
func cookie(r *http.Request) string {
	_, port, _ := net.SplitHostPort(r.Host)
	return "odradek-console" + port
}

func keyOf(r *http.Request) (key [sha256.Size]byte) {
	if c, err := r.Cookie(cookie(r)); err == nil {
		key = sha256.Sum256([]byte(c.Value))
	}
	return key
}

// of returns the session that a request's cookie names; nil for none.
func (all *sessions) of(r *http.Request) *session {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.all[keyOf(r)]
	if s != nil {
		s.used = time.Now()
		s.expiry.Reset(min(sessionIdle, time.Until(s.ends)))
	}
	return s
}

// begin keeps a session. If there are too many, the one that was silent for longest ends.
func (all *sessions) begin(w http.ResponseWriter, r *http.Request, isEncrypted bool, s *session) {
	token := rand.Text()
	key := sha256.Sum256([]byte(token))
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.all == nil {
		all.all = map[[sha256.Size]byte]*session{}
	}
	if len(all.all) >= sessionsMax {
		var oldest [sha256.Size]byte
		for each, other := range all.all {
			if all.all[oldest] == nil || other.used.Before(all.all[oldest].used) {
				oldest = each
			}
		}
		all.drop(oldest)
	}
	s.used, s.ends = time.Now(), time.Now().Add(sessionAge)
	s.expiry = time.AfterFunc(sessionIdle, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		all.drop(key)
	})
	all.all[key] = s
	http.SetCookie(w, &http.Cookie{Name: cookie(r), Value: token, Path: Path, HttpOnly: true, Secure: isEncrypted, SameSite: http.SameSiteStrictMode})
}

// drop ends a session. all.mu is held.
func (all *sessions) drop(key [sha256.Size]byte) {
	if s := all.all[key]; s != nil {
		delete(all.all, key)
		s.expiry.Stop()
		go s.writer.Close() // waits for writes in progress
		go s.reader.Close()
	}
}

// end ends the session that a request's cookie names, if there is one.
func (all *sessions) end(r *http.Request) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.drop(keyOf(r))
}

func (all *sessions) close() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for key := range all.all {
		all.drop(key)
	}
}

// described is what the page has to know first.
type described struct {
	User   string        `json:"user,omitempty"` // empty for somebody who isn't logged in
	Logins broker.Logins `json:"logins"`
	// Provider is the host of the identity provider, if users can log in there.
	Provider string `json:"provider,omitempty"`
	Schemas  bool   `json:"schemas"`
	Version  string `json:"version"`
}

func describeSession(c *call) (any, error) {
	d := described{Logins: c.console.Cluster.Logins(broker.Credentials{Host: web.HostOf(c.Request)}), Schemas: c.console.Schemas != nil, Version: c.console.Version}
	if issuer, err := url.Parse(c.console.OpenID.Issuer); err == nil && c.console.OpenID.ClientID != "" && d.Logins.Token {
		d.Provider = issuer.Host
	}
	if s := c.console.sessions.of(c.Request); s != nil {
		d.User = s.User
	}
	return d, nil
}

func logIn(c *call) (any, error) {
	var asked struct{ User, Password, Token string }
	if err := c.decode(&asked); err != nil {
		return nil, err
	}
	return c.enter(broker.Credentials{User: asked.User, Password: asked.Password, Token: strings.TrimSpace(asked.Token), Host: web.HostOf(c.Request)}, &oauth2.Config{}, "")
}

// enter begins a session for somebody who shows such credentials. When a token expires, its issuer gives the next for the refresh token, which may be empty.
func (c *call) enter(shown broker.Credentials, issuer *oauth2.Config, refresh string) (any, error) {
	entrance, err := c.console.Cluster.Entrance(shown)
	switch {
	case errors.Is(err, broker.ErrUnauthenticated):
		c.console.Logger.Info("console: login refused", "client", c.RemoteAddr, "error", err)
		pause.For(c.Context(), failureDelay)
		if shown.Token != "" {
			err = explainToken(err)
		}
		return nil, err
	case err != nil:
		return nil, refuse(http.StatusServiceUnavailable, "The node is not ready yet: "+err.Error())
	case entrance.Mechanism == "" && !isOwnName(c.Host, entrance.Address):
		return nil, refuse(http.StatusForbidden, "This cluster asks nobody for a password. So that other sites can't use it through your browser, the console is only at the node's "+
			"IP address, at localhost and at the node's own name, not at "+c.Host+".")
	}
	var owned *tokens
	if shown.Token != "" && entrance.Mechanism != "" {
		owned = c.console.tokensOf(entrance, shown.Token, refresh, issuer)
	}
	s, err := c.console.open(c.Context(), entrance, shown, owned)
	if err != nil {
		return nil, err
	}
	c.console.sessions.end(c.Request)
	c.console.sessions.begin(c.out, c.Request, c.console.IsEncrypted, s)
	return described{User: s.User, Schemas: s.schemas != nil, Version: c.console.Version}, nil
}

// isOwnName says whether the browser has the node's page by a name that can't have been made up by another site to reach the node (DNS rebinding).
func isOwnName(asked, address string) bool {
	host, _, err := net.SplitHostPort(asked)
	if err != nil {
		host = asked
	}
	if _, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return true
	}
	advertised, _, _ := net.SplitHostPort(address)
	machine, _ := os.Hostname()
	for _, own := range []string{"localhost", advertised, machine} {
		if own != "" && strings.EqualFold(strings.TrimSuffix(host, "."), own) {
			return true
		}
	}
	return false
}

func logOut(c *call) (any, error) {
	c.console.sessions.end(c.Request)
	return struct{}{}, nil
}

// metadataAge lets a client see soon what has changed.
const metadataAge = 100 * time.Millisecond

// open makes the client of a user, and has the cluster answer it once.
func (c *Console) open(ctx context.Context, e broker.Entrance, shown broker.Credentials, owned *tokens) (*session, error) {
	options := append(web.Reach(e.Address, e.Net),
		kgo.ClientID("odradek-console"), kgo.MetadataMinAge(metadataAge), kgo.RequestTimeoutOverhead(answerMax), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	authorize := func(*http.Request) error { return nil }
	switch {
	case e.Mechanism == "":
	case owned != nil:
		options = append(options, kgo.SASL(owned.mechanism()))
		authorize = owned.authorize
	default:
		options = append(options, kgo.SASL(secure.Mechanism(config.Login{Mechanism: e.Mechanism, User: shown.User, Password: shown.Password})))
		authorize = func(r *http.Request) error {
			r.SetBasicAuth(shown.User, shown.Password)
			return nil
		}
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	if err := client.Ping(ctx); err != nil {
		client.Close()
		c.Logger.Warn("console: a user can't reach the cluster", "address", e.Address, "error", err)
		return nil, err
	}
	reader, err := readonly.Clone(client)
	if err != nil {
		client.Close()
		return nil, err
	}
	s := &session{User: e.User, writer: client, reader: reader, isEncrypted: e.IsEncrypted, tokens: owned}
	if c.Schemas != nil {
		s.schemas = &schemas{registry: c.Schemas, authorize: authorize, from: net.JoinHostPort(shown.Host.String(), "0")}
	}
	return s, nil
}
