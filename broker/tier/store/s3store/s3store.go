// Package s3store implements an object store on Amazon S3 and compatible services, for s3:// URLs.
// It must not be linked into simulations.
//
// Each call is one HTTP request, or one per page of a listing, and is not retried. Only the first
// upload may be preceded by others, which find out how the service can verify it. Bodies are
// streamed and not signed, because SHA-256 would cost more CPU time than the rest of an upload.
package s3store

import (
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"odradek/broker/tier/store"
	"odradek/broker/tier/store/amazon"
)

// keyring holds a store's credentials.
type keyring struct{ *amazon.Keyring }

// ensure returns when there are valid credentials. A request never waits for an early renewal.
func (k keyring) ensure(ctx context.Context) error { return k.Ensure(ctx, 0) }

// Store is a store.Store below a prefix of a bucket.
type Store struct {
	client         *minio.Core
	keys           keyring
	bucket, prefix string
	endpoint       amazon.Setting
	encryption     encrypt.ServerSide // nil for the bucket's default
	storageClass   string             // empty for the bucket's default
	logger         *slog.Logger

	check   atomic.Value  // of type check
	probing chan struct{} // held while the check is determined
}

// Put implements store.Store.
func (s *Store) Put(ctx context.Context, key string, source io.Reader, size int64) error {
	if err := s.keys.ensure(ctx); err != nil {
		return err
	}
	check, err := s.currentCheck(ctx)
	if err != nil {
		return err
	}
	options, digest := s.putOptions(), md5.New()
	if check == checkETag {
		source = io.TeeReader(source, digest)
	} else if check == checkCRC32C && size > 0 {
		options.Checksum = minio.ChecksumCRC32C
	}
	body := store.NewBody(source, size)
	result, err := s.client.PutObject(ctx, s.bucket, s.prefix+key, body, size, "", "", options)
	switch err := cmp.Or(body.Release(), s.explain(ctx, err)); {
	case errors.Is(err, errNotEncrypted):
		return s.discard(ctx, key, err)
	case err != nil:
		return err
	case result.ETag == "":
		return s.notS3("the response to an upload has no ETag")
	case check == checkETag:
		return s.verifyETag(ctx, key, result.ETag, digest.Sum(nil))
	case options.Checksum.IsSet() && result.ChecksumCRC32C == "":
		return s.verifySize(ctx, key, size)
	}
	return nil
}

func (s *Store) putOptions() minio.PutObjectOptions {
	return minio.PutObjectOptions{DisableContentSha256: true, ServerSideEncryption: s.encryption, StorageClass: s.storageClass}
}

// discard deletes an object that was not stored as requested, and returns the reason.
func (s *Store) discard(ctx context.Context, key string, reason error) error {
	return errors.Join(reason, s.Delete(ctx, key))
}

// Get implements store.Store.
func (s *Store) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	body, err := s.get(ctx, key, offset, length)
	if err != nil {
		return nil, err
	}
	return &download{body, ctx, s, key, offset}, nil
}

func (s *Store) get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if err := s.keys.ensure(ctx); err != nil {
		return nil, err
	}
	var options minio.GetObjectOptions
	if length >= 0 {
		// HTTP has no empty ranges.
		options.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, offset+max(length, 1)-1))
	} else if offset > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	body, _, header, err := s.client.GetObject(ctx, s.bucket, s.prefix+key, options)
	if response, ok := serviceError(err); ok && response.Code == minio.InvalidRange {
		return http.NoBody, nil
	} else if s.isUnreadable(ctx, key, err) {
		return nil, unreadable(err)
	} else if err != nil {
		return nil, s.explain(ctx, err)
	}
	if offset > 0 && !strings.HasPrefix(header.Get("Content-Range"), fmt.Sprintf("bytes %d-", offset)) {
		body.Close()
		return nil, s.notS3("the response does not have the requested range")
	}
	if length < 0 {
		return body, nil
	}
	return struct {
		io.Reader
		io.Closer
	}{io.LimitReader(body, length), body}, nil
}

// Copy implements store.Store. Amazon S3 copies up to 5 GiB in one request.
func (s *Store) Copy(ctx context.Context, from, to string) error {
	if err := s.keys.ensure(ctx); err != nil {
		return err
	}
	// A copy inherits neither the encryption nor the storage class of its source.
	target := minio.CopyDestOptions{Bucket: s.bucket, Object: s.prefix + to, Encryption: s.encryption}
	if s.storageClass != "" {
		target.ReplaceMetadata, target.UserMetadata = true, map[string]string{"X-Amz-Storage-Class": s.storageClass}
	}
	// Unlike the method of Core, this one notices an error in a response with status 200.
	result, err := s.client.Client.CopyObject(ctx, target, minio.CopySrcOptions{Bucket: s.bucket, Object: s.prefix + from})
	if err == nil && result.ETag == "" {
		return s.notS3("the response to a copy has no ETag")
	}
	return s.explain(ctx, err)
}

// Delete implements store.Store.
func (s *Store) Delete(ctx context.Context, key string) error {
	if err := s.keys.ensure(ctx); err != nil {
		return err
	}
	err := s.explain(ctx, s.client.RemoveObject(ctx, s.bucket, s.prefix+key, minio.RemoveObjectOptions{}))
	if errors.Is(err, store.ErrNotFound) { // from Google Cloud Storage, for example
		return nil
	}
	return err
}

// Versioned implements store.Bucket. Suspending versioning does not remove the existing versions.
func (s *Store) Versioned(ctx context.Context) (bool, error) {
	if err := s.keys.ensure(ctx); err != nil {
		return false, err
	}
	versioning, err := s.client.GetBucketVersioning(ctx, s.bucket)
	return versioning.Enabled() || versioning.Suspended(), s.explain(ctx, err)
}

// List implements store.Store.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		for object, err := range s.list(ctx, prefix, true) {
			// Consoles and some services represent a directory as an object whose key ends with "/".
			isDir := err == nil && (object.Key == "" || strings.HasSuffix(object.Key, "/"))
			if !isDir && !yield(object, err) {
				return
			}
		}
	}
}

// Prefixes implements store.Store.
func (s *Store) Prefixes(ctx context.Context, prefix string) (names []string, err error) {
	for object, err := range s.list(ctx, prefix, false) {
		if err != nil {
			return nil, err
		}
		if name, _, ok := strings.Cut(strings.TrimPrefix(object.Key, prefix), "/"); ok && name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// list yields the entries below prefix. Unless recursive is set, each common prefix is one entry.
func (s *Store) list(ctx context.Context, prefix string, recursive bool) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		err := s.keys.ensure(ctx)
		if err != nil {
			yield(store.Object{}, err)
			return
		}
		options := minio.ListObjectsOptions{Prefix: s.prefix + prefix, Recursive: recursive, FetchOwner: new(false)}
		for entry := range s.client.ListObjectsIter(ctx, s.bucket, options) {
			// Callers delete what is listed, so a key outside the prefix must never reach them.
			if err = s.explain(ctx, entry.Err); err == nil && !strings.HasPrefix(entry.Key, options.Prefix) {
				err = s.notS3("a listing has a key outside the requested prefix")
			} else if errors.Is(err, store.ErrNotFound) {
				err = s.notS3("a listing was taken for the name of an object, as happens if the address includes the bucket")
			}
			if err != nil {
				break
			}
			if !yield(store.Object{Key: entry.Key[len(s.prefix):], Size: entry.Size}, nil) {
				return
			}
		}
		// The client ends a listing without an error if ctx is done between two pages.
		if err := cmp.Or(err, ctx.Err()); err != nil {
			yield(store.Object{}, err)
		}
	}
}
