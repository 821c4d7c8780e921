package backup

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// errProbeMissing means that a broker has not found the object that a command has just written.
var errProbeMissing = errors.New("the cluster does not find what this command writes to the store")

func probeKey(clusterID string, probe uint64) string {
	return fmt.Sprintf("%s%016x.probe", format.ClusterPrefix(clusterID), probe)
}

// WithProbe stores a small object, and calls check with the value for Options.Probe. A copy of a
// cluster's store has its backups too, so only this shows that the cluster reads from s.
func WithProbe(ctx context.Context, s store.Store, clusterID string, check func(probe uint64) error) error {
	probe := rand.Uint64() | 1
	key := probeKey(clusterID, probe)
	if err := store.PutBytes(ctx, s, key, []byte("odradek probe 1\n")); err != nil {
		return err
	}
	err := check(probe)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawTimeout)
	defer cancel()
	_ = s.Delete(ctx, key) // nothing reads a probe that is left
	return err
}

// findProbe returns an error unless the object of Options.Probe is in the broker's store.
func (s *Service) findProbe(ctx context.Context, clusterID string, probe uint64) error {
	if probe == 0 {
		return nil
	}
	_, err := store.GetBytes(ctx, s.cfg.Store, probeKey(clusterID, probe), format.DocumentBytesMax)
	if errors.Is(err, store.ErrNotFound) {
		return errProbeMissing
	}
	return err
}
