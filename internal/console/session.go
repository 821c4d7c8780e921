package console

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker"
	"odradek/broker/acl"
	"odradek/broker/base/pause"
	"odradek/broker/base/strset"
	"odradek/broker/config"
	"odradek/broker/env"
	changelog "odradek/broker/protocol/changes"
	"odradek/broker/secure"
	"odradek/internal/admin/readonly"
	"odradek/internal/node/web"
)

// session is a logged-in user with dedicated Kafka clients.
//
// Brokers authenticate a connection only once, so the clients would keep working after the user is
// deleted. A session therefore checks the user's credentials again before each request and every
// [watchInterval], and ends as soon as they are rejected.
type session struct {
	User string // as in ACLs
	// writer is the Kafka client that applies confirmed changes. reader is a read-only client that
	// serves all other calls.
	writer, reader *kgo.Client
	isEncrypted    bool // whether the clients use TLS
	// schemas accesses the registry as the user. It is nil if there is no registry.
	schemas *schemas
	tokens  *tokens // nil unless the user logged in with a token
	idToken string  // empty unless the user logged in at the identity provider
	pending changes

	owner    *Console
	entrance broker.Entrance
	// ctx is canceled when the session ends, which closes its clients and cancels its requests.
	ctx          context.Context
	cancel       context.CancelFunc
	visitor      atomic.Pointer[web.Visitor] // of the latest request
	longRequests atomic.Int32                // in progress

	mu sync.Mutex
	// credentials holds the user name and password from the login, and the client address and
	// certificate from the latest request.
	credentials broker.Credentials
	groups      strset.Set   // of the latest token
	sources     []netip.Addr // the local addresses of the clients' connections

	// These fields are set by sessions.add. The field used is guarded by sessions.mu.
	key        sessionKey
	expiry     *time.Timer
	ends, used time.Time
}

const (
	// metadataAge is the minimum age at which the session's clients refresh cached metadata. It is
	// short so that the page shows changes quickly.
	metadataAge = 100 * time.Millisecond
	// watchInterval is how often a session's login is checked between requests.
	watchInterval = time.Second
)

var errNoSession = httpError(http.StatusUnauthorized, "You are not logged in, or your session has ended.")

// open creates a session and checks that its clients can reach the cluster.
func (c *Console) open(ctx context.Context, e broker.Entrance, credentials broker.Credentials, granted grant) (*session, error) {
	s := &session{User: e.User, isEncrypted: e.IsEncrypted, idToken: granted.idToken, owner: c, entrance: e, credentials: credentials, groups: e.Groups}
	options := append(web.Reach(e.Address, sessionNet{e.Net, s}),
		kgo.ClientID("odradek-console"), kgo.MetadataMinAge(metadataAge), kgo.RequestTimeoutOverhead(requestTimeout), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if credentials.Host.IsValid() {
		options = append(options, kgo.SoftwareNameAndVersion(changelog.ConsoleSoftware, hex.EncodeToString(credentials.Host.AsSlice())))
	}
	switch {
	case e.Mechanism == "":
	case credentials.Token != "":
		s.tokens = c.tokensOf(e, credentials.Token, granted.refreshToken, granted.issuer)
		options = append(options, kgo.SASL(s.tokens.mechanism()))
	default:
		options = append(options, kgo.SASL(secure.Mechanism(config.Login{Mechanism: e.Mechanism, User: credentials.User, Password: credentials.Password})))
	}
	var err error
	if s.writer, err = kgo.NewClient(options...); err != nil {
		return nil, err
	}
	if err = s.writer.Ping(ctx); err == nil {
		s.reader, err = readonly.Clone(s.writer)
	}
	if err != nil {
		s.writer.Close()
		c.Logger.Warn("console: a user can't reach the cluster", "address", e.Address, "error", err)
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	context.AfterFunc(s.ctx, s.writer.Close)
	context.AfterFunc(s.ctx, s.reader.Close)
	if c.Schemas != nil {
		s.schemas = &schemas{registry: c.Schemas, visitor: s.visitor.Load}
	}
	return s, nil
}

func (s *session) identity() broker.Identity {
	s.mu.Lock()
	defer s.mu.Unlock()
	return broker.Identity{Principal: acl.Principal{Type: "User", Name: s.User}, Groups: s.groups}
}

type sessionContextKey struct{}

// sessionOf returns the session of a request that [Console.resume] has accepted.
func sessionOf(ctx context.Context) *session { return ctx.Value(sessionContextKey{}).(*session) }

// resume implements web.Route.Resume. It finds the session that the request's cookie names, checks
// that its login is still valid, and returns the request with the session in its context.
func (c *Console) resume(r *http.Request) (*http.Request, broker.Identity, error) {
	s, err := c.sessions.of(r), errNoSession
	if s != nil {
		credentials := web.PeerOf(r.Context()).Credentials
		s.mu.Lock()
		credentials.User, credentials.Password = s.credentials.User, s.credentials.Password
		s.credentials = credentials
		s.mu.Unlock()
		err = s.verify(credentials)
	}
	if err != nil {
		p := explain(err)
		return nil, broker.Identity{}, &web.Error{Status: p.status, Reason: p.Text}
	}
	return r.WithContext(context.WithValue(r.Context(), sessionContextKey{}, s)), s.identity(), nil
}

// startRequest returns a context that is also canceled when the session ends, and a function to call
// when the request has finished.
func (s *session) startRequest(ctx context.Context, isLong bool) (_ context.Context, finish func()) {
	s.visitor.Store(web.VisitorOf(ctx))
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.ctx, cancel)
	if isLong {
		s.longRequests.Add(1)
	}
	return ctx, func() {
		stop()
		cancel()
		if isLong {
			s.longRequests.Add(-1)
		}
	}
}

// watch periodically checks the session's login until the session ends. For a token login it does
// so only while a long request is in progress, because the checks would otherwise keep renewing an
// idle user's token.
func (s *session) watch() {
	for pause.For(s.ctx, watchInterval) {
		if s.tokens != nil && s.longRequests.Load() == 0 {
			continue
		}
		s.mu.Lock()
		credentials := s.credentials
		s.mu.Unlock()
		_ = s.verify(credentials) // it ends the session if the error is permanent
	}
}

// verify checks that the user could log in again now, and ends the session if not. The session
// survives if the identity provider is only unreachable.
func (s *session) verify(credentials broker.Credentials) error {
	err := s.checkLogin(credentials)
	if err != nil && explain(err).status < http.StatusInternalServerError {
		s.owner.Logger.Info("console: session ended", "user", s.User, "error", err)
		s.owner.sessions.remove(s.key)
	}
	return err
}

func (s *session) checkLogin(credentials broker.Credentials) error {
	if s.tokens != nil {
		token, err := s.tokens.current()
		if err != nil {
			return err
		}
		credentials.Token = token.AccessToken
	}
	now, err := s.owner.Cluster.Entrance(credentials)
	if err != nil && s.tokens != nil && !errors.Is(err, broker.ErrUnauthenticated) {
		return httpError(http.StatusServiceUnavailable, "The node can't check the login now: "+err.Error())
	}
	// Treat every other error as a rejection, even broker.ErrTooManyLogins. The broker caches verified
	// passwords, which bypass its login queue, so that error means that the user's credential has
	// changed.
	if err != nil || now.User != s.User || now.Mechanism != s.entrance.Mechanism || now.Address != s.entrance.Address {
		return httpError(http.StatusUnauthorized, "Your session has ended, because the cluster no longer accepts its login.")
	}
	s.mu.Lock()
	s.groups = now.Groups
	s.mu.Unlock()
	return s.checkHostRules(credentials.Host)
}

// checkHostRules fails if the console would let the user bypass a host-specific ACL. Brokers see
// the console's connections as coming from the node's address, for which the ACLs may allow more
// than for the user's own address, client.
func (s *session) checkHostRules(client netip.Addr) error {
	s.mu.Lock()
	sources := s.sources // only appended to
	s.mu.Unlock()
	for _, source := range sources {
		if rule := s.owner.Cluster.HostRuleBypassedBy(s.identity().Action(client), source); rule != nil {
			return httpError(http.StatusForbidden, fmt.Sprintf("An ACL for %s depends on the client's address (%s). The console connects from %s and would bypass it. "+
				"Use the command line.", rule.Principal, rule.Host, source))
		}
	}
	return nil
}

// sessionNet is the env.Net of a session's Kafka clients. It records the local address of each
// connection, for checkHostRules.
type sessionNet struct {
	env.Net
	session *session
}

// Dial implements env.Net.
func (n sessionNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.Net.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	s, source := n.session, web.ParseAddress(conn.LocalAddr().String())
	s.mu.Lock()
	if !slices.Contains(s.sources, source) {
		s.sources = append(s.sources, source)
	}
	client := s.credentials.Host
	s.mu.Unlock()
	if err := s.checkHostRules(client); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}
