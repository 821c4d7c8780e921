package tier

import (
	"context"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/tier/format"
)

// manifests is a leader's copy of its partition's manifest. It is downloaded once per epoch; later
// versions are the leader's own.
type manifests struct {
	// committed is the latest version that the metadata is known to have named, or nil.
	committed *format.Manifest
	// proposed is the last one that this leader has sent to the controller, or nil.
	proposed *format.Manifest

	loading *Pending
	err     error // of the last download
	retryAt time.Time
}

// manifest returns the manifest that t names, or a later committed one. It returns an empty
// manifest if t names none, and a *Pending while it is being downloaded.
func (l *Leader) manifest(t metadata.Tier) (*format.Manifest, error) {
	if t.Manifest == "" {
		return &format.Manifest{}, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	known := &l.manifests
	if known.proposed != nil && known.proposed.Name == t.Manifest {
		known.committed, known.proposed = known.proposed, nil
	}
	switch {
	case known.committed != nil && known.committed.Version >= t.Version:
		return known.committed, nil
	case known.loading != nil:
		return nil, known.loading
	case time.Now().Before(known.retryAt):
		return nil, known.err
	}
	pending := newPending()
	if l.ctx.Err() != nil || !l.node.spawn(func() { l.loadManifest(t, pending) }) {
		return nil, ErrStopped
	}
	known.loading = pending
	return nil, pending
}

func (l *Leader) loadManifest(t metadata.Tier, pending *Pending) {
	m, err := l.node.loadManifest(l.ctx, l.partition, t)
	defer pending.finish()
	l.mu.Lock()
	defer l.mu.Unlock()
	known := &l.manifests
	known.loading = nil
	switch {
	case err != nil:
		known.err, known.retryAt = err, time.Now().Add(failureTime)
	case known.committed == nil || known.committed.Version < m.Version:
		known.committed = m
	}
}

func (l *Leader) awaitManifest(ctx context.Context, t metadata.Tier) (*format.Manifest, error) {
	return await(ctx, func() (*format.Manifest, error) { return l.manifest(t) })
}

// Epochs returns the leader epochs of the tiered records. The error is a *Pending while the
// manifest is being downloaded.
func (l *Leader) Epochs(t metadata.Tier) (format.Epochs, error) {
	m, err := l.manifest(t)
	if err != nil {
		return nil, err
	}
	return m.Epochs, nil
}
