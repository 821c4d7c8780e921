package s3store

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/s3store/s3test"
	"odradek/broker/tier/store/storetest"
)

const (
	secretKey    = "the-secret-key"
	sessionToken = "the-session-token"
)

// TestMain removes the developer's AWS settings, so that tests use only the servers that they start.
func TestMain(m *testing.M) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			os.Unsetenv(name)
		}
	}
	os.Setenv("AWS_CONFIG_FILE", os.DevNull)
	os.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	m.Run()
}

// server records the requests that it receives.
type server struct {
	*httptest.Server
	mu       sync.Mutex
	requests []*http.Request
}

func serve(t *testing.T, handler http.Handler) *server {
	s := new(server)
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		s.requests = append(s.requests, r.Clone(context.Background()))
		s.mu.Unlock()
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s
}

// take returns the requests since the last call.
func (s *server) take() []*http.Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	requests := s.requests
	s.requests = nil
	return requests
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

// withKeys returns settings with which no probe precedes the first upload.
func withKeys(endpoint string) config.S3 {
	return config.S3{Endpoint: endpoint, Region: "eu-test-1", Checksum: "none", AccessKey: "the-access-key", SecretKey: secretKey, SessionToken: sessionToken}
}

func newStore(t *testing.T, prefix string, settings config.S3) *Store {
	t.Helper()
	s, err := New(config.StoreURL{Bucket: s3test.Bucket, Prefix: prefix}, settings, slog.New(slog.DiscardHandler))
	testutil.Must(t, err)
	if host := s.client.EndpointURL().Hostname(); host != "127.0.0.1" && host != "::1" {
		t.Fatalf("the endpoint is %s, want a loopback address", host)
	}
	return s
}

// callAll calls every method concurrently, and returns the errors by method.
func callAll(ctx context.Context, s store.Store) map[string]error {
	second := func(_ any, err error) error { return err }
	var mu sync.Mutex
	var calls sync.WaitGroup
	results := map[string]error{}
	for name, call := range map[string]func() error{
		"Put":      func() error { return store.PutBytes(ctx, s, "key", []byte("x")) },
		"Get":      func() error { return second(store.GetBytes(ctx, s, "key", 100)) },
		"Copy":     func() error { return s.Copy(ctx, "key", "copy") },
		"Delete":   func() error { return s.Delete(ctx, "key") },
		"List":     func() error { return second(store.Sizes(ctx, s, "")) },
		"Prefixes": func() error { return second(s.Prefixes(ctx, "")) },
	} {
		calls.Go(func() {
			err := call()
			mu.Lock()
			defer mu.Unlock()
			results[name] = err
		})
	}
	calls.Wait()
	return results
}

func expectError(t *testing.T, what string, err error, want string) {
	t.Helper()
	if text := fmt.Sprint(err); !strings.Contains(text, want) || errors.Is(err, store.ErrNotFound) {
		t.Errorf("%s returned error %q, want one with %q", what, text, want)
	} else if strings.Contains(text, secretKey) || strings.Contains(text, sessionToken) {
		t.Errorf("%s returned error %q, which reveals a secret", what, text)
	}
}

func TestConforms(t *testing.T) {
	for _, prefix := range []string{"", "some/prefix/"} {
		t.Run("prefix="+prefix, func(t *testing.T) {
			storetest.Run(t, func(t *testing.T) store.Store {
				settings := withKeys(serve(t, s3test.Handler(t)).URL)
				if settings.Checksum = "auto"; prefix != "" {
					testutil.Must(t, store.PutBytes(t.Context(), newStore(t, "", settings), "some/prefixed/neighbour", nil))
				}
				return newStore(t, prefix, settings)
			})
		})
	}
}

func TestEachTransferIsOneRequest(t *testing.T) {
	service := serve(t, s3test.Handler(t))
	s := newStore(t, "p/", withKeys(service.URL))
	testutil.Must(t, store.PutBytes(t.Context(), s, "key", make([]byte, 17<<20))) // above the client's part size
	testutil.Must(t, store.GetRange(t.Context(), s, "key", 5, make([]byte, 10)))
	var got []string
	for _, r := range service.take() {
		got = append(got, fmt.Sprint(r.Method, " ", r.URL, " ", r.ContentLength, " ", r.Header["Range"]))
		if hash := r.Header.Get("X-Amz-Content-Sha256"); r.Method == "PUT" && hash != "UNSIGNED-PAYLOAD" {
			t.Errorf("the upload has the payload hash %s, want UNSIGNED-PAYLOAD", hash)
		}
	}
	if want := []string{"PUT /bucket/p/key 17825792 []", "GET /bucket/p/key 0 [bytes=5-14]"}; !slices.Equal(got, want) {
		t.Errorf("the requests are %q, want %q", got, want)
	}
}

func TestListReadsAllPages(t *testing.T) {
	service := s3test.Handler(t)
	s := newStore(t, "", withKeys(serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("list-type") {
			r.URL.RawQuery += "&max-keys=2"
		}
		service.ServeHTTP(w, r)
	})).URL))
	for i := range 5 {
		testutil.Must(t, store.PutBytes(t.Context(), s, fmt.Sprint("a/", i), nil))
	}
	if sizes, err := store.Sizes(t.Context(), s, "a/"); len(sizes) != 5 {
		t.Errorf("listed %v (error %v), want 5 objects", sizes, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var last error
	for _, last = range s.List(ctx, "a/") {
		cancel()
	}
	if !errors.Is(last, context.Canceled) {
		t.Errorf("a listing that was cancelled between pages ended with error %v, want context.Canceled", last)
	}
}

func TestErrorsNameTheSettingToCheck(t *testing.T) {
	document := func(code, more string) string { return "<Error><Code>" + code + "</Code>" + more + "</Error>" }
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{404, document("NoSuchBucket", ""), "check its name in " + config.StoreURLKey},
		{403, document("InvalidAccessKeyId", ""), config.S3AccessKey},
		{403, document("SignatureDoesNotMatch", ""), config.S3SecretKey},
		{403, document("AccessDenied", ""), "permissions"},
		{400, document("InvalidToken", "<Message>bad token "+sessionToken+"</Message>"), "bad token [hidden]"},
		{400, document("AuthorizationHeaderMalformed", "<Region>eu-west-9</Region>"), config.S3RegionKey + "=eu-west-9"},
		{503, document("SlowDown", ""), "SlowDown"},
		{429, "too many requests", "HTTP status 429"},
		{502, "bad gateway", "HTTP status 502"},
		{404, "<html>no such page</html>", config.S3EndpointKey},
		{404, "", config.S3EndpointKey},
		{400, "bad header " + sessionToken, config.S3EndpointKey},
	} {
		t.Run(fmt.Sprint(c.status), func(t *testing.T) {
			t.Parallel()
			service := serve(t, respond(c.status, c.body))
			results := callAll(t.Context(), newStore(t, "", withKeys(service.URL)))
			for call, err := range results {
				expectError(t, call, err, c.want)
				if want := c.status == 503 || c.status == 429; errors.Is(err, store.ErrThrottled) != want {
					t.Errorf("%s returned %v, want ErrThrottled: %t", call, err, want)
				}
			}
			if got := len(service.take()); got != len(results) {
				t.Errorf("%d calls sent %d requests, want no retries", len(results), got)
			}
		})
	}
}

func TestEndpointThatHangsUpIsNamed(t *testing.T) {
	service := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	t.Setenv("AWS_ENDPOINT_URL", service.URL)
	for call, err := range callAll(t.Context(), newStore(t, "", withKeys(""))) {
		expectError(t, call, err, "check that the service is running, and $AWS_ENDPOINT_URL")
	}
}

func TestWebServerIsNotMistakenForAStore(t *testing.T) {
	s := newStore(t, "", withKeys(serve(t, respond(200, "<html><body>welcome</body></html>")).URL))
	results := callAll(t.Context(), s)
	for _, call := range []string{"Put", "Get", "Copy"} {
		expectError(t, call, results[call], config.S3EndpointKey)
	}
}

func TestCopyNoticesAnErrorWithStatus200(t *testing.T) {
	s := newStore(t, "", withKeys(serve(t, respond(200, "<Error><Code>InternalError</Code></Error>")).URL))
	expectError(t, "Copy", s.Copy(t.Context(), "a", "b"), "InternalError")
}

func TestIgnoredRangeAndPrefixAreErrors(t *testing.T) {
	service := s3test.Handler(t)
	settings := withKeys(serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Range")
		r.URL.RawQuery = "list-type=2"
		service.ServeHTTP(w, r)
	})).URL)
	s := newStore(t, "", settings)
	testutil.Must(t, store.PutBytes(t.Context(), s, "a/key", []byte("content")))
	expectError(t, "Get", store.GetRange(t.Context(), s, "a/key", 2, make([]byte, 2)), "requested range")
	_, err := store.Sizes(t.Context(), s, "b/")
	expectError(t, "List", err, "outside the requested prefix")
}

func TestCallsReturnWhileTheServiceHangs(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var arrived sync.WaitGroup
	arrived.Add(6)
	go func() { arrived.Wait(); cancel() }()
	service := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { arrived.Done(); <-t.Context().Done() }))
	for call, err := range callAll(ctx, newStore(t, "", withKeys(service.URL))) {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s returned error %v, want context.Canceled", call, err)
		}
	}
}

func TestUploadEndsWithItsChecksum(t *testing.T) {
	content := bytes.Repeat([]byte("0123456789"), 20_000)
	sum := base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.Checksum(content, crc32.MakeTable(crc32.Castagnoli))))
	service := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); !bytes.Contains(body, []byte("x-amz-checksum-crc32c:"+sum)) {
			t.Errorf("the %s request ends with %q, want one upload with the checksum %s", r.Method, body[max(0, len(body)-50):], sum)
		}
		w.Header().Set("ETag", `"tag"`)
		w.Header().Set("X-Amz-Checksum-Crc32c", sum)
	}))
	settings := withKeys(service.URL)
	settings.Checksum = "crc32c"
	testutil.Must(t, store.PutBytes(t.Context(), newStore(t, "", settings), "key", content))
}

func TestServiceThatStoresTheChecksumFramingIsDetected(t *testing.T) {
	settings := withKeys(serve(t, storingFraming(s3test.Handler(t))).URL)
	settings.Checksum = "crc32c"
	s := newStore(t, "", settings)
	expectError(t, "Put", store.PutBytes(t.Context(), s, "key", []byte("content")), config.S3ChecksumKey+"=auto")
	if _, err := s.Get(t.Context(), "key", 0, -1); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("Get of the garbled object returned error %v, want ErrNotFound", err)
	}
}

func TestVersionedReportsTheBucketsConfiguration(t *testing.T) {
	for status, want := range map[string]bool{"": false, "<Status>Enabled</Status>": true, "<Status>Suspended</Status>": true} {
		s := newStore(t, "", withKeys(serve(t, respond(200, "<VersioningConfiguration>"+status+"</VersioningConfiguration>")).URL))
		if got, err := s.Versioned(t.Context()); got != want || err != nil {
			t.Errorf("with %q, Versioned = %t, %v; want %t", status, got, err, want)
		}
	}
}

func TestCAFileMakesAnEndpointTrusted(t *testing.T) {
	service := httptest.NewUnstartedServer(s3test.Handler(t))
	service.Config.ErrorLog = log.New(io.Discard, "", 0)
	service.StartTLS()
	defer service.Close()
	settings := withKeys(service.URL)
	expectError(t, "Put", store.PutBytes(t.Context(), newStore(t, "", settings), "key", []byte("x")), config.S3CAFileKey)

	settings.CAFile = filepath.Join(t.TempDir(), "ca.pem")
	_, err := New(config.StoreURL{Bucket: s3test.Bucket}, settings, nil)
	expectError(t, "New with a missing file", err, config.S3CAFileKey)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: service.Certificate().Raw})
	testutil.Must(t, os.WriteFile(settings.CAFile, append([]byte("\ufeff"), certificate...), 0o600))
	testutil.Must(t, store.PutBytes(t.Context(), newStore(t, "", settings), "key", []byte("x")))
}

func TestAddressingStyleSelectsHostOrPath(t *testing.T) {
	for style, want := range map[string]string{"auto": "localhost:1/bucket/key", "path": "localhost:1/bucket/key", "virtual": "bucket.localhost:1/key"} {
		settings := withKeys("http://localhost:1")
		settings.Addressing = style
		s, err := New(config.StoreURL{Bucket: s3test.Bucket}, settings, nil)
		testutil.Must(t, err)
		testutil.Must(t, s.keys.ensure(t.Context()))
		// With a region set, presigning builds the request's URL without sending anything.
		address, err := s.client.PresignedGetObject(t.Context(), s3test.Bucket, "key", time.Minute, nil)
		testutil.Must(t, err)
		if got := address.Host + address.Path; got != want {
			t.Errorf("style %s addresses %s, want %s", style, got, want)
		}
	}
}
