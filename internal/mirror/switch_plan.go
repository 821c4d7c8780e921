package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/transact"
)

// SwitchOptions configure a Switch.
type SwitchOptions struct {
	// SkipCheck leaves out the comparison of records, except for those of _schemas.
	SkipCheck bool
	// AcceptGaps allows the switch although the source deleted records before they were copied.
	AcceptGaps bool
	// AcceptFewerReplicas allows the switch although topics have fewer replicas on the target.
	AcceptFewerReplicas bool
	// AcceptWritableSource allows the switch although it can't stop all of the source's producers.
	AcceptWritableSource bool
	// AllowEveryone is the source's allow.everyone.if.no.acl.found. If nil, it is detected.
	AllowEveryone *bool
	// SourceHasRegistry reports that the source's clients use a schema registry.
	SourceHasRegistry bool
	// Wait is how long an operation is retried while a cluster is not ready.
	Wait time.Duration
	// Progress, if set, is called periodically while records are compared, with the number of
	// compared partitions and the total.
	Progress func(done, total int)
}

// Plan describes what a switch would do.
type Plan struct {
	// Topics lists the topics that this switch will move. Switched lists the selected topics that
	// an earlier switch has already moved.
	Topics, Switched []string
	Steps            []string
	// Gaps are records that the source deleted before they were copied.
	Gaps []Gap
	// Problems block the switch; Notes don't.
	Problems, Notes []string
}

// Switch moves topics from the source to the target. Create one with [Link.PlanSwitch].
type Switch struct {
	Plan
	link    *Link
	options SwitchOptions
	timeout retryTimeout
	log     switchLog

	interrupted []*switchEntry          // earlier switches of the selected topics that are still open
	repeated    map[string]*switchEntry // by topic, the earlier switch whose unsettled groups this one inherits
	selected    map[string]kadm.TopicID // the source's topics when the switch was planned
	entry       switchEntry
	fenced      bool         // the fence was requested, so it may be in place
	settled     offsetSet    // under sizeLimit, where each partition ended once it had no open transaction
	ends        offsetSet    // end offsets of the source, once it is drained
	undeleted   []string     // notes on deleted records that the target still has
	compared    atomic.Int64 // partitions that the check has finished
	result      SwitchResult
}

// PlanSwitch inspects both clusters. It changes nothing.
func (l *Link) PlanSwitch(ctx context.Context, o SwitchOptions) (*Switch, error) {
	s := &Switch{link: l, options: o, timeout: retryTimeout(o.Wait)}
	s.log = switchLog{l.sourceClient, l.options.Source, s.timeout}
	return s, s.plan(ctx)
}

func (s *Switch) problemf(format string, args ...any) {
	s.Problems = append(s.Problems, fmt.Sprintf(format, args...))
}

func (s *Switch) notef(format string, args ...any) {
	s.Notes = append(s.Notes, fmt.Sprintf(format, args...))
}

// survey is the state of both clusters from which a switch is planned.
type survey struct {
	source, target topicSet
	// history is the switch journal of the source. opposite is the journal of the target, which
	// records switches in the opposite direction.
	history, opposite *switchHistory
	journalDenied     bool                                    // history is empty because the user may not read it
	copied            map[follow.Partition]*transact.Progress // if the target assigns offsets
}

func (s *Switch) plan(ctx context.Context) (err error) {
	var v survey
	if v.history, err = s.log.read(ctx); errors.Is(err, kerr.TopicAuthorizationFailed) {
		v.history, v.journalDenied = newHistory(), true
	} else if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	v.opposite, err = switchLog{client: s.link.targetClient, timeout: s.timeout}.read(ctx)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		v.opposite, err = newHistory(), nil // this user can't have started a switch from there
	}
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	return s.timeout.retry(ctx, func(ctx context.Context) error {
		s.Plan, s.entry = Plan{}, switchEntry{Target: s.link.targetID, Placed: s.link.sameOffsets}
		if err := s.inspect(ctx, &v); err != nil {
			return err
		}
		s.planInterrupted(&v)
		if v.journalDenied {
			s.problemf("the user of the source needs Read on topic %s, to find earlier switches", JournalTopic)
		}
		if err := s.planTopics(ctx, &v); err != nil {
			return err
		}
		if err := s.planSelectedGroups(ctx); err != nil || len(s.Topics) == 0 {
			return err
		}
		if err := s.planFence(ctx, v.history); err != nil {
			return fmt.Errorf("source: %w", err)
		}
		if err := s.planGroups(ctx, &v); err != nil {
			return err
		}
		for _, step := range s.steps() {
			s.Steps = append(s.Steps, step.title)
		}
		missing, err := s.missingPermissions(ctx)
		s.Problems = append(s.Problems, missing...)
		return errors.Join(err, s.planDenials(ctx, v.opposite), s.planGaps(ctx), s.planObstacles(ctx, &v))
	})
}

// planGaps adds to the plan the offset ranges that are missing on the target. They block the switch
// unless AcceptGaps is set.
func (s *Switch) planGaps(ctx context.Context) (err error) {
	s.Gaps, err = s.link.Gaps(ctx, s.Topics)
	switch unknown := errors.Is(err, errGapsUnknown); {
	case unknown && s.options.AcceptGaps:
		s.notef("%v", err)
	case unknown:
		s.problemf("%v; or use --accept-gaps", err)
	case err != nil:
		return err
	case len(s.Gaps) > 0 && !s.options.AcceptGaps:
		s.problemf("%v", gapsError(s.Gaps))
	}
	return nil
}

func gapsError(gaps []Gap) error {
	if slices.ContainsFunc(gaps, func(g Gap) bool { return g.AtTarget }) {
		return permanentf("records are missing at the target (%s); raise retention.bytes at the source and delete the target's topic so that it is copied again, "+
			"or use --accept-gaps to switch without them", summarize(gaps))
	}
	return permanentf("records were deleted at the source before they were copied (%s); use --accept-gaps to switch without them", summarize(gaps))
}

// summarize lists the first few items.
func summarize[T any](items []T) string {
	const shown = 5
	var texts []string
	for _, item := range items[:min(len(items), shown)] {
		texts = append(texts, fmt.Sprint(item))
	}
	if len(items) > shown {
		texts = append(texts, fmt.Sprintf("and %d more", len(items)-shown))
	}
	return strings.Join(texts, "; ")
}

// inspect reads the selected topics of both clusters.
func (s *Switch) inspect(ctx context.Context, v *survey) (err error) {
	l := s.link
	if v.source, err = describeTopics(ctx, l.sourceClient, l.options.Selection.Topic, config.MirrorSource, config.DeletionProtection); err != nil {
		return fmt.Errorf("source: %w", err)
	}
	if _, selected := v.source[schemasTopic]; !selected {
		if schemas, err := listTopics(ctx, l.sourceClient, nameFilter(schemasTopic)); err == nil && len(schemas) > 0 {
			s.notef("topic %s is not selected: the source's schemas are not switched", schemasTopic)
		} else if s.options.SourceHasRegistry {
			s.notef("the source's schemas are not switched, because it shows no topic %s: run odradek mirror schemas after the switch, before you start the clients", schemasTopic)
		}
	}
	v.target, err = describeTopics(ctx, l.targetClient, nameFilter(v.source.names()...), config.MirrorSource, config.MirrorPaused)
	if err == nil && !l.sameOffsets {
		v.copied, err = l.positions.Load(ctx)
	}
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	return nil
}

// planInterrupted notes the switches that have to be finished or undone first.
func (s *Switch) planInterrupted(v *survey) {
	s.interrupted = nil
	for _, e := range v.history.open(s.link.options.Selection.Topic) {
		topics := summarize(e.names())
		switch {
		case e.Target != s.link.targetID:
			s.problemf("a switch to cluster %s is incomplete (%s): finish it with that target, or use --undo", e.Target, topics)
			continue
		case e.Phase == committed:
			s.notef("an interrupted switch was committed, and is finished first (%s)", topics)
		default:
			s.notef("an interrupted switch is undone first (%s)", topics)
		}
		s.interrupted = append(s.interrupted, e)
	}
	for _, e := range v.opposite.open(s.link.options.Selection.Topic) {
		s.problemf("a switch away from the target is incomplete (%s): finish or undo it first", summarize(e.names()))
	}
}

// planTopics classifies every selected topic: it will be switched, it was switched earlier, or it
// has a problem that blocks the switch.
func (s *Switch) planTopics(ctx context.Context, v *survey) error {
	if err := s.link.options.Selection.CheckSource(v.source.names()); err != nil {
		s.problemf("%v", err)
	}
	mirrored := false
	s.selected = map[string]kadm.TopicID{}
	for _, name := range v.source.names() {
		s.selected[name] = v.source[name].id
		switched, err := s.link.wasSwitched(ctx, v, name)
		if err != nil {
			return err
		}
		if switched {
			s.Switched = append(s.Switched, name)
			continue
		}
		source, target := v.source[name], v.target[name]
		if s.link.belongsToTarget(source.mirrorSource(), source.id, target.mirrorSource()) {
			if _, exists := v.target[name]; exists {
				s.notef("topic %s is left as it is: the source's topic is a read-only copy of the target's", name)
			} else {
				s.problemf("topic %s is marked as a copy of the target's (%s), but the target has no such topic: leave it out with --exclude, "+
					"or run odradek mirror promote for it at the source, so that it is copied", name, config.MirrorSource)
			}
			continue
		}
		moved := movedTopic{Name: name, Source: SourceOf(s.link.sourceID, source.id), Previous: source.mirrorSource()}
		if c, known := v.history.claims[name]; known && strings.HasPrefix(moved.Previous, switchingPrefix) {
			moved.Previous = c.Previous
		} else if strings.HasPrefix(moved.Previous, switchingPrefix) || strings.HasPrefix(moved.Previous, s.link.targetID+"/") {
			moved.Previous = "" // the fence of a switch that has no journal
		}
		s.Topics, s.entry.Topics = append(s.Topics, name), append(s.entry.Topics, moved)
		if isProtected(source.configs) && !s.link.sameOffsets {
			s.notef("topic %s can be deleted on the target, which has no %s: restrict Delete there with ACLs", name, config.DeletionProtection)
		}
		_, exists := v.target[name]
		if exists && s.link.sameOffsets && (target.mirrorSource()+moved.Previous == "" || target.mirrorSource() == replacingSchemas) {
			unused, err := s.link.isUnusedSchemas(ctx, name)
			if err != nil {
				return fmt.Errorf("target: %w", err)
			}
			exists = !unused
		}
		if !exists {
			s.notef("topic %s has no mirror yet: it is copied before the source is stopped", name)
			continue
		}
		mirrored = mirrored || s.link.sameOffsets || v.copied[follow.Partition{Topic: name}] != nil
		if err := s.checkMirror(name, source, target, v.copied); err != nil {
			if c, known := v.history.moved[name]; known && target.mirrorSource() == "" && c.Target == SourceOf(s.link.targetID, target.id) {
				err = fmt.Errorf("topic %s was switched to the target before, and has changed at the source since: %s", name, excludeAdvice)
			}
			s.problemf("%v", err)
		} else if err := s.planPaused(ctx, name, source, target); err != nil {
			return err
		}
	}
	if !mirrored && len(s.Switched)+len(s.interrupted)+len(s.Problems) == 0 {
		return permanentf("the target has no mirrors of the source's topics: start with odradek mirror")
	}
	return nil
}

// wasSwitched reports whether an earlier switch has moved a topic to this target, and the source's
// topic is unchanged since.
func (l *Link) wasSwitched(ctx context.Context, v *survey, name string) (bool, error) {
	c, known := v.history.claims[name]
	source, target := v.source[name], v.target[name]
	switch {
	case !known || c.Source != SourceOf(l.sourceID, source.id) || c.Target != SourceOf(l.targetID, target.id) || c.released:
		return false, nil
	case c.owner.Phase == committed:
		return true, nil
	case target.mirrorSource() != "":
		return false, nil
	case c.owner.Fence == readOnly:
		return source.mirrorSource() == c.owner.finalSource(*c.movedTopic), nil
	}
	ends, err := listOffsets(ctx, l.sourceClient, topicSet{name: source}, logEnd)
	if err != nil {
		return false, err
	}
	return c.isUnchanged(ctx, l.sourceClient, ends)
}

// excludeAdvice ends the error message about a target topic that conflicts with the source's. It
// warns against deleting the target topic, which may hold the only copy of some records: it may
// have been promoted or switched, or the source's topic may have been deleted.
const excludeAdvice = "leave it out with --exclude. The target's topic may hold the only copy of some records: " +
	"compare its latest records and its producers with the source's, and do not delete it while any record is needed"

// checkMirror returns why the target's topic is not a mirror of the source's, or nil.
func (s *Switch) checkMirror(name string, source, target topicInfo, copied map[follow.Partition]*transact.Progress) error {
	if !s.link.sameOffsets {
		for index := range int32(len(source.leaders)) {
			progress, anyID := copied[follow.Partition{Topic: name, Index: index}], kadm.TopicID{}
			if progress != nil && progress.Matches(anyID, target.id) && !progress.Matches(source.id, anyID) {
				return permanentf("topic %s was deleted and created again since it was copied to the target: %s", name, excludeAdvice)
			}
		}
		return nil
	}
	switch is := target.mirrorSource(); {
	case is == SourceOf(s.link.sourceID, source.id):
		return nil
	case is == "" && name == schemasTopic:
		return permanentf("the target has its own %s, so the source's schemas are not there and their IDs would be assigned again: %s", name, excludeAdvice)
	case is == "":
		return permanentf("the target has an ordinary topic %s, not a mirror (it may have been switched or promoted earlier): %s", name, excludeAdvice)
	case strings.HasSuffix(is, "/"+movedAway):
		return permanentf("topic %s: %w", name, movedError(is))
	case strings.HasPrefix(is, s.link.sourceID+"/"):
		return permanentf("topic %s was deleted and created again at the source, and the target has the old one: %s", name, excludeAdvice)
	default:
		return permanentf("the target's topic %s is a mirror of %s: %s", name, is, excludeAdvice)
	}
}

// planPaused checks a paused mirror topic. It adds a problem to the plan if the mirror lacks
// records or group offsets, and a note otherwise.
func (s *Switch) planPaused(ctx context.Context, name string, source, target topicInfo) error {
	if valueOf(target.configs, config.MirrorPaused) != "true" {
		return nil
	}
	theirs, err := listOffsets(ctx, s.link.sourceClient, topicSet{name: source}, highWatermark)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	ours, err := listOffsets(ctx, s.link.targetClient, topicSet{name: target}, highWatermark)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	if slices.ContainsFunc(theirs.partitions(), func(p follow.Partition) bool { return ours[p] < theirs[p] }) {
		s.problemf("the mirror of topic %s is paused and behind: run odradek mirror resume", name)
		return nil
	}
	differences, err := s.link.pausedDifferences(ctx, []string{name})
	if err != nil {
		return err
	}
	if differences = slices.DeleteFunc(differences, func(d GroupDifference) bool { return d.Ahead }); len(differences) > 0 {
		s.problemf("the mirror of topic %s is paused and behind (%s): run odradek mirror resume", name, summarize(differences))
	} else {
		s.notef("the mirror of topic %s is paused: the switch fails if it falls behind", name)
	}
	return nil
}
