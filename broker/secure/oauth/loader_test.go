package oauth

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/sasl"
)

// memoryProvider serves a key set without a network. It is down while keys is empty.
type memoryProvider struct {
	mu       sync.Mutex
	keys     string
	requests int
}

func (p *memoryProvider) RoundTrip(*http.Request) (*http.Response, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests++
	if p.keys == "" {
		return nil, errors.New("connection refused")
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(p.keys))}, nil
}

// serve serves keys for a while, and returns the number of requests in that time.
func (p *memoryProvider) serve(keys string, d time.Duration) (requests int) {
	p.mu.Lock()
	p.keys, p.requests = keys, 0
	p.mu.Unlock()
	time.Sleep(d)
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.requests
}

func startWithProvider(t *testing.T) (*checker, *memoryProvider) {
	c, provider := open(t, "http://localhost/keys", slog.New(slog.DiscardHandler)), &memoryProvider{}
	c.client.Transport = provider
	c.Start(nil)
	synctest.Wait()
	return c, provider
}

func TestWithdrawnKeyIsDroppedWithoutALogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		withdrawn, kept := newSigner(t, "1"), newSigner(t, "2")
		c, provider := startWithProvider(t)
		provider.serve(set(withdrawn, kept), retryMax)
		if requests := provider.serve(set(kept), c.settings.KeysRefresh); requests != 1 {
			t.Errorf("got %d requests in one interval, want 1", requests)
		}
		if _, err := c.Check(withdrawn.token(nil)); err == nil || errors.Is(err, sasl.ErrUnverifiable) {
			t.Errorf("a token of the withdrawn key got error %v, want a rejection", err)
		}
		c.Stop()
		if requests := provider.serve(set(kept), 3*c.settings.KeysRefresh); requests != 0 {
			t.Errorf("got %d requests after Stop, want none", requests)
		}
	})
}

func TestTokensAreNotCalledInvalidWhileTheProviderIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known, rotated := newSigner(t, "1"), newSigner(t, "2")
		c, provider := startWithProvider(t)
		provider.serve("", time.Hour)
		if _, err := c.Check(known.token(nil)); !errors.Is(err, sasl.ErrUnverifiable) || c.MissingKeys() == nil {
			t.Errorf("without keys: got error %v and missing keys %v, want both to report the outage", err, c.MissingKeys())
		}
		provider.serve(set(known), retryMax)
		if err := c.MissingKeys(); err != nil {
			t.Errorf("the keys are still missing after the provider has returned: %v", err)
		}
		provider.serve("", 2*time.Hour)
		if _, err := c.Check(known.token(nil)); err != nil || c.MissingKeys() != nil {
			t.Errorf("with earlier keys: got error %v and missing keys %v, want neither", err, c.MissingKeys())
		}
		if _, err := c.Check(rotated.token(nil)); !errors.Is(err, sasl.ErrUnverifiable) {
			t.Errorf("a token of an unknown key got error %v, want ErrUnverifiable", err)
		}
	})
}

// startLogins starts 20 logins with tokens of each signer. Those of the first must succeed, and the others
// must be rejected finally.
func startLogins(t *testing.T, c *checker, published, stranger signer) *sync.WaitGroup {
	logins := new(sync.WaitGroup)
	for range 20 {
		valid, invalid := published.token(nil), stranger.token(nil)
		logins.Go(func() {
			if _, err := c.Check(valid); err != nil {
				t.Errorf("a token of a newly published key got error %v", err)
			}
		})
		logins.Go(func() {
			if _, err := c.Check(invalid); err == nil || errors.Is(err, sasl.ErrUnverifiable) {
				t.Errorf("a token of an unpublished key got error %v, want a rejection", err)
			}
		})
	}
	return logins
}

func TestUnknownKeysWaitForTheNextPermittedReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known, published, unknown := newSigner(t, "1"), newSigner(t, "2"), newSigner(t, "3")
		c, provider := startWithProvider(t)
		provider.serve(set(known), retryMin)
		provider.serve(set(known, published), 0)
		logins := startLogins(t, c, published, unknown)
		logins.Wait()
		if provider.requests != 1 {
			t.Errorf("the provider got %d requests, want 1", provider.requests)
		}
	})
}

func TestKeyReplacedUnderTheSameIDIsReloaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, replacement, stranger, kept := newSigner(t, "1"), newSigner(t, "1"), newSigner(t, "1"), newSigner(t, "2")
		c, provider := startWithProvider(t)
		provider.serve(set(old, kept), retryMin)
		provider.serve(set(replacement, kept), 0)
		logins := startLogins(t, c, replacement, stranger)
		synctest.Wait()
		start := time.Now()
		if _, err := c.Check(kept.token(nil)); err != nil || time.Since(start) > 0 {
			t.Errorf("a token of a known key got error %v after %v, want it accepted at once", err, time.Since(start))
		}
		logins.Wait()
		if provider.requests != 1 {
			t.Errorf("the provider got %d requests, want 1", provider.requests)
		}
	})
}
