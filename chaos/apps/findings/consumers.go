package findings

import (
	"fmt"
	"maps"
	"slices"

	"odradek/chaos/apps/traffic"
)

// members returns the clients that have committed an offset of the topic or have had an assignment,
// by group. Only groups with such a commit are listed.
func (x *index) members(t *topic) map[string]map[string]bool {
	groups := map[string]map[string]bool{}
	for _, p := range t.partitions {
		for _, c := range p.commits {
			if groups[c.Group] == nil {
				groups[c.Group] = map[string]bool{}
			}
			groups[c.Group][c.Client] = true
		}
	}
	if len(groups) == 0 {
		return nil
	}
	for _, a := range x.log.Assignments {
		if members := groups[a.Group]; members != nil {
			members[a.Client] = true
		}
	}
	return groups
}

// checkCommits finds the records that a group has committed past, although no member fetched them.
func (x *index) checkCommits(t *topic) (found []traffic.Finding) {
	groups := x.members(t)
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		var skipped []*stored
		for _, p := range t.partitions {
			skipped = append(skipped, p.skippedBy(group, groups[group])...)
		}
		if len(skipped) == 0 {
			continue
		}
		r := earliest(skipped)
		commit := r.commitPast(func(c *traffic.Commit) bool { return c.Group == group })
		found = append(found, traffic.Finding{
			Kind: CommitSkipped, At: commit.Sent, Client: commit.Client, Records: nameEach(skipped, (*stored).name),
			Text: fmt.Sprintf("%s committed offset %d for group %s, but no member ever fetched %s (%s)",
				commit.Client, commit.Offset, group, r, r.content),
			Advice: x.adviseOnSkip(r, commit), Story: x.briefStory(nil, []*stored{r}),
		})
	}
	return found
}

// skippedBy returns the records between a group's starting point and its last commit that no member
// fetched. A group may start anywhere, so the records before its first fetch do not count.
func (p *partition) skippedBy(group string, members map[string]bool) (skipped []*stored) {
	byMember := func(f *traffic.Fetch) bool { return members[f.Client] && !f.Follower && len(f.Records) > 0 }
	first := slices.IndexFunc(p.fetches, byMember)
	if first < 0 || p.damaged {
		return nil
	}
	committed := p.committedBy(group)
	for _, r := range p.committed {
		if r.offset >= p.fetches[first].Records[0].Offset && r.offset < committed && !slices.ContainsFunc(r.fetches, byMember) {
			skipped = append(skipped, r)
		}
	}
	return skipped
}

// committedBy returns the offset of a group's last successful commit, or 0.
func (p *partition) committedBy(group string) int64 {
	for _, c := range slices.Backward(p.commits) {
		if c.Group == group && succeeded(c) {
			return c.Offset
		}
	}
	return 0
}

// adviseOnSkip explains a commit past a record that was never fetched. A group without an earlier
// commit has followed its reset policy.
func (x *index) adviseOnSkip(r *stored, commit *traffic.Commit) string {
	for _, c := range r.partition.commits {
		if c == commit {
			break
		}
		if c.Group == commit.Group && succeeded(c) {
			return "Commit only the offset that follows the last processed record, and resume from the committed offset instead of seeking past it."
		}
	}
	return "The group had no committed offset when a consumer started. " + x.advise(commit.Client, startAtEarliest)
}

// checkAbortedReads finds the aborted records that consumers have received. It is a warning, because
// not every consumer needs isolation.
func (x *index) checkAbortedReads(t *topic) []traffic.Finding {
	var read []*stored
	for _, p := range t.partitions {
		for _, r := range p.aborted {
			if r.uncommittedFetch() != nil {
				read = append(read, r)
			}
		}
	}
	if len(read) == 0 {
		return nil
	}
	r := earliest(read)
	fetch := r.uncommittedFetch()
	return []traffic.Finding{{
		Kind: AbortedRead, Warning: true, At: fetch.Answered, Client: fetch.Client, Records: nameEach(read, (*stored).name),
		Text:   fmt.Sprintf("%s fetched %s (%s), whose transaction was never committed", fetch.Client, r, r.content),
		Advice: x.advise(fetch.Client, readCommitted), Story: x.briefStory(nil, []*stored{r}),
	}}
}

// uncommittedFetch returns the record's first fetch with read_uncommitted, or nil. The isolation
// level of a share group is a setting of the group, which the log does not show.
func (r *stored) uncommittedFetch() *traffic.Fetch {
	for _, f := range r.fetches {
		if !f.ReadCommitted && !f.Share {
			return f
		}
	}
	return nil
}

// earliest returns the record that was produced first.
func earliest(records []*stored) *stored { return slices.MinFunc(records, byTime) }
