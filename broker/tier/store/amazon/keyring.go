package amazon

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/sync/singleflight"
)

const (
	// rereadInterval is how often credentials without an expiry time are retrieved again, so that
	// the keys in a profile can be rotated.
	rereadInterval = time.Minute
	// renewBackoff is the pause after a failed renewal while the old credentials are valid.
	renewBackoff = 10 * time.Second
	renewTimeout = 20 * time.Second
)

// Keyring caches credentials, and renews them in the background when half of their lifetime has
// passed. The client's own cache renews under a lock and without a deadline, so a hanging token
// service would block all requests regardless of their contexts.
type Keyring struct {
	source  source
	client  *http.Client
	signer  *credentials.Credentials // the client's view of current
	current atomic.Pointer[lease]
	renewal singleflight.Group
}

// lease is a set of credentials, and the time at which to replace them.
type lease struct {
	credentials.Value
	renewAt time.Time
}

func (l *lease) isValid() bool {
	return l.AccessKeyID != "" && (l.Expiration.IsZero() || time.Now().Before(l.Expiration))
}

func newKeyring(source source, transport http.RoundTripper) *Keyring {
	// Following a redirect would send the identity token to another address.
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	k := &Keyring{source: source, client: &http.Client{Transport: transport, CheckRedirect: stay}}
	k.current.Store(&lease{})
	k.signer = credentials.New(k)
	return k
}

// Ensure returns when there are valid credentials. It must precede every request, which would
// otherwise be anonymous. It waits up to patience for the renewal of credentials that are still valid.
func (k *Keyring) Ensure(ctx context.Context, patience time.Duration) error {
	current := k.current.Load()
	if current.isValid() && time.Now().Before(current.renewAt) {
		return ctx.Err()
	}
	renewed := k.renewal.DoChan("", func() (any, error) { return nil, k.renew() })
	var impatient <-chan time.Time
	if current.isValid() {
		impatient = time.After(patience)
	}
	select {
	case result := <-renewed:
		if !current.isValid() {
			return result.Err
		}
	case <-impatient:
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (k *Keyring) renew() error {
	value, err := k.retrieve()
	if err == nil && (value.AccessKeyID == "" || value.SecretAccessKey == "") {
		err = errors.New("the access key or the secret key is empty")
	}
	if err != nil {
		k.current.Store(&lease{k.current.Load().Value, time.Now().Add(renewBackoff)})
		return fmt.Errorf("get credentials from %s: %w", k.source.name, err)
	}
	value.SignerType = credentials.SignatureV4
	interval := rereadInterval
	if !value.Expiration.IsZero() {
		interval = time.Until(value.Expiration) / 2
	}
	k.current.Store(&lease{value, time.Now().Add(interval)})
	return nil
}

// retrieve gets credentials from the source. It abandons a source that outlasts the deadline, as a
// credential_process does if its children keep running, so that the next renewal can try again.
func (k *Keyring) retrieve() (credentials.Value, error) {
	ctx, cancel := context.WithTimeout(context.Background(), renewTimeout)
	defer cancel()
	var value credentials.Value
	done := make(chan error, 1)
	go func() {
		var err error
		value, err = k.source.retrieve(&credentials.CredContext{Client: k.client, Context: ctx})
		done <- err
	}()
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		return credentials.Value{}, ctx.Err()
	}
}

// Retrieve implements credentials.Provider.
func (k *Keyring) Retrieve() (credentials.Value, error) { return k.current.Load().Value, nil }

// RetrieveWithCredContext implements credentials.Provider.
func (k *Keyring) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return k.Retrieve()
}

// IsExpired implements credentials.Provider. It makes the client call Retrieve for every request.
func (k *Keyring) IsExpired() bool { return true }

// Signer returns the credentials for a client of minio-go.
func (k *Keyring) Signer() *credentials.Credentials { return k.signer }

// Origin names where the credentials come from.
func (k *Keyring) Origin() string { return k.source.name }

// Redact removes the current credentials from a text that a server has sent.
func (k *Keyring) Redact(text string) string {
	keys := k.current.Load()
	return redact(text, keys.SecretAccessKey, keys.SessionToken)
}

// redact removes secrets from a text that a server has sent.
func redact(text string, secrets ...string) string {
	for _, secret := range secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	return text
}
