package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"odradek/broker/config"
	"odradek/broker/protocol/backlog"
	"odradek/internal/admin/doctor"
	"odradek/internal/admin/groups"
	"odradek/internal/admin/retention"
)

// findUnread adds the groups that lose unread records to the snapshot.
func (e *examination) findUnread(ctx context.Context, progress map[string][]groups.Row) {
	e.snapshot.Unread = nil
	sizes := map[string]map[int32]int64{}
	for _, t := range e.snapshot.Topics {
		if limits := e.limits[t.Name]; limits.Delete && limits.RetentionBytes >= 0 {
			// Other checks report why sizes are unavailable.
			sizes[t.Name], _ = retention.Sizes(ctx, e.client, t.Name, int32(len(t.Partitions)))
		}
	}
	for _, group := range slices.Sorted(maps.Keys(progress)) {
		u := doctor.Unread{Group: group}
		for _, r := range progress[group] {
			if missed := r.Log().Missed(r.Current); missed > 0 {
				u.Missed, u.MissedIn = u.Missed+missed, append(u.MissedIn, fmt.Sprintf("%s-%d", r.Topic, r.Partition))
			} else if isAtRisk(r, e.limits[r.Topic], sizes[r.Topic][r.Partition]) {
				u.AtRisk = append(u.AtRisk, fmt.Sprintf("%s-%d", r.Topic, r.Partition))
			}
		}
		if len(u.MissedIn)+len(u.AtRisk) > 0 {
			e.snapshot.Unread = append(e.snapshot.Unread, u)
		}
	}
}

// isAtRisk reports whether a group's unread records are close to a retention limit.
func isAtRisk(r groups.Row, limits config.Topic, size int64) bool {
	if !limits.Delete || r.Current < 0 || r.Lag <= 0 {
		return false
	}
	unreadBytes := float64(size) * float64(r.Lag) / float64(r.End-r.Log().Start)
	return limits.RetentionMs >= 0 && float64(r.LagMs) > backlog.RiskRatio*float64(limits.RetentionMs) ||
		limits.RetentionBytes >= 0 && unreadBytes > backlog.RiskRatio*float64(limits.RetentionBytes)
}
