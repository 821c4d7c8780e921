package oauth

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"odradek/broker/config"
)

const (
	// keysBytesMax limits the size of a provider's key set.
	keysBytesMax = 1 << 20
	// keysTimeout limits a request for the key set.
	keysTimeout = 10 * time.Second
	// unknownKeyPause is the minimum time between two requests for the key set when tokens signed
	// with unknown keys trigger them. Their logins wait for it, so it is well below clients' timeouts.
	unknownKeyPause = 2 * time.Second
	// After a failure, the pause before the next request doubles from retryMin to retryMax.
	retryMin, retryMax = 250 * time.Millisecond, 5 * time.Second
	// failureLogPause limits how often repeated failures are logged.
	failureLogPause = time.Minute
)

var errNotLoaded = errors.New("the first request for them has not completed")

// loader keeps an identity provider's key set up to date. It reloads on a timer and not at logins,
// because a withdrawn key would otherwise stay trusted for the first login after any pause.
type loader struct {
	settings config.OAuth
	client   *http.Client
	logger   *slog.Logger
	pause    time.Duration // unknownKeyPause, or 0 for a file

	refreshes singleflight.Group

	mu          sync.Mutex
	keys        keySet        // nil until the first keys are loaded or inherited
	failure     error         // of the last refresh
	refreshedAt time.Time     // when the last refresh completed
	completed   int           // the number of completed refreshes
	refreshing  bool          // a refresh is in progress
	timer       *time.Timer   // starts the next refresh; nil before start and after Stop
	backoff     time.Duration // 0 unless the last refresh failed
	warnedAt    time.Time     // when a failure was last logged; zero after a success
	skipped     string        // the keys that were last logged as skipped
}

// start starts the timer. The inherited keys, if any, are used until others have been loaded.
func (l *loader) start(inherited keySet) {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := l.interval()
	if l.keys == nil {
		l.keys, first = inherited, 0
	}
	l.timer = time.AfterFunc(first, func() { _, _ = l.refresh() }) // refresh logs a failure
}

func (l *loader) interval() time.Duration { return max(l.settings.KeysRefresh, retryMin) }

// Stop implements secure.KeyLoader.
func (l *loader) Stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
}

// MissingKeys implements secure.KeyLoader.
func (l *loader) MissingKeys() error {
	keys, failure := l.state()
	if keys != nil {
		return nil
	}
	return cmp.Or(failure, errNotLoaded)
}

// state returns the current keys and the error of the last refresh.
func (l *loader) state() (keys keySet, failure error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.keys, l.failure
}

// await returns once the keys satisfy suffice, or have been loaded by a request that began after the
// call. Only such a request shows that the provider lacks a key. Concurrent callers share it. await
// never waits for the retry of a failed request, and returns its error instead.
func (l *loader) await(suffice func(keySet) bool) error {
	for needed := 0; ; {
		l.mu.Lock()
		keys, failure, completed, refreshing := l.keys, l.failure, l.completed, l.refreshing
		pause := l.pause - time.Since(l.refreshedAt)
		l.mu.Unlock()
		if needed == 0 {
			if needed = completed + 1; refreshing {
				needed++
			}
		}
		switch {
		case suffice(keys):
			return nil
		case completed >= needed, failure != nil && (refreshing || pause > 0):
			return failure
		case pause > 0 && !refreshing:
			time.Sleep(pause)
		default:
			l.refreshUnlessNewer(completed)
		}
	}
}

// refreshUnlessNewer refreshes, unless more than the given number of refreshes have completed. Logins
// that wake up together would otherwise send one request after another.
func (l *loader) refreshUnlessNewer(completed int) {
	_, _, _ = l.refreshes.Do("login", func() (any, error) { // finishRefresh stores the result
		l.mu.Lock()
		keys, isNewer := l.keys, l.completed > completed
		l.mu.Unlock()
		if isNewer {
			return keys, nil
		}
		return l.refresh()
	})
}

// refresh reloads the keys. Concurrent callers share one request. After an error, the old keys
// remain.
func (l *loader) refresh() (keySet, error) {
	keys, err, _ := l.refreshes.Do("", func() (any, error) {
		l.mu.Lock()
		l.refreshing = true
		l.mu.Unlock()
		var keys keySet
		var skipped error
		content, err := l.fetch()
		if err == nil {
			keys, skipped, err = parseKeys(content)
		}
		if err != nil {
			err = fmt.Errorf("sasl.oauthbearer.jwks.endpoint.url %s: %w", config.RedactURL(l.settings.KeysURL), config.WithoutURL(err))
		}
		l.finishRefresh(keys, skipped, err)
		return keys, err
	})
	return keys.(keySet), err
}

// finishRefresh stores the result of a refresh, and schedules the next one.
func (l *loader) finishRefresh(keys keySet, skipped, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refreshing, l.refreshedAt, l.failure = false, time.Now(), err
	l.completed++
	next := l.interval()
	if err == nil {
		l.keys, l.backoff, l.warnedAt = keys, 0, time.Time{}
	} else {
		l.backoff = min(max(2*l.backoff, retryMin), retryMax)
		next = l.backoff
	}
	if skipped != nil && skipped.Error() != l.skipped {
		l.skipped = skipped.Error()
		l.logger.Info("skipped keys of the identity provider that cannot verify tokens", "reasons", l.skipped)
	}
	if l.timer == nil {
		return
	}
	l.timer.Reset(next)
	if err != nil && time.Since(l.warnedAt) > failureLogPause {
		l.warnedAt = time.Now()
		text := "loading the token signing keys failed: the node is not ready until it succeeds"
		if l.keys != nil {
			text = "loading the token signing keys failed: the earlier ones stay in use"
		}
		l.logger.Warn(text, "error", err)
	}
}

// fetch returns the content of the key set's file or URL.
func (l *loader) fetch() ([]byte, error) {
	source, err := url.Parse(l.settings.KeysURL)
	if err != nil {
		return nil, err
	}
	if source.Scheme == "file" {
		return os.ReadFile(source.Path)
	}
	resp, err := l.client.Get(l.settings.KeysURL)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, errors.New(resp.Status)
	}
	content, err := io.ReadAll(io.LimitReader(resp.Body, keysBytesMax+1))
	if len(content) > keysBytesMax {
		return nil, fmt.Errorf("the response is larger than %d bytes", keysBytesMax)
	}
	return content, err
}
