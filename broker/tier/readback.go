package tier

import (
	"context"
	"errors"
	"fmt"

	"odradek/broker/tier/format"
)

// VerifyAndFlush is like Flush, but first downloads all tiered records. It therefore also repairs
// or reports the damage that a listing does not show.
func (l *Leader) VerifyAndFlush(ctx context.Context) (end int64, err error) {
	readErr := l.readBack(ctx)
	if readErr != nil {
		readErr = fmt.Errorf("read the records back: %w", readErr)
	}
	end, err = l.Flush(ctx)
	return end, errors.Join(err, readErr)
}

// readBack verifies the objects of the committed manifest, and notes those that are damaged.
func (l *Leader) readBack(ctx context.Context) error {
	m, err := l.currentManifest(ctx)
	if err != nil {
		return err
	}
	for _, s := range m.Segments {
		if st, err := l.currentStatus(); err != nil {
			return err
		} else if s.Next <= st.Tier.Start {
			continue
		}
		d := l.node.inspectSegment(ctx, l.partition, s, s.Base)
		if d.err != nil && !format.IsDamage(d.err) {
			return d.err
		}
		l.markDamage(ctx, d)
	}
	// Uploads may have replaced the manifest meanwhile.
	if m, err = l.currentManifest(ctx); err != nil || m.Name == "" {
		return err
	}
	if err = m.VerifyDocuments(ctx, l.node.store, l.partition, 0, m.End); !format.IsDamage(err) {
		return err
	}
	l.noteManifestDamage(m, err)
	return nil
}

func (l *Leader) currentManifest(ctx context.Context) (*format.Manifest, error) {
	st, err := l.currentStatus()
	if err != nil {
		return nil, err
	}
	return l.awaitManifest(ctx, st.Tier)
}
