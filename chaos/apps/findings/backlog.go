package findings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// A subscription is what one group has done with one topic.
type subscription struct {
	group      string
	topic      *topic
	partitions map[*partition]time.Duration // when each was last assigned; 0 if it only has commits
	members    map[string]bool
	processes  map[*traffic.Process]bool
	commits    []*traffic.Commit // in time order, without those of aborted transactions
}

// subscriptions returns the subscriptions of all groups to a topic, sorted by group.
func (x *index) subscriptions(t *topic) []*subscription {
	groups := map[string]*subscription{}
	join := func(group, client string, at time.Duration) *subscription {
		if groups[group] == nil {
			groups[group] = &subscription{group: group, topic: t,
				partitions: map[*partition]time.Duration{}, members: map[string]bool{}, processes: map[*traffic.Process]bool{}}
		}
		s := groups[group]
		s.members[client], s.processes[x.processAt(client, at)] = true, true
		return s
	}
	for i := range x.log.Commits {
		if c := &x.log.Commits[i]; c.Partition.Topic == t.name {
			s := join(c.Group, c.Client, c.Sent)
			if s.partitions[x.partition(c.Partition)] = 0; !c.Aborted || c.InDoubt {
				s.commits = append(s.commits, c)
			}
		}
	}
	owned := map[[2]string][]traffic.Partition{} // by group and client
	for _, a := range x.log.Assignments {
		member := [2]string{a.Group, a.Client}
		for _, id := range a.Partitions {
			if id.Topic == t.name && beforeStop(x.log, a.At) && !slices.Contains(owned[member], id) {
				join(a.Group, a.Client, a.At).partitions[x.partition(id)] = a.At
			}
		}
		owned[member] = a.Partitions
	}
	return slices.SortedFunc(maps.Values(groups), func(a, b *subscription) int { return cmp.Compare(a.group, b.group) })
}

// replacedBy reports whether the group's only process has a successor that uses another group. A
// program that generates its group's name at every start leaves such groups behind.
func (s *subscription) replacedBy(other *subscription) bool {
	for p := range s.processes {
		for later := range other.processes {
			if len(s.processes) == 1 && p != nil && later != nil && !other.processes[p] && later.Instance == p.Instance && later.From > p.From {
				return true
			}
		}
	}
	return false
}

// checkBacklogs finds the groups that have stopped consuming a topic.
func (x *index) checkBacklogs(pipelines []chaos.Pipeline, o *Outcome) {
	explained := slices.ContainsFunc(o.Findings, func(f traffic.Finding) bool { return f.Kind == PipelineMissing })
	for _, t := range x.sortedTopics {
		all := x.subscriptions(t)
		for _, s := range all {
			if slices.ContainsFunc(all, s.replacedBy) {
				continue
			}
			// A pipeline shows what was processed, so the commits of its groups do not matter. If it
			// misses records, its own finding describes the stall.
			inPipeline := x.inPipeline(s, pipelines) || len(all) == 1 && x.feedsSink(t, pipelines)
			if inPipeline && explained || len(all) == 1 && explained && isSource(t, pipelines) {
				continue
			}
			b := x.measureBacklog(s, inPipeline)
			if !inPipeline && b.total > 0 {
				subject := fmt.Sprintf("records of %s by the commits of group %s", t.name, s.group)
				o.Coverage = append(o.Coverage, Coverage{Subject: subject, Judged: len(b.committed) + len(b.stuck), Total: b.total, Late: x.countLate(b.committed)})
			}
			// A pipeline shows nothing about the records that need no output. A correct program may
			// commit them late, so they can't fail the run either.
			unjudged := !inPipeline
			if inPipeline && len(b.stuck) == 0 && isPartlyRequired(t, pipelines) {
				byCommits := x.measureBacklog(s, false)
				b.doubtful, unjudged = byCommits.doubtful+len(byCommits.stuck), true
			}
			switch {
			case len(b.stuck) > 0:
				o.Findings = append(o.Findings, x.explainBacklog(s, b.stuck))
			case b.doubtful > 0 && unjudged:
				cause := ", but may be slow or commit in batches; commit before the program exits, or use less input or a longer run"
				if dead := x.describeDead(t); dead != "" {
					cause = "; " + dead
				}
				o.Unknown = append(o.Unknown, fmt.Sprintf("group %s had not committed %d of the %d records of %s at the end%s", s.group, b.doubtful, b.total, t.name, cause))
			}
		}
	}
}

func isSource(t *topic, pipelines []chaos.Pipeline) bool {
	return slices.ContainsFunc(pipelines, func(p chaos.Pipeline) bool { return p.From == t.name })
}

// isPartlyRequired reports whether a topic is a source, but no pipeline requires an output for all of
// its records.
func isPartlyRequired(t *topic, pipelines []chaos.Pipeline) bool {
	return isSource(t, pipelines) && !slices.ContainsFunc(pipelines, func(p chaos.Pipeline) bool {
		return p.From == t.name && len(p.FromWhere) == 0 && (p.Has(chaos.AtLeastOnce) || p.Has(chaos.ExactlyOnce))
	})
}

// feedsSink reports whether a topic is the source of a pipeline that ends in a sink. The log does not
// show which of several groups writes to the sink.
func (x *index) feedsSink(t *topic, pipelines []chaos.Pipeline) bool {
	return slices.ContainsFunc(pipelines, func(p chaos.Pipeline) bool { return p.From == t.name && endsInSink(x.log, p) })
}

// inPipeline reports whether a subscription may be a step of a pipeline: its members produce
// records, and it reads a source or a topic that the program itself writes.
func (x *index) inPipeline(s *subscription, pipelines []chaos.Pipeline) bool {
	isInput := slices.ContainsFunc(s.topic.sends, func(a *send) bool { return a.Client == traffic.InputClient })
	return len(pipelines) > 0 && (isSource(s.topic, pipelines) || !isInput) &&
		slices.ContainsFunc(x.log.Produces, func(p traffic.Produce) bool { return s.members[p.Client] })
}

// A backlog classifies the records of a subscription at the end of the run.
type backlog struct {
	total     int
	committed []*stored // fetched and committed
	stuck     []*stored // a consumer that works would have fetched or committed them
	doubtful  int       // not committed, although the group commits, but that proves nothing
}

// measureBacklog compares a group's position with the end of its partitions. A failed commit counts
// too: it shows that the records were processed, and many programs do not repeat it.
//
// Many libraries fetch ahead of the program, so a consumer that hangs may still have fetched
// everything. It shows only in the commits, unless ignoreCommits is set. A group that commits in
// batches leaves at most one batch behind, and one that never commits has no backlog of this kind.
func (x *index) measureBacklog(s *subscription, ignoreCommits bool) (b backlog) {
	cutoff := x.cutoff()
	positions, batchMax, progressAt := s.followCommits(x)
	var unfetched, uncommitted []*stored
	for _, p := range s.topic.partitions {
		assignedAt, subscribed := s.partitions[p]
		if !subscribed {
			continue
		}
		fetched, lastFetchAt, advancedAt := s.followFetches(x, p)
		progressAt = max(progressAt, advancedAt)
		// Without a commit or a fetch, the owner may have started at the end of the partition.
		positioned := p.committedBy(s.group) > 0 || lastFetchAt > assignedAt
		for _, r := range p.committed {
			switch b.total++; {
			case r.offset < positions[p]:
				if slices.ContainsFunc(r.fetches, func(f *traffic.Fetch) bool { return s.members[f.Client] }) {
					b.committed = append(b.committed, r)
				}
			case r.origin == nil || r.producedAt() > cutoff && r.origin.Client != traffic.InputClient:
			case r.producedAt() > cutoff || p.damaged || r.offset >= fetched && !positioned:
				b.doubtful++
			case r.offset >= fetched:
				unfetched = append(unfetched, r)
			case len(s.commits) > 0 && !ignoreCommits:
				uncommitted = append(uncommitted, r)
			}
		}
	}
	working := x.faultsAfter(cutoff) || progressAt > cutoff+graceTime-progressTime
	if behind := slices.Concat(uncommitted, unfetched); !working && (len(unfetched) > 0 || len(uncommitted) > max(batchMax, len(s.partitions))) {
		b.stuck = behind
	} else {
		b.doubtful += len(behind)
	}
	if len(s.commits) == 0 {
		b.doubtful = 0
	}
	return b
}

// followCommits returns the highest offset that the group has tried to commit in each partition, the
// largest number of records that one request has added, and when it last advanced before the stop.
func (s *subscription) followCommits(x *index) (positions map[*partition]int64, batchMax int, advancedAt time.Duration) {
	type request struct {
		client string
		sent   time.Duration
	}
	positions = map[*partition]int64{}
	batches := map[request]int{}
	for _, c := range s.commits {
		p, r := x.partition(c.Partition), request{c.Client, c.Sent}
		if c.Offset <= positions[p] {
			continue
		}
		batches[r] += int(c.Offset - positions[p])
		positions[p], batchMax = c.Offset, max(batchMax, batches[r])
		if beforeStop(x.log, c.Sent) {
			advancedAt = c.Sent
		}
	}
	return positions, batchMax, advancedAt
}

// followFetches returns the offset after the last record of a partition that the group has fetched,
// when it last fetched any record, and when it last fetched a new one before the stop.
func (s *subscription) followFetches(x *index, p *partition) (end int64, lastAt, advancedAt time.Duration) {
	for _, f := range p.fetches {
		if f.Follower || !s.members[f.Client] || len(f.Records) == 0 {
			continue
		}
		next := f.Records[len(f.Records)-1].Offset + 1
		if next > end && beforeStop(x.log, f.Answered) {
			advancedAt = f.Answered
		}
		end, lastAt = max(end, next), f.Answered
	}
	return end, lastAt, advancedAt
}

// explainBacklog describes the first of the records that a group has left behind.
func (x *index) explainBacklog(s *subscription, stuck []*stored) traffic.Finding {
	r := earliest(stuck)
	verb := "fetched"
	if slices.ContainsFunc(r.fetches, func(f *traffic.Fetch) bool { return s.members[f.Client] }) {
		verb = "committed"
	}
	stall := x.newStall(r, s.members, s.group)
	finding := traffic.Finding{
		Kind: ConsumerStuck, At: r.producedAt(), Records: nameEach(stuck, (*stored).name),
		Text:   fmt.Sprintf("group %s stopped consuming %s, and never %s %s (%s)", s.group, s.topic.name, verb, r, r.content),
		Advice: stall.advice(), Story: x.briefStory(nil, []*stored{r}, stall.steps...),
	}
	x.addExitOfService(&finding, slices.Collect(maps.Keys(s.members))...)
	return finding
}
