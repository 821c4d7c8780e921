package undo

import (
	"context"
	"slices"

	"odradek/broker/protocol/changes"
)

// planClaim fails if another append runs, and makes this one continue where an earlier one has stopped.
func (a *appender) planClaim(ctx context.Context) error {
	if last := a.source.Claim; last != nil && last.TargetID == a.claim.TargetID {
		a.claim.Offsets, a.claim.Ends = last.Offsets, last.Ends
		addf(&a.Notes, "An earlier append of %s has stopped, and this one continues there.", a.source.currentName())
	}
	return a.sendClaim(ctx, a.claim, true)
}

// renewClaim records the progress, and excludes other appends for longer than a chunk may take.
func (a *appender) renewClaim(ctx context.Context) error {
	claim := a.claim
	claim.Offsets, claim.Ends = slices.Clone(a.copier.acknowledged), a.copier.ends
	if err := a.sendClaim(ctx, claim, false); err != nil {
		return err
	}
	a.claim = claim
	return nil
}

// releaseClaim lets the next append start at once.
func (a *appender) releaseClaim(ctx context.Context) {
	ctx = context.WithoutCancel(ctx)
	claim := a.claim
	claim.Released = true
	_ = a.sendClaim(ctx, claim, false) // otherwise it expires
}

func (a *appender) sendClaim(ctx context.Context, claim changes.Claim, validateOnly bool) error {
	_, err := changes.CallAny[any](ctx, a.client, changes.OpClaim, changes.Target{TopicID: a.source.ID, Claim: &claim, ValidateOnly: validateOnly})
	return err
}
