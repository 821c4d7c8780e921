package controller

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/controller/decide"
	"odradek/broker/metadata"
)

// CommitTier proposes a change of the Tier of a partition that this node leads. After it returns
// nil, the local image includes the change and all subscribers have seen it. After an error, the
// change may still take effect until the leader epoch ends. Repeating a change is safe.
//
// A rejection wraps a *kerr.Error. While there is no active controller, CommitTier retries until ctx
// is done.
func (c *Controller) CommitTier(ctx context.Context, change metadata.TierChange) error {
	return c.requestTier(ctx, &decide.TierRequest{Commit: &change})
}

// ForgetDeletedTopic removes the tombstone of a deleted topic whose objects have been purged. It
// succeeds if there is no such tombstone.
func (c *Controller) ForgetDeletedTopic(ctx context.Context, id metadata.UUID) error {
	return c.requestTier(ctx, &decide.TierRequest{Forget: id})
}

func (c *Controller) requestTier(ctx context.Context, req *decide.TierRequest) error {
	req.BrokerID, req.BrokerEpoch = c.cfg.NodeID, c.epoch.Load()
	resp, err := c.Request(ctx, req)
	if err != nil {
		return err
	}
	if result := resp.(*decide.TierResponse); result.ErrorCode != 0 {
		return fmt.Errorf("the controller rejected the request: %s: %w", result.ErrorMessage, kerr.ErrorForCode(result.ErrorCode))
	}
	return nil
}
