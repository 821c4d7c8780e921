package s3store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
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

// keyring caches credentials, and renews them in the background when half of their lifetime has
// passed. The client's own cache renews under a lock and without a deadline, so a hanging token
// service would block all requests regardless of their contexts.
type keyring struct {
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

func newKeyring(source source, transport http.RoundTripper) *keyring {
	// Following a redirect would send the identity token to another address.
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	k := &keyring{source: source, client: &http.Client{Transport: transport, CheckRedirect: stay}}
	k.current.Store(&lease{})
	k.signer = credentials.New(k)
	return k
}

// ensure returns when there are valid credentials. It must precede every request, which would
// otherwise be anonymous.
func (k *keyring) ensure(ctx context.Context) error {
	current := k.current.Load()
	if current.isValid() && time.Now().Before(current.renewAt) {
		return ctx.Err()
	}
	renewed := k.renewal.DoChan("", func() (any, error) { return nil, k.renew() })
	if current.isValid() {
		return ctx.Err()
	}
	select {
	case result := <-renewed:
		return result.Err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (k *keyring) renew() error {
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
func (k *keyring) retrieve() (credentials.Value, error) {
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
func (k *keyring) Retrieve() (credentials.Value, error) { return k.current.Load().Value, nil }

// RetrieveWithCredContext implements credentials.Provider.
func (k *keyring) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return k.Retrieve()
}

// IsExpired implements credentials.Provider. It makes the client call Retrieve for every request.
func (k *keyring) IsExpired() bool { return true }
