package open

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/broker/tier/store"
)

const (
	// absentKey is not the key of any object, all of which are below a cluster's ID.
	absentKey = "odradek-probe"

	probeBackoffMin = time.Second
	probeBackoffMax = time.Minute
)

// Probe checks that a store can be listed, and that it reports a missing object as such. It writes
// nothing.
func Probe(ctx context.Context, s store.Store) error {
	if _, err := s.Prefixes(ctx, ""); err != nil {
		return err
	}
	body, err := s.Get(ctx, absentKey, 0, 1)
	if errors.Is(err, store.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	body.Close()
	return fmt.Errorf("the store returned the object %s, which should not exist: check %s and %s", absentKey, config.StoreURLKey, config.S3EndpointKey)
}

// Await probes a store until it works or ctx is done, and logs each result. It reveals wrong
// settings when a node starts, instead of at its first upload.
func Await(ctx context.Context, s store.Store, logger *slog.Logger) {
	for backoff := probeBackoffMin; ; backoff = min(2*backoff, probeBackoffMax) {
		err := Probe(ctx, s)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			logger.Info("the object store is reachable")
			return
		}
		logger.Error("the object store is unavailable; uploads, backups and reads of tiered records fail meanwhile", "error", err, "retry_in", backoff)
		if !pause.For(ctx, backoff) {
			return
		}
	}
}
