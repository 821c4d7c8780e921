package backup

import (
	"context"
	"crypto/sha256"
	"slices"
	"sync/atomic"
	"time"

	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// save makes a backup, in the order that the package comment explains. It keeps the number of
// partitions that are being uploaded in pending, which is nil for a periodic backup.
func (s *Service) save(ctx context.Context, o Options, pending *atomic.Int64) (*Report, error) {
	select {
	case s.saving <- struct{}{}:
		defer func() { <-s.saving }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	img, err := s.currentImage(ctx)
	if err != nil {
		return nil, err
	}
	series := seriesOf(img)
	if err := s.findProbe(ctx, series.ClusterID, o.Probe); err != nil {
		return nil, err
	}
	names, err := series.List(ctx, s.cfg.Store)
	if err != nil {
		return nil, err
	}
	previous, err := s.previous(ctx, series, names)
	if err != nil {
		return nil, err
	}

	offsets := s.collectOffsets(ctx, img)
	s.tierAllTopics(ctx)
	// This image has every topic to which a group had written when its offsets were read.
	before, err := s.currentImage(ctx)
	if err != nil {
		return nil, err
	}
	written := s.collectWritten(ctx, before)
	var uploads map[partitionKey]uploadResult
	if !o.SkipUploads {
		uploads = s.flushAll(ctx, before, o, pending)
	}
	if img, err = s.currentImage(ctx); err != nil {
		return nil, err
	}
	b := fromImage(img, s.cfg.Layers(img), s.cfg.Tiering)
	offsets.addTo(b, previous)
	b.addWritten(written, uploads)
	s.addSchemas(ctx, b, previous)
	content, err := b.encodeWithin(format.DocumentBytesMax, offsets.shards)
	if err != nil {
		return nil, err
	}

	upToDate := o.SkipUploads && len(names) > 0 && previous != nil && names[0] == previous.Name && sameContent(b, previous)
	if requested := pending != nil; upToDate && (requested || time.Since(s.readBackAt) >= s.cfg.Tiering.SweepInterval) {
		if upToDate, err = s.readBack(ctx, series, previous.Name); err != nil {
			return nil, err
		}
	}
	if upToDate {
		b = previous
	} else if err := s.put(ctx, series, b, names, content, img.Version, !o.SkipUploads); err != nil {
		return nil, err
	} else {
		names = slices.Insert(names, 0, b.Name)
	}
	s.schedulePruning(series, names, b)
	report := newReport(series, b, before, uploads)
	report.ReadBack, report.Unshared = o.ReadBack, s.findUnshared(ctx, img, findRequest{series, b.Name})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shortcomings = report.Shortcomings()
	return report, nil
}

// previous returns the newest backup of the series, or nil. names may be stale.
func (s *Service) previous(ctx context.Context, series Series, names []Name) (*Backup, error) {
	if s.last != nil {
		names = slices.DeleteFunc(slices.Clone(names), func(n Name) bool { return n <= s.last.Name })
	}
	b, corrupt, err := series.FirstIntact(ctx, s.cfg.Store, names)
	for _, err := range corrupt {
		s.cfg.Logger.Warn("ignoring a corrupt backup", "error", err)
	}
	if b != nil {
		s.last = b
	}
	return s.last, err
}

// readBack reports whether a backup is intact in the store. An idle cluster would otherwise rely on a
// corrupt one indefinitely.
func (s *Service) readBack(ctx context.Context, series Series, name Name) (intact bool, err error) {
	b, corrupt, err := series.FirstIntact(ctx, s.cfg.Store, []Name{name})
	for _, err := range corrupt {
		s.cfg.Logger.Warn("replacing a corrupt backup", "error", err)
	}
	if b != nil {
		s.readBackAt = time.Now()
	}
	return b != nil, err
}

// sameContent compares two backups, except for the reasons why parts could not be read.
func sameContent(a, b *Backup) bool {
	digest := func(b Backup) ([sha256.Size]byte, error) {
		b.Gaps = slices.Clone(b.Gaps)
		for i := range b.Gaps {
			if !b.Gaps[i].LeftOut {
				b.Gaps[i].Reason = ""
			}
		}
		content, err := b.Encode()
		return sha256.Sum256(content), err
	}
	x, errX := digest(*a)
	y, errY := digest(*b)
	return errX == nil && errY == nil && x == y
}

// put stores b under a name that is greater than the listed ones, even if those are corrupt, another
// broker's clock is ahead, or the metadata was rolled back.
func (s *Service) put(ctx context.Context, series Series, b *Backup, listed []Name, content []byte, version uint64, manual bool) error {
	var greatest Name
	if len(listed) > 0 {
		greatest = listed[0]
	}
	if s.last != nil {
		greatest = max(greatest, s.last.Name) // the listing may be stale
	}
	b.Name = newName(max(version, greatest.version()), max(time.Now().UnixMilli(), greatest.TimeMs()+1), manual, len(b.Gaps) > 0)
	if err := store.PutBytes(ctx, s.cfg.Store, series.Prefix()+string(b.Name), content); err != nil {
		return err
	}
	s.last = b
	return nil
}

// addGap records that a partition of an internal topic could not be read, and that b has the
// content of the previous backup instead.
func (b *Backup) addGap(topic string, partition int32, reason string, previous *Backup) {
	gap := Gap{Topic: topic, Partition: partition, Reason: reason}
	if previous != nil {
		gap.AsOfMs = previous.Name.TimeMs()
		for _, old := range previous.Gaps {
			switch {
			case old.Topic != topic || old.Partition != partition:
			case old.LeftOut:
				b.Gaps = append(b.Gaps, old) // the copy lacks the item too
			default:
				gap.AsOfMs = old.AsOfMs
			}
		}
	}
	b.Gaps = append(b.Gaps, gap)
}
