package format

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"odradek/broker/tier/store"
)

const (
	// deleters is the number of concurrent deletions.
	deleters = 8
	// deleteTimeoutsMax is the number of timeouts after which no further deletion is tried. A store
	// that does not respond would otherwise take one timeout for each object.
	deleteTimeoutsMax = 2 * deleters
)

// DeleteObjects tries to delete every key, even if others fail, and returns how many remain.
// Manifests go first, so that an interruption leaves none that refers to missing segments.
func DeleteObjects(ctx context.Context, s store.Store, keys []string) (remaining int, err error) {
	var deleted, timeouts atomic.Int64
	for _, manifests := range []bool{true, false} {
		var group errgroup.Group
		group.SetLimit(deleters)
		for _, key := range keys {
			if strings.HasSuffix(key, ManifestSuffix) != manifests || ctx.Err() != nil || timeouts.Load() >= deleteTimeoutsMax {
				continue
			}
			group.Go(func() error {
				err := s.Delete(ctx, key)
				if err == nil {
					deleted.Add(1)
					return nil
				}
				if errors.Is(err, store.ErrTimeout) {
					timeouts.Add(1)
				}
				return fmt.Errorf("%s: %w", key, err)
			})
		}
		err = cmp.Or(err, group.Wait())
	}
	if remaining = len(keys) - int(deleted.Load()); err != nil {
		return remaining, fmt.Errorf("%d of %d objects could not be deleted, such as %w", remaining, len(keys), err)
	}
	return remaining, ctx.Err()
}
