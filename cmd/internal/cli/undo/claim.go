package undo

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/passing"
	"odradek/broker/protocol/changes"
)

// planClaim fails if another append runs, and makes this one continue where an earlier one has stopped.
func (a *appender) planClaim(ctx context.Context) error {
	if last := a.source.Claim; last != nil && last.TargetID == a.claim.TargetID {
		a.claim.Offsets = last.Offsets
		addf(&a.Notes, "An earlier append of %s has stopped, and this one continues there.", a.source.currentName())
	}
	err := a.sendClaim(ctx, a.claim, true)
	if isUnknownCall(err) {
		addf(&a.Notes, "A node runs release 0.7.0, so nothing prevents a second append at the same time, and repeating an interrupted one starts from the beginning.")
		return nil
	}
	return err
}

// renewClaim records the progress, and excludes other appends for longer than a chunk may take.
func (a *appender) renewClaim(ctx context.Context) error {
	claim := a.claim
	claim.Offsets = slices.Clone(a.copier.acknowledged)
	if err := a.sendClaim(ctx, claim, false); err != nil && !isUnknownCall(err) {
		return err
	}
	a.claim = claim
	return nil
}

// releaseClaim records the progress, and lets the next append start at once.
func (a *appender) releaseClaim(ctx context.Context) {
	ctx = context.WithoutCancel(ctx)
	_ = a.renewClaim(ctx) // otherwise the next append repeats the last chunk
	claim := a.claim
	claim.Released = true
	_ = a.sendClaim(ctx, claim, false) // otherwise it expires
}

func (a *appender) sendClaim(ctx context.Context, claim changes.Claim, validateOnly bool) error {
	_, err := changes.CallAny[any](ctx, a.client, changes.OpClaim, changes.Target{TopicID: a.source.ID, Claim: &claim, ValidateOnly: validateOnly})
	return err
}

// isUnknownCall reports whether a broker or a controller of release 0.7.0 has rejected a call about an append.
func isUnknownCall(err error) bool {
	return passing.IsRejection(err) && !errors.Is(err, kerr.TopicAuthorizationFailed) && !errors.Is(err, kerr.ProducerFenced)
}
