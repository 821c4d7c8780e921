package console

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"net"
	"net/http"
	"sync"
	"time"

	"odradek/internal/node/web"
)

// A session holds Kafka clients with their connections, so the number and age of sessions are bounded.
const (
	sessionsMax = 256
	sessionIdle = 2 * time.Hour
	sessionAge  = 12 * time.Hour
)

// sessionKey is the hash of a session's cookie.
type sessionKey [sha256.Size]byte

// sessions holds a node's sessions, in memory.
type sessions struct {
	mu  sync.Mutex
	all map[sessionKey]*session
}

// cookie returns the name of the session cookie. The name includes the port, because browsers share
// cookies between the ports of a host, and several nodes may run on one host.
func cookie(r *http.Request) string {
	_, port, _ := net.SplitHostPort(r.Host)
	return "odradek-console" + port
}

// newCookie returns a cookie for the response to an API request. It sets no Path, so the browser
// scopes the cookie to the API's directory in the URL that it used. That URL includes any prefix of
// a reverse proxy.
func newCookie(r *http.Request, name, value string, maxAge int) *http.Cookie {
	return &http.Cookie{
		Name: name, Value: value, MaxAge: maxAge,
		HttpOnly: true, Secure: web.PeerOf(r.Context()).IsEncrypted, SameSite: http.SameSiteStrictMode,
	}
}

func keyOf(r *http.Request) (key sessionKey) {
	if c, err := r.Cookie(cookie(r)); err == nil {
		key = sha256.Sum256([]byte(c.Value))
	}
	return key
}

// of returns the session that a request's cookie names, or nil.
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

// add stores a session and returns the value of its cookie.
func (all *sessions) add(s *session) (token string) {
	token = rand.Text()
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.all == nil {
		all.all = map[sessionKey]*session{}
	}
	if len(all.all) >= sessionsMax {
		all.drop(all.victim(s.User).key)
	}
	s.key, s.used, s.ends = sha256.Sum256([]byte(token)), time.Now(), time.Now().Add(sessionAge)
	s.expiry = time.AfterFunc(sessionIdle, func() { all.remove(s.key) })
	all.all[s.key] = s
	return token
}

// victim returns the session to evict when user logs in and sessionsMax is reached. It picks the
// user with the most sessions, counting the new one, and returns that user's least recently used
// session. Repeated logins therefore evict the user's own sessions. all.mu must be held.
func (all *sessions) victim(user string) (victim *session) {
	counts := map[string]int{user: 1}
	for _, s := range all.all {
		counts[s.User]++
	}
	for _, s := range all.all {
		if victim == nil || cmp.Or(counts[victim.User]-counts[s.User], s.used.Compare(victim.used)) < 0 {
			victim = s
		}
	}
	return victim
}

// drop ends a session. all.mu must be held.
func (all *sessions) drop(key sessionKey) {
	if s := all.all[key]; s != nil {
		delete(all.all, key)
		s.expiry.Stop()
		s.cancel()
	}
}

// remove ends a session, if it exists.
func (all *sessions) remove(key sessionKey) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.drop(key)
}

// end ends the session that a request's cookie names, if there is one.
func (all *sessions) end(r *http.Request) { all.remove(keyOf(r)) }

func (all *sessions) close() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for key := range all.all {
		all.drop(key)
	}
}
