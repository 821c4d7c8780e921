package s3store

import (
	"errors"
	"net/http"

	"github.com/minio/minio-go/v7/pkg/encrypt"

	"odradek/broker/config"
)

var errNotEncrypted = errors.New("the service did not confirm that it encrypted the upload: check that it supports " + config.S3EncryptionKey)

// serverSideEncryption returns the encryption that writes request, or nil.
func serverSideEncryption(settings config.S3) (encrypt.ServerSide, error) {
	switch settings.Encryption {
	case "sse-s3":
		return encrypt.NewSSE(), nil
	case "sse-kms":
		return encrypt.NewSSEKMS(settings.KMSKeyID, nil)
	}
	return nil, nil
}

// confirmingTransport fails an upload whose request for encryption the service has ignored. The
// client does not return the header that confirms it.
type confirmingTransport struct{ http.RoundTripper }

func (t confirmingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.RoundTripper.RoundTrip(req)
	requested := req.Header.Get(encrypt.SseGenericHeader)
	// MinIO encrypts copies without confirming it.
	if err != nil || resp.StatusCode != http.StatusOK || requested == "" || req.Header.Get("X-Amz-Copy-Source") != "" {
		return resp, err
	}
	if resp.Header.Get(encrypt.SseGenericHeader) != requested {
		resp.Body.Close()
		return nil, errNotEncrypted
	}
	return resp, nil
}

// wasStored reports whether an upload that returned err is known to have created an object.
func wasStored(err error) bool { return err == nil || errors.Is(err, errNotEncrypted) }
