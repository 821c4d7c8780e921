// Package open returns the object store that a URL names. It links the S3 client, so simulations
// must not import it. Commands use it through package cmd/internal/cli/storeflags.
package open

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"

	"odradek/broker/config"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/dirstore"
	"odradek/broker/tier/store/s3store"
)

// Settings is what a store needs besides its URL.
type Settings struct {
	S3 config.S3
	// MayCreate reports whether a file:// store may be created because its directory is missing or
	// empty. If it is nil, the store must exist. Buckets are never created.
	MayCreate func(context.Context) bool
	// Logger may be nil.
	Logger *slog.Logger
}

// Store returns the store at url, without deadlines. It does not access the store, so it fails only
// if the URL or a setting is invalid.
func Store(url string, settings Settings) (store.Store, error) {
	location, err := config.ParseStoreURL(url)
	if err != nil {
		return nil, fmt.Errorf("invalid object store %q: %w", config.RedactURL(url), err)
	}
	if dir := location.Dir; dir != "" {
		if key := settings.S3.BucketOnlyKey(); key != "" {
			return nil, fmt.Errorf("%s is set, but it needs an s3:// store, and %s is a directory", key, url)
		}
		if filepath.VolumeName(dir[1:]) != "" { // file:///C:/directory, on Windows
			dir = dir[1:]
		}
		return dirstore.New(filepath.FromSlash(dir), settings.MayCreate), nil
	}
	bucket, err := s3store.New(location, settings.S3, cmp.Or(settings.Logger, slog.New(slog.DiscardHandler)))
	if err != nil {
		return nil, err
	}
	return bucket, nil
}
