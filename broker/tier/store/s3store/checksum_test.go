package s3store

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/s3store/s3test"
)

func respondError(status int, code string) http.HandlerFunc {
	return respond(status, "<Error><Code>"+code+"</Code></Error>")
}

// withTrailer passes the uploads that end with a checksum to trailer, and all other requests to next.
func withTrailer(trailer, next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Amz-Trailer") != "" {
			trailer.ServeHTTP(w, r)
		} else {
			next.ServeHTTP(w, r)
		}
	}
}

// verifying makes a service that verifies trailing checksums also confirm them, as Amazon S3 does.
func verifying(next http.Handler) http.Handler {
	return withTrailer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		framed, _ := io.ReadAll(r.Body)
		content, _ := io.ReadAll(httputil.NewChunkedReader(bytes.NewReader(framed)))
		w.Header().Set("X-Amz-Checksum-Crc32c", minio.ChecksumCRC32C.EncodeToString(content))
		r.Body = io.NopCloser(bytes.NewReader(framed))
		next.ServeHTTP(w, r)
	}), next)
}

// storingFraming makes a service treat the framing of a trailing checksum as content.
func storingFraming(next http.Handler) http.Handler {
	return withTrailer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("X-Amz-Content-Sha256")
		next.ServeHTTP(w, r)
	}), next)
}

// corrupting changes the word "fragile" in each request's body.
func corrupting(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(bytes.ReplaceAll(body, []byte("fragile"), []byte("fragilE"))))
		next.ServeHTTP(w, r)
	}
}

func automatic(t *testing.T, service *server) *Store {
	settings := withKeys(service.URL)
	settings.Checksum = "auto"
	return newStore(t, "p/", settings)
}

func expectKeys(t *testing.T, s store.Store, want ...string) {
	t.Helper()
	sizes, err := store.Sizes(t.Context(), s, "")
	if got := slices.Sorted(maps.Keys(sizes)); err != nil || !slices.Equal(got, want) {
		t.Errorf("the store has the objects %q (error %v), want %q", got, err, want)
	}
}

func TestDefaultDetectsCorruptionInTransit(t *testing.T) {
	for name, c := range map[string]struct {
		service http.Handler
		want    string
	}{
		"verifies checksums":    {verifying(s3test.Handler(t)), "BadDigest"},
		"stores their framing":  {storingFraming(s3test.Handler(t)), "corrupted in transit"},
		"does not confirm them": {s3test.Handler(t), "corrupted in transit"},
		"rejects them":          {withTrailer(respondError(501, "NotImplemented"), s3test.Handler(t)), "corrupted in transit"},
	} {
		t.Run(name, func(t *testing.T) {
			service := serve(t, corrupting(c.service))
			s := automatic(t, service)
			testutil.Must(t, store.PutBytes(t.Context(), s, "first", []byte("content")))
			service.take()
			testutil.Must(t, store.PutBytes(t.Context(), s, "second", []byte("content")))
			if got := len(service.take()); got != 1 {
				t.Errorf("the second upload sent %d requests, want 1", got)
			}
			expectError(t, "Put", store.PutBytes(t.Context(), s, "third", []byte("fragile content")), c.want)
			expectKeys(t, s, "first", "second")
			if got, err := store.GetBytes(t.Context(), s, "first", 100); string(got) != "content" {
				t.Errorf("the first object is %q (error %v), want its content", got, err)
			}
		})
	}
}

func TestTemporaryFailureDoesNotWeakenTheCheck(t *testing.T) {
	for _, failure := range []http.Handler{respondError(503, "SlowDown"), respondError(400, "BadDigest")} {
		var failed atomic.Bool
		working := verifying(s3test.Handler(t))
		s := automatic(t, serve(t, corrupting(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if failed.Swap(true) {
				working.ServeHTTP(w, r)
			} else {
				failure.ServeHTTP(w, r)
			}
		}))))
		testutil.Must(t, store.PutBytes(t.Context(), s, "first", []byte("content")))
		expectError(t, "Put", store.PutBytes(t.Context(), s, "second", []byte("fragile")), "BadDigest")
	}
}

func TestUploadsResumeWhenETagsStopBeingMD5s(t *testing.T) {
	var opaque atomic.Bool
	working := s3test.Handler(t)
	s := automatic(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if working.ServeHTTP(w, r); r.Method == "PUT" && opaque.Load() {
			w.Header().Set("ETag", `"0123456789abcdef0123456789abcdef"`)
		}
	})))
	testutil.Must(t, store.PutBytes(t.Context(), s, "first", []byte("content")))
	opaque.Store(true)
	expectError(t, "Put", store.PutBytes(t.Context(), s, "second", []byte("content")), "ETag")
	testutil.Must(t, store.PutBytes(t.Context(), s, "third", []byte("content")))
	expectKeys(t, s, "first", "third")
}

func TestProbeThatCannotBeDeletedDoesNotPreventUploads(t *testing.T) {
	working := s3test.Handler(t)
	s := automatic(t, serve(t, corrupting(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "DELETE" && strings.Contains(r.URL.Path, "probe") {
			respondError(403, "AccessDenied")(w, r)
		} else {
			working.ServeHTTP(w, r)
		}
	}))))
	testutil.Must(t, store.PutBytes(t.Context(), s, "first", []byte("content")))
	expectError(t, "Put", store.PutBytes(t.Context(), s, "second", []byte("fragile")), "corrupted in transit")
	if _, err := s.Get(t.Context(), "second", 0, -1); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("Get of the corrupted object returned error %v, want ErrNotFound", err)
	}
}
