package mirror

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/config"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/transact"
)

// SourceOf returns the value of mirror.source for the mirror of a topic.
func SourceOf(cluster string, topic kadm.TopicID) string {
	id := ""
	if topic != (kadm.TopicID{}) {
		id = base64.RawURLEncoding.EncodeToString(topic[:])
	}
	return cluster + "/" + id
}

// Reasons for not copying a topic that are expected while a mirror runs.
var (
	errPaused   = errors.New("the mirror is paused")
	errOrdinary = errors.New("the target has an ordinary topic of this name")
	errSwitched = errors.New("the target has taken it over")
)

// errMarked means that a topic's mirror.source claims that it is a copy of a topic on the target,
// and neither the target nor a switch confirms that. Any user who may alter the topic can set the key.
var errMarked = errors.New("its " + config.MirrorSource + " marks it as a copy of a topic that the target does not have: " +
	"leave it out with --exclude, or run odradek mirror promote for it at the source, so that it is copied")

// errPending means that a round must be repeated because of a temporary error.
var errPending = errors.New("a cluster is not ready")

func isTemporary(err error) bool {
	return errors.Is(err, errPending) || kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err)
}

// topicRound is the result of syncTopics.
type topicRound struct {
	copied  []follow.Topic
	skipped map[string]error
	// mirrored are the topics whose ACLs follow the source: those that are copied, paused,
	// or waiting for them.
	mirrored []string
	// pending is set if a topic had a temporary error.
	pending bool
	// awaitsACLs is set if a topic is skipped until its ACLs are copied.
	awaitsACLs bool
	// failed has an error for each topic whose records are copied, but not all settings, and one if
	// the selection names topics that the source does not have.
	failed []error
}

// topicView holds the metadata and settings that one sync round has read from both clusters.
type topicView struct {
	target       kadm.Metadata
	theirs, ours describedSettings
	finished     map[string]bool
	// These are read when the first topic needs them.
	exposure func(topic string) error
	defaults func() []kadm.Config
	resumer  func() (*transact.Resumer, error)
	switches func() (*switchHistory, error)
}

// syncTopics gives the target a mirror of each selected topic, with the source's partitions and
// settings.
func (l *Link) syncTopics(ctx context.Context) (round topicRound, err error) {
	source, err := l.source.ListTopics(ctx)
	if err != nil {
		return round, fmt.Errorf("topics of the source: %w", err)
	}
	maps.DeleteFunc(source, func(name string, _ kadm.TopicDetail) bool { return !l.options.Selection.Topic(name) })
	if err := l.options.Selection.CheckSource(source.Names()); err != nil {
		round.failed = append(round.failed, err)
	}
	if len(source) == 0 {
		return round, nil
	}
	view, err := l.viewTopics(ctx, source)
	if err != nil {
		return round, err
	}
	round.skipped = map[string]error{}
	for _, name := range source.Names() {
		topic, err := l.syncTopic(ctx, source[name], view, &round)
		if ctx.Err() != nil {
			return round, ctx.Err()
		}
		temporary := isTemporary(err)
		if before, ok := l.followed[name]; temporary && ok && before.ID == source[name].ID {
			topic, err = before, nil
		}
		round.pending = round.pending || temporary
		round.awaitsACLs = round.awaitsACLs || errors.Is(err, errAwaitsACLs)
		expected := errors.Is(err, errPaused) || errors.Is(err, errAwaitsACLs)
		if err == nil || expected {
			round.mirrored = append(round.mirrored, name)
		}
		if err == nil {
			round.copied = append(round.copied, topic)
			continue
		}
		// A topic that was just deleted is still listed for a moment.
		if round.skipped[name] = err; !expected && !errors.Is(err, errPending) && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			l.notify("topic %s is not mirrored: %v", name, err)
		}
	}
	return round, nil
}

func (l *Link) viewTopics(ctx context.Context, source kadm.TopicDetails) (view topicView, err error) {
	if view.target, err = l.target.Metadata(ctx); err != nil {
		return view, fmt.Errorf("topics of the target: %w", err)
	}
	// syncTopic reports each topic whose settings the user may not read.
	if view.theirs, err = l.sourceSettings(ctx, source.Names()); err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return view, fmt.Errorf("settings of the source's topics: %w", err)
	}
	present := slices.DeleteFunc(source.Names(), func(name string) bool { return !view.target.Topics.Has(name) })
	if view.ours, err = describeSettings(ctx, l.targetClient, present); err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return view, fmt.Errorf("settings of the mirrors: %w", err)
	}
	// Read the finished markers after the settings. FinishTopics writes a topic's marker before it
	// restores the settings, so a round that sees the restored settings also sees the marker, and
	// does not override them again.
	view.finished, err = l.finishedTopics(ctx, source)
	view.exposure = l.exposure(ctx)
	view.defaults = sync.OnceValue(func() []kadm.Config { return l.targetDefaults(ctx) })
	view.switches = sync.OnceValues(func() (*switchHistory, error) { return switchLog{client: l.sourceClient}.read(ctx) })
	view.resumer = sync.OnceValues(func() (*transact.Resumer, error) {
		stored, err := l.positions.Load(ctx)
		if err != nil {
			return nil, fmt.Errorf("target: %w", err)
		}
		topics := make([]follow.Topic, len(present))
		for i, name := range present {
			topics[i] = follow.Topic{Name: name, Mirror: name}
		}
		return transact.NewResumer(ctx, l.sourceClient, l.targetClient, topics, stored)
	})
	return view, err
}

// targetDefaults returns the settings that a new topic on the target would have, or nil if they
// can't be read. With nil, a new mirror topic gets an explicit value for every key in inherited.
func (l *Link) targetDefaults(ctx context.Context) []kadm.Config {
	responses, err := l.target.ValidateCreateTopics(ctx, 1, 1, nil, probeTopic)
	if err != nil {
		return nil
	}
	return slices.Collect(maps.Values(responses[probeTopic].Configs))
}

// syncTopic creates or updates the mirror of one topic. An error is the reason why the topic is not
// copied. A failure that affects only settings is added to round.
func (l *Link) syncTopic(ctx context.Context, from kadm.TopicDetail, view topicView, round *topicRound) (follow.Topic, error) {
	name := from.Topic
	theirs, err := view.theirs.of(name)
	to := view.target.Topics[name]
	topic := follow.Topic{Name: name, Mirror: name, ID: from.ID, MirrorID: to.ID, HoldDeletions: true, Partitions: int32(len(from.Partitions)), Compacted: isCompacted(theirs)}
	if err = cmp.Or(from.Err, err); err != nil {
		return topic, err
	}
	settings := topicSettings{source: theirs, replicas: to.Partitions.NumReplicas(), relax: !l.sameOffsets}
	switch {
	case view.finished[name]:
		return topic, errSwitched
	case l.belongsToTarget(valueOf(theirs, config.MirrorSource), from.ID, valueOf(view.ours[name].Configs, config.MirrorSource)):
		return topic, l.explainMark(from, valueOf(theirs, config.MirrorSource), view)
	case !view.target.Topics.Has(name):
		exposed := view.exposure(name)
		if exposed != nil && !errors.Is(exposed, errAwaitsACLs) {
			return topic, exposed
		}
		settings.target = view.defaults()
		settings.replicas = cmp.Or(max(l.options.ReplicationFactor, 0), min(from.Partitions.NumReplicas(), len(view.target.Brokers)))
		topic.MirrorID, err = l.create(ctx, from, settings)
		return topic, cmp.Or(err, exposed)
	}
	if settings.target, err = view.ours.of(name); err != nil {
		return topic, err
	}
	if err := l.checkIdentity(ctx, topic, settings.target, view); err != nil {
		return topic, err
	}
	// This precedes the settings, which would lift the fence of an earlier switch.
	exposed := view.exposure(name)
	if exposed != nil && !errors.Is(exposed, errAwaitsACLs) {
		return topic, exposed
	}
	if err := l.addPartitions(ctx, from, to); err != nil {
		return topic, err
	}
	if err := l.updateSettings(ctx, name, settings); isTemporary(err) {
		round.pending = true
	} else if err != nil {
		round.failed = append(round.failed, fmt.Errorf("topic %s: its settings can't be copied: %w", name, err))
	}
	if valueOf(settings.target, config.MirrorPaused) == "true" {
		return topic, errPaused
	}
	return topic, exposed
}

// belongsToTarget reports whether the source's topic is itself a mirror of the target's. theirs and
// ours are the mirror.source values on the source and the target. Copying such a topic would
// restore a topic that was deleted on the target, or duplicate its records.
//
// The result is false if the two topics are mirrors of each other. That happens only if an earlier
// release was killed during a switch, and that switch can then be repeated.
func (l *Link) belongsToTarget(theirs string, id kadm.TopicID, ours string) bool {
	return strings.HasPrefix(theirs, l.targetID+"/") && ours != SourceOf(l.sourceID, id)
}

// explainMark returns why a topic for which belongsToTarget is true is not copied. mark is its
// mirror.source. That is genuine if it names a topic that the target has, or if a switch has set it.
func (l *Link) explainMark(from kadm.TopicDetail, mark string, view topicView) error {
	if to, exists := view.target.Topics[from.Topic]; exists && mark == SourceOf(l.targetID, to.ID) {
		return errSwitched
	}
	history, err := view.switches()
	if err != nil {
		return fmt.Errorf("%w (%w)", errMarked, err)
	}
	if c, known := history.moved[from.Topic]; known && c.Source == SourceOf(l.sourceID, from.ID) && mark == c.owner.finalSource(*c.movedTopic) {
		return errSwitched
	}
	return errMarked
}

// checkIdentity checks that the target's topic is the mirror of the source's topic, and not an
// unrelated topic of the same name. The mirror must not change the settings or ACLs of an unrelated
// topic.
func (l *Link) checkIdentity(ctx context.Context, topic follow.Topic, ours []kadm.Config, view topicView) error {
	if l.sameOffsets {
		source := SourceOf(l.sourceID, topic.ID)
		switch actual := valueOf(ours, config.MirrorSource); {
		case actual == source:
			return l.noteMirror(ctx, topic)
		case actual == replacingSchemas:
			return l.replaceSchemas(ctx, topic)
		case actual == "":
			theirs, _ := view.theirs.of(topic.Name) // syncTopic has checked the error
			return l.adoptOrdinary(ctx, topic, valueOf(theirs, config.MirrorSource) != "")
		case strings.HasSuffix(actual, "/"+movedAway):
			return movedError(actual)
		case mirrorState(ours, source) == stateRecreated:
			return fmt.Errorf("%w: the target's topic is a mirror of %s, and may hold the only copy of the old records; the new topic is not copied while it exists", follow.ErrRecreated, actual)
		default:
			return fmt.Errorf("the target's topic is a mirror of %s", actual)
		}
	}
	if before, ok := l.followed[topic.Name]; ok && before.ID == topic.ID && before.MirrorID == topic.MirrorID {
		return nil
	}
	resumer, err := view.resumer()
	if err != nil {
		return err
	}
	starts := resumer.Resume(ctx, topic)
	for index := range min(topic.Partitions, int32(len(view.target.Topics[topic.Name].Partitions))) {
		// A diverged partition still belongs to this topic, and the copier reports it.
		if err := starts[follow.Partition{Topic: topic.Name, Index: index}].Err; err != nil && !errors.Is(err, follow.ErrDiverged) {
			return fmt.Errorf("partition %d: %w", index, err)
		}
	}
	return nil
}

// movedError returns the error for a topic that was switched to a cluster that assigns its own
// offsets. The offsets no longer match, so the old topic can't become a mirror of the new one.
// mirrorSource is the old topic's mirror.source.
func movedError(mirrorSource string) error {
	return fmt.Errorf("the target has the old copy from before the switch to cluster %s, which assigned other offsets, so it can't be continued: "+
		"delete the topic at the target so that it is copied again, which is safe once that switch has finished", strings.TrimSuffix(mirrorSource, "/"+movedAway))
}

// create creates the mirror of a topic, and returns its ID.
func (l *Link) create(ctx context.Context, from kadm.TopicDetail, settings topicSettings) ([16]byte, error) {
	l.reportRemarks(from.Topic, settings)
	want := settings.initial()
	if l.sameOffsets {
		want[config.MirrorSource] = SourceOf(l.sourceID, from.ID)
		if err := l.recordOrigin(ctx, follow.Topic{Name: from.Topic, ID: from.ID, Partitions: int32(len(from.Partitions))}); err != nil {
			return [16]byte{}, err
		}
	}
	for {
		maps.DeleteFunc(want, func(key, value string) bool { return l.rejected[topicSetting{from.Topic, key, value}] != nil })
		configs := map[string]*string{}
		for key, value := range want {
			configs[key] = &value
		}
		response, err := l.target.CreateTopic(ctx, int32(len(from.Partitions)), int16(settings.replicas), configs, from.Topic)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return response.ID, errPending
		}
		if err == nil || !l.noteRejected(from.Topic, err, response.ErrMessage, want) {
			return response.ID, withMessage(err, response.ErrMessage)
		}
	}
}

func (l *Link) reportRemarks(topic string, settings topicSettings) {
	_, remarks := settings.wanted()
	for _, remark := range remarks {
		l.notify("topic %s: %s", topic, remark)
	}
}

// setting is a key with its value.
type setting struct{ key, value string }

// topicSetting is a setting of one topic. Whether it is valid can depend on the topic's others.
type topicSetting struct{ topic, key, value string }

// noteRejected finds the setting in sent that the target's error message names, and records it so
// that it is not sent again. It reports whether it found one. One key may be a substring of
// another, so the longest match wins.
func (l *Link) noteRejected(topic string, err error, message string, sent map[string]string) bool {
	if !errors.Is(err, kerr.InvalidConfig) && !errors.Is(err, kerr.InvalidRequest) {
		return false
	}
	named := ""
	for _, key := range slices.Sorted(maps.Keys(sent)) {
		if strings.Contains(message, key) && key != config.MirrorSource && len(key) > len(named) {
			named = key
		}
	}
	if named != "" {
		l.rejected[topicSetting{topic, named, sent[named]}] = withMessage(err, message)
		l.notify("%s=%s is not copied: the target rejects it: %s", named, sent[named], message)
	}
	return named != ""
}

func withMessage(err error, message string) error {
	if err == nil || message == "" {
		return err
	}
	return fmt.Errorf("%w: %s", err, message)
}

func (l *Link) addPartitions(ctx context.Context, from, to kadm.TopicDetail) error {
	missing := len(from.Partitions) - len(to.Partitions)
	if missing <= 0 {
		return nil
	}
	responses, err := l.target.UpdatePartitions(ctx, len(from.Partitions), from.Topic)
	if err == nil {
		err = withMessage(responses[from.Topic].Err, responses[from.Topic].ErrMessage)
	}
	switch {
	case errors.Is(err, kerr.InvalidPartitions):
		return errPending // they exist already
	case err != nil:
		return fmt.Errorf("%d partitions can't be added: %w", missing, err)
	}
	return nil
}

// updateSettings gives a mirror the settings of its source, as far as the target accepts them.
// A key that the target does not have at all is reported, but is not a failure.
func (l *Link) updateSettings(ctx context.Context, topic string, settings topicSettings) (failed error) {
	l.reportRemarks(topic, settings)
	for changes := settings.changes(); ; {
		sent := map[string]string{}
		changes = slices.DeleteFunc(changes, func(c kadm.AlterConfig) bool {
			if c.Value == nil {
				return false
			}
			err := l.rejected[topicSetting{topic, c.Name, *c.Value}]
			if slices.ContainsFunc(settings.target, func(known kadm.Config) bool { return known.Key == c.Name }) {
				failed = errors.Join(failed, err)
			}
			return err != nil
		})
		for _, c := range changes {
			if c.Value != nil {
				sent[c.Name] = *c.Value
			}
		}
		if len(changes) == 0 {
			return failed
		}
		responses, err := l.target.AlterTopicConfigs(ctx, changes, topic)
		message := ""
		if err == nil && len(responses) > 0 {
			err, message = responses[0].Err, responses[0].ErrMessage
		}
		if err == nil {
			l.reportReplaced(topic, settings.target, changes)
		}
		// To shorten the retention of a protected topic, the source has lifted its protection too.
		if isBlockedByProtection(err, message) && isProtected(settings.source) && sent[config.DeletionProtection] == "" {
			if err := alter(ctx, l.targetClient, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: config.DeletionProtection}}, []string{topic}); err != nil {
				return errors.Join(failed, err)
			}
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: config.DeletionProtection, Value: new("true")})
			settings.target = slices.DeleteFunc(slices.Clone(settings.target), func(c kadm.Config) bool { return c.Key == config.DeletionProtection })
			continue
		}
		if !l.noteRejected(topic, err, message, sent) {
			return errors.Join(failed, withMessage(err, message))
		}
	}
}
