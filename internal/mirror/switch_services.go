package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/metadata"
	"odradek/internal/mirror/follow"
)

// A fence rejects a service's output, but not its commits. No group therefore gets a later position than
// it had before the fence, unless it commits in transactions. The journal keeps those positions, because
// the fence of a switch that was killed or undone has rejected output too; see switch_unsettled.go.

// outputGrace is the time between reading those positions and raising the fence. A consumer that commits
// automatically does not wait for its producer, so output can still be in flight.
const outputGrace = 2 * time.Second

// stoppedGroups holds the source's positions from before a fence.
type stoppedGroups struct {
	positions positionSet
	commits   *commitWatch
}

// savedGroups is the form of stoppedGroups in the journal.
type savedGroups struct {
	// Positions is keyed by topic, and then by group.
	Positions map[string]map[string][]savedPosition `json:"positions"`
	// Commits holds the offset at which the commitWatch starts in each partition.
	Commits map[int32]int64 `json:"commits"`
}

type savedPosition struct {
	Partition int32  `json:"p"`
	Offset    int64  `json:"o"`
	Metadata  []byte `json:"m,omitempty"`
}

// limitToFence lowers positions to those from before the fence, if this Link's switch has noted them.
func (l *Link) limitToFence(ctx context.Context, byGroup map[string][]groupPosition, translate translator) error {
	stopped := l.stopped.Load()
	if stopped == nil {
		return nil
	}
	if err := stopped.commits.update(ctx); err != nil {
		return err
	}
	var limited []*groupPosition
	for group, positions := range byGroup {
		if stopped.commits.isTransactional(group) {
			continue
		}
		for i := range positions {
			limited = append(limited, &positions[i])
		}
	}
	l.lower(ctx, limited, stopped.positions, translate)
	return nil
}

// notePositions chooses the latest positions that groups may have on the target, and adds them to the
// switch's entry. They are the current ones, except for the groups that s.repeated has left unsettled.
// The entry also gets the groups that are not selected, because the fence rejects their output too.
func (s *Switch) notePositions(ctx context.Context) error {
	if s.entry.Fence == manual {
		return nil // no output is rejected
	}
	var v groupView
	var others sourceGroups
	var commits *commitWatch
	err := s.timeout.retry(ctx, func(ctx context.Context) (err error) {
		if commits, err = watchCommits(ctx, s.link.sourceClient); err != nil {
			return err
		}
		if others, err = readSourceGroups(ctx, s.link.sourceClient, nil, func(name string) bool { return !s.link.options.Selection.Group(name) }); err != nil {
			return err
		}
		v, err = s.link.readPositions(ctx, s.Topics, sameOffset)
		return cmp.Or(err, v.transientFailure())
	})
	if err != nil {
		return err
	}
	saved := &savedGroups{Positions: map[string]map[string][]savedPosition{}, Commits: map[int32]int64{}}
	maps.Copy(others.positions, v.source)
	selected := setOf(s.Topics)
	for group, response := range others.positions {
		for _, at := range response.Fetched.Sorted() {
			if earlier := s.repeated[at.Topic]; selected[at.Topic] && at.Err == nil && at.At >= 0 && (earlier == nil || !earlier.isUnsettled(group)) {
				saved.add(at.Topic, group, savedPosition{at.Partition, at.At, []byte(at.Metadata)})
			}
		}
	}
	for topic, earlier := range s.repeated {
		for group, positions := range earlier.Groups.Positions[topic] {
			if earlier.isUnsettled(group) {
				saved.add(topic, group, positions...)
			}
		}
	}
	for p := range commits.next {
		for _, earlier := range s.repeated {
			commits.next[p] = min(commits.next[p], earlier.Groups.Commits[p.Index])
		}
		saved.Commits[p.Index] = commits.next[p]
	}
	s.entry.Groups = saved
	s.link.stopped.Store(&stoppedGroups{saved.positionSet(), commits})
	return nil
}

func (g *savedGroups) add(topic, group string, positions ...savedPosition) {
	if g.Positions[topic] == nil {
		g.Positions[topic] = map[string][]savedPosition{}
	}
	g.Positions[topic][group] = append(g.Positions[topic][group], positions...)
}

func (g *savedGroups) positionSet() positionSet {
	set := positionSet{}
	for topic, byGroup := range g.Positions {
		for group, positions := range byGroup {
			for _, p := range positions {
				set[positionID{group, follow.Partition{Topic: topic, Index: p.Partition}}] = kadm.Offset{At: p.Offset, Metadata: string(p.Metadata)}
			}
		}
	}
	return set
}

// planRepeated finds the topics whose latest switch has left groups unsettled. It adds a problem if
// the target has deleted input that such a group has to repeat.
func (s *Switch) planRepeated(ctx context.Context, history *switchHistory, v groupView) error {
	s.repeated = map[string]*switchEntry{}
	saved := map[*switchEntry]positionSet{}
	for _, topic := range s.entry.Topics {
		if c, known := history.claims[topic.Name]; known && c.Source == topic.Source && c.owner.hasUnsettled() {
			if s.repeated[topic.Name] = c.owner; saved[c.owner] == nil {
				saved[c.owner] = c.owner.Groups.positionSet()
			}
		}
	}
	var starts offsetSet
	if s.link.sameOffsets && len(s.repeated) > 0 { // Other targets delete only when a switch tells them to.
		mirrors, err := listTopics(ctx, s.link.targetClient, func(name string) bool { return s.repeated[name] != nil })
		if err == nil {
			starts, err = listOffsets(ctx, s.link.targetClient, mirrors, logStart)
		}
		if err != nil {
			return fmt.Errorf("target: %w", err)
		}
	}
	var repeating, skipping []string
	for _, group := range slices.Sorted(maps.Keys(v.positions)) {
		for _, p := range v.positions[group] {
			e := s.repeated[p.Topic]
			if before, known := saved[e][p.positionID]; e != nil && e.isUnsettled(group) && before.At < p.source {
				if repeating = append(repeating, group); known && before.At < starts[p.Partition] {
					skipping = append(skipping, group)
				}
			}
		}
	}
	if len(skipping) > 0 {
		s.problemf("the target has deleted input that groups have read while an earlier switch rejected their output (%s): to do without it, %s",
			summarize(slices.Compact(skipping)), acceptAdvice)
	} else if len(repeating) > 0 {
		s.notef("groups get their offsets from before an earlier switch stopped producers, and repeat what they have read since (%s): "+
			"for those that have lost no output, first %s", summarize(slices.Compact(repeating)), acceptAdvice)
	}
	return nil
}

// planRunningGroups notes the groups that would repeat records.
func (s *Switch) planRunningGroups(v groupView) {
	running := slices.DeleteFunc(slices.Clone(v.running), func(group string) bool { return len(v.positions[group]) == 0 })
	if len(running) > 0 && s.entry.Fence != manual {
		s.notef("groups with members at the source may repeat records, because they get their offsets from before producers are stopped (%s): "+
			"to avoid that, stop them first; groups that commit in transactions repeat nothing if this user may read "+metadata.GroupTopic, summarize(running))
	}
}
