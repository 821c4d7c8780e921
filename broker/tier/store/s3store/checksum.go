package s3store

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"odradek/broker/config"
)

// check is a way to detect that an upload was corrupted in transit.
//
// Content-MD5 is not among them. It precedes the body, so a segment would have to be buffered or
// read twice.
type check string

const (
	// checkUnknown means that the service has to be probed.
	checkUnknown check = ""
	// checkCRC32C ends an upload with a checksum. The service stores nothing unless it matches.
	checkCRC32C check = "crc32c"
	// checkETag compares the ETag of the stored object with the MD5 of the bytes that were sent.
	checkETag check = "etag"
	checkNone check = "none"
)

// configuredCheck returns the check for a value of remote.log.storage.s3.checksum.
func configuredCheck(value string, amazon bool) check {
	switch {
	case value == "none":
		return checkNone
	case value == "crc32c" || amazon:
		return checkCRC32C
	}
	return checkUnknown
}

// currentCheck returns the check for an upload, and probes the service if that is not known yet.
func (s *Store) currentCheck(ctx context.Context) (check, error) {
	if known := s.check.Load().(check); known != checkUnknown {
		return known, nil
	}
	select {
	case s.probing <- struct{}{}:
		defer func() { <-s.probing }()
	case <-ctx.Done():
		return checkUnknown, ctx.Err()
	}
	if known := s.check.Load().(check); known != checkUnknown {
		return known, nil
	}
	found, definite, err := s.probeChecks(ctx)
	if err != nil || !definite {
		return found, err
	}
	s.check.Store(found)
	if found == checkNone {
		s.logger.Warn("uploads to the object store are not verified, because it supports neither CRC-32C checksums nor MD5 ETags; use https")
	} else {
		s.logger.Info("uploads to the object store are verified", "check", found)
	}
	return found, nil
}

// probeChecks returns the strongest check that works. definite is false if a stronger one failed
// for a reason that may be temporary.
//
// It uploads objects of its own, because a real upload can't be repeated, and a service without
// checksums may store their framing as part of the object.
func (s *Store) probeChecks(ctx context.Context) (found check, definite bool, err error) {
	const content = "odradek tests how this store verifies uploads, and then deletes this object.\n"
	options := s.putOptions()
	options.Checksum = minio.ChecksumCRC32C
	result, crcErr := s.putProbe(ctx, content, "", options)
	if crcErr == nil && result.ChecksumCRC32C == minio.ChecksumCRC32C.EncodeToString([]byte(content)) {
		return checkCRC32C, true, nil
	}
	definite = crcErr == nil || rejectsChecksums(crcErr)

	// Content-MD5 keeps a corrupted probe from being mistaken for an ETag that is not an MD5.
	sum := md5.Sum([]byte(content))
	result, err = s.putProbe(ctx, content, base64.StdEncoding.EncodeToString(sum[:]), s.putOptions())
	switch {
	case err != nil:
		return checkUnknown, false, s.explain(ctx, err)
	case result.ETag == "":
		return checkUnknown, false, s.notS3("the response to an upload has no ETag")
	case isETagOf(result.ETag, sum[:]):
		return checkETag, definite, nil
	case !definite:
		return checkUnknown, false, fmt.Errorf("upload with a checksum, which %s=none would omit: %w", config.S3ChecksumKey, s.explain(ctx, crcErr))
	}
	return checkNone, true, nil
}

// putProbe uploads and deletes an object. Its name is random, because some buckets forbid
// overwriting.
func (s *Store) putProbe(ctx context.Context, content, md5Base64 string, options minio.PutObjectOptions) (minio.UploadInfo, error) {
	key := fmt.Sprintf("odradek-probe-%016x", rand.Uint64())
	result, err := s.client.PutObject(ctx, s.bucket, s.prefix+key, strings.NewReader(content), int64(len(content)), md5Base64, "", options)
	if wasStored(err) {
		// A bucket with a minimum object age rejects this, which must not prevent uploads.
		if err := s.Delete(ctx, key); err != nil {
			s.logger.Warn("deleting a probe object failed; it can be deleted at any time", "key", key, "error", err)
		}
	}
	return result, err
}

// rejectsChecksums reports whether the failure of an upload with a checksum would recur, given that
// an upload without one succeeds.
func rejectsChecksums(err error) bool {
	response := minio.ToErrorResponse(err)
	switch response.Code {
	case "BadDigest", "XAmzContentChecksumMismatch", "RequestTimeout":
		return false
	}
	status := response.StatusCode
	return status == http.StatusNotImplemented || status/100 == 4 && status != http.StatusRequestTimeout && status != http.StatusTooManyRequests
}

func isETagOf(etag string, md5Sum []byte) bool {
	return strings.EqualFold(etag, hex.EncodeToString(md5Sum))
}

// verifyETag checks an upload whose content has the given MD5.
func (s *Store) verifyETag(ctx context.Context, key, etag string, md5Sum []byte) error {
	if isETagOf(etag, md5Sum) {
		return nil
	}
	// ETags also stop being MD5s when a bucket's default encryption changes to SSE-KMS.
	s.check.Store(checkUnknown)
	return s.discard(ctx, key, fmt.Errorf("the upload to %s may have been corrupted in transit: its MD5 is %x, but its ETag is %.64q; "+
		"if this recurs with every large object, the service's ETags can't be used: set %s=none", s.endpoint.Value, md5Sum, etag, config.S3ChecksumKey))
}

// verifySize checks an upload whose checksum the service has not confirmed. A service that does not
// support checksums may store their framing as part of the object.
func (s *Store) verifySize(ctx context.Context, key string, size int64) error {
	stored, err := s.client.StatObject(ctx, s.bucket, s.prefix+key, minio.StatObjectOptions{})
	if err != nil {
		return fmt.Errorf("verify the upload: %w", err)
	}
	if stored.Size == size {
		return nil
	}
	return s.discard(ctx, key, fmt.Errorf("the service stored %d bytes instead of %d, so it does not support checksums: set %s=auto", stored.Size, size, config.S3ChecksumKey))
}
