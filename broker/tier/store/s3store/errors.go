package s3store

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"

	"odradek/broker/config"
	"odradek/broker/tier/store"
)

// serviceError returns the S3 error document that err stands for. The client also makes up codes
// from the status alone, such as NoSuchKey for any proxy's 404 page. Those have no XMLName.
func serviceError(err error) (response minio.ErrorResponse, ok bool) {
	response, ok = errors.AsType[minio.ErrorResponse](err)
	return response, ok && response.XMLName.Local == "Error"
}

// explain translates an error of the client into one that names the setting to check.
func (s *Store) explain(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	var untrusted *tls.CertificateVerificationError
	var unreachable *url.Error
	switch response, ok := serviceError(err); {
	case ok && response.Code == minio.NoSuchKey:
		return store.ErrNotFound
	case ok:
		message := s.keys.Redact(strings.TrimSuffix(response.Message, "."))
		return markThrottled(response, fmt.Errorf("bucket %s at %s: %s (%s)%s", s.bucket, s.endpoint.Value, response.Code, message, s.advice(response)))
	case errors.Is(err, errNotEncrypted):
		return fmt.Errorf("%s: %w", s.endpoint.Value, errNotEncrypted)
	case ctx.Err() != nil:
		return ctx.Err()
	case response.StatusCode >= http.StatusInternalServerError, response.StatusCode == http.StatusTooManyRequests:
		return markThrottled(response, fmt.Errorf("%s is unavailable: HTTP status %d", s.endpoint.Value, response.StatusCode))
	case response.StatusCode != 0:
		// The body is not quoted, because an error page may repeat the request's headers.
		return s.notS3(fmt.Sprintf("HTTP status %d without an S3 error", response.StatusCode))
	case errors.As(err, &untrusted):
		return fmt.Errorf("%s: %w: check %s and %s", s.endpoint.Value, untrusted, config.S3CAFileKey, s.endpoint.Name)
	case errors.As(err, &unreachable):
		return fmt.Errorf("request to %s failed: %w: check that the service is running, and %s", s.endpoint.Value, unreachable.Err, s.endpoint.Name)
	}
	return s.notS3(err.Error())
}

// advice returns the next step after an error of the service, or "" if the error is temporary or
// unknown.
func (s *Store) advice(response minio.ErrorResponse) string {
	switch response.Code {
	case minio.NoSuchBucket, minio.InvalidBucketName:
		return ": create the bucket, or check its name in " + config.StoreURLKey
	case minio.InvalidAccessKeyID, minio.SignatureDoesNotMatch, "InvalidToken", "ExpiredToken":
		return ": check " + s.keys.Origin()
	case minio.AccessDenied:
		return ": check " + s.keys.Origin() + ", and the permissions to list the bucket and to get, put and delete its objects" +
			"; if its policy requires encryption, check " + config.S3EncryptionKey
	case "InvalidStorageClass":
		return ": check " + config.S3StorageClassKey
	case minio.AuthorizationHeaderMalformed, minio.InvalidRegion, "PermanentRedirect", "IllegalLocationConstraintException":
		if response.Region != "" {
			return ": set " + config.S3RegionKey + "=" + response.Region
		}
		return ": check " + config.S3RegionKey
	case "RequestTimeTooSkewed":
		return ": check this machine's clock"
	case minio.NotImplemented, "InvalidArgument", "XAmzContentSHA256Mismatch":
		if s.encryption != nil {
			return ": check that the service supports the values of " + config.S3EncryptionKey + " and " + config.S3ChecksumKey
		}
		if s.check.Load() == checkCRC32C {
			return ": if the service does not support checksums, check " + config.S3ChecksumKey
		}
	}
	if strings.HasPrefix(strings.ToLower(response.Code), "kms") {
		return ": check " + config.S3KMSKeyIDKey + ", and the permissions to use that key"
	}
	return ""
}

// notS3 returns the error for a response that no S3 service would send.
func (s *Store) notS3(what string) error {
	return fmt.Errorf("unexpected response from %s: %s: check that %s is the address of an S3 API, and %s",
		s.endpoint.Value, what, s.endpoint.Name, config.S3AddressingKey)
}
