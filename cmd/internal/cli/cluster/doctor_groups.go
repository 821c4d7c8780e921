package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"odradek/broker/base/pause"
	"odradek/internal/admin/doctor"
	"odradek/internal/admin/groups"
)

const (
	// lagSampleInterval is the time between two samples of a group's offsets.
	lagSampleInterval = time.Second
	// stuckAge is the age of its next record at which a member is watched for progress.
	stuckAge = time.Minute
	// stuckWatch is how long such a member is watched. It exceeds the default of
	// auto.commit.interval.ms, so that a member that is catching up commits in the meantime.
	stuckWatch = 7 * time.Second
	// firstSampleTime limits the first sample, so that the later ones fit in partTimeout. It is taken
	// in parts of about samplePartRows offsets, the first of which has firstPartGroups groups.
	firstSampleTime = 3 * time.Second
	samplePartRows  = 50_000
	firstPartGroups = 32
)

// groups adds the groups that may need attention to the snapshot: those without members, and those
// with a member that makes no progress.
func (e *examination) groups(ctx context.Context) error {
	e.snapshot.Groups = nil // Discard the results of an earlier attempt.
	listed, err := groups.List(ctx, e.client)
	if err != nil {
		return err
	}
	if len(listed) == 0 {
		return nil
	}
	before, failed := e.firstSample(ctx, listed)
	e.findUnread(ctx, before)
	listed = slices.DeleteFunc(listed, func(g groups.Listed) bool {
		return before[g.Group] == nil || g.State != "Empty" && !slices.ContainsFunc(before[g.Group], isOverdue)
	})
	for start := time.Now(); len(listed) > 0; {
		if !pause.For(ctx, lagSampleInterval) {
			return ctx.Err()
		}
		after, err := groups.ProgressOfAll(ctx, e.client, listed)
		failed = cmp.Or(failed, err)
		var undecided []groups.Listed
		for _, g := range listed {
			group := compareSamples(g, before[g.Group], after[g.Group])
			if group.Watched = time.Since(start); len(group.Stuck) > 0 && group.Watched < stuckWatch {
				undecided = append(undecided, g)
			} else {
				e.snapshot.Groups = append(e.snapshot.Groups, group)
			}
		}
		listed = undecided
	}
	return cmp.Or(failed, e.findBlocked(ctx))
}

// firstSample returns the progress of as many groups as firstSampleTime allows, starting with those
// that have members.
func (e *examination) firstSample(ctx context.Context, listed []groups.Listed) (sample map[string][]groups.Row, failed error) {
	var active, empty []groups.Listed
	for _, g := range listed {
		if g.State == "Empty" {
			empty = append(empty, g)
		} else {
			active = append(active, g)
		}
	}
	sample, listed = map[string][]groups.Row{}, append(active, empty...)
	for start, size := time.Now(), firstPartGroups; len(listed) > 0 && time.Since(start) < firstSampleTime; {
		size = min(size, len(listed))
		part, err := groups.ProgressOfAll(ctx, e.client, listed[:size])
		failed, listed = cmp.Or(failed, err), listed[size:]
		count := 1
		for id, rows := range part {
			sample[id], count = rows, count+len(rows)
		}
		size = min(2*size, size*samplePartRows/count+1)
	}
	e.snapshot.SkippedGroups = len(listed)
	return sample, failed
}

// isOverdue reports whether a member should have read a partition's next record by now.
func isOverdue(r groups.Row) bool { return r.MemberID != "" && r.LagMs >= stuckAge.Milliseconds() }

// compareSamples derives a group's state from two samples of its partitions. A member that advances
// in any overdue partition is not stuck, because consumers catch up one partition at a time.
func compareSamples(g groups.Listed, before, after []groups.Row) doctor.Group {
	group := doctor.Group{Name: g.Group, Lag: groups.TotalLag(after), Share: g.Type == groups.Share}
	advanced := map[string]bool{} // by member
	var unmoved []groups.Row
	for i := range min(len(before), len(after)) {
		was, is := before[i], after[i]
		if is.End >= 0 && is.Current > is.End {
			group.Ahead = append(group.Ahead, fmt.Sprintf("%s-%d", is.Topic, is.Partition))
		}
		switch {
		case was.Topic != is.Topic || was.Partition != is.Partition:
		case g.State == "Empty" && was.End >= 0 && is.Lag > 0:
			group.Grew += is.End - was.End
		case isOverdue(was) && (is.Current != was.Current || group.Share && is.End-is.Lag > was.End-was.Lag):
			advanced[was.MemberID] = true
		case isOverdue(was) && isOverdue(is):
			unmoved = append(unmoved, is)
		}
	}
	slices.SortStableFunc(unmoved, func(a, b groups.Row) int { return cmp.Compare(b.LagMs, a.LagMs) })
	for _, r := range unmoved {
		if !advanced[r.MemberID] {
			group.Stuck = append(group.Stuck, doctor.StuckPartition{
				Topic: r.Topic, Index: r.Partition, Offset: r.Current, Age: time.Duration(r.LagMs) * time.Millisecond, ClientID: r.ClientID, Host: r.ClientHost,
			})
		}
	}
	return group
}
