package s3store

import (
	"net/http"
	"testing"

	"github.com/minio/minio-go/v7/pkg/encrypt"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/s3store/s3test"
)

func TestEveryWriteRequestsEncryptionAndStorageClass(t *testing.T) {
	for _, c := range []struct{ encryption, keyID, class, header string }{
		{"default", "", "", ""},
		{"sse-s3", "", "STANDARD_IA", "AES256"},
		{"sse-kms", "alias/tier", "", "aws:kms"},
	} {
		working := verifying(s3test.Handler(t))
		service := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set(encrypt.SseGenericHeader, r.Header.Get(encrypt.SseGenericHeader))
			working.ServeHTTP(w, r)
		}))
		settings := withKeys(service.URL)
		settings.Checksum, settings.Encryption, settings.KMSKeyID, settings.StorageClass = "auto", c.encryption, c.keyID, c.class
		s := newStore(t, "", settings)
		testutil.Must(t, store.PutBytes(t.Context(), s, "key", []byte("content")))
		testutil.Must(t, s.Copy(t.Context(), "key", "copy"))
		testutil.Must(t, store.GetRange(t.Context(), s, "copy", 0, make([]byte, 7)))
		for _, r := range service.take() {
			var want [3]string // Amazon S3 rejects reads that have these headers
			if r.Method == "PUT" {
				want = [3]string{c.header, c.keyID, c.class}
			}
			if got := [3]string{r.Header.Get(encrypt.SseGenericHeader), r.Header.Get(encrypt.SseKmsKeyID), r.Header.Get("X-Amz-Storage-Class")}; got != want {
				t.Errorf("%s: %s %s has the encryption, key and class %q, want %q", c.encryption, r.Method, r.URL, got, want)
			}
		}
	}
}

func TestIgnoredEncryptionFailsTheUpload(t *testing.T) {
	for _, checksum := range []string{"auto", "none"} {
		settings := withKeys(serve(t, s3test.Handler(t)).URL)
		settings.Checksum, settings.Encryption = checksum, "sse-s3"
		s := newStore(t, "", settings)
		expectError(t, "Put", store.PutBytes(t.Context(), s, "key", []byte("content")), config.S3EncryptionKey)
		expectKeys(t, s)
	}
}
