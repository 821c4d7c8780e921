package mirror

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/metadata"
	"odradek/internal/mirror/follow"
)

// A fence rejects a service's output, but not its commits. No group therefore gets a later position than
// it had before the fence, unless it commits in transactions. The journal keeps those positions, because
// the fence of a switch that was killed has rejected output too.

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
// switch's entry. They are the current ones, except in the topics of s.repeated.
func (s *Switch) notePositions(ctx context.Context) error {
	if s.entry.Fence == manual {
		return nil // no output is rejected
	}
	var v groupView
	var commits *commitWatch
	err := s.timeout.retry(ctx, func(ctx context.Context) (err error) {
		if commits, err = watchCommits(ctx, s.link.sourceClient); err != nil {
			return err
		}
		v, err = s.link.readPositions(ctx, s.Topics, sameOffset)
		return cmp.Or(err, v.transientFailure())
	})
	if err != nil {
		return err
	}
	saved := &savedGroups{Positions: map[string]map[string][]savedPosition{}, Commits: map[int32]int64{}}
	for group, positions := range v.positions {
		for _, p := range positions {
			if saved.Positions[p.Topic] == nil {
				saved.Positions[p.Topic] = map[string][]savedPosition{}
			}
			at, _ := v.source[group].Fetched.Lookup(p.Topic, p.Index)
			saved.Positions[p.Topic][group] = append(saved.Positions[p.Topic][group], savedPosition{p.Index, at.At, []byte(at.Metadata)})
		}
	}
	for topic, earlier := range s.repeated {
		saved.Positions[topic] = earlier.Positions[topic]
	}
	for p := range commits.next {
		for _, earlier := range s.repeated {
			commits.next[p] = min(commits.next[p], earlier.Commits[p.Index])
		}
		saved.Commits[p.Index] = commits.next[p]
	}
	s.entry.Groups = saved
	s.link.stopped.Store(&stoppedGroups{saved.positionSet(), commits})
	return nil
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

// planRepeated finds the topics whose latest switch was interrupted, and is undone only to be repeated.
func (s *Switch) planRepeated(history *switchHistory) {
	s.repeated = map[string]*savedGroups{}
	for _, topic := range s.entry.Topics {
		c, known := history.claims[topic.Name]
		if !known || c.Source != topic.Source || c.owner.Groups == nil {
			continue
		}
		if c.owner.Repeated || c.owner.Phase.undecided() || c.owner.Phase == aborted {
			s.repeated[topic.Name] = c.owner.Groups
		}
	}
	if len(s.repeated) > 0 {
		s.notef("groups get their offsets from before an interrupted switch stopped producers, and repeat what they have read since (%s)",
			summarize(slices.Sorted(maps.Keys(s.repeated))))
	}
}

// planRunningGroups notes the groups that would repeat records.
func (s *Switch) planRunningGroups(v groupView) {
	running := slices.DeleteFunc(slices.Clone(v.running), func(group string) bool { return len(v.positions[group]) == 0 })
	if len(running) > 0 && s.entry.Fence != manual {
		s.notef("groups with members at the source may repeat records, because they get their offsets from before producers are stopped (%s): "+
			"to avoid that, stop them first; groups that commit in transactions repeat nothing if this user may read "+metadata.GroupTopic, summarize(running))
	}
}
