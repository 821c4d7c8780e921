package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/config"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/transact"
)

// The values of [TopicState.State].
const (
	stateMirror    = "mirror"
	statePaused    = "paused"
	stateCopied    = "copied"
	stateMissing   = "missing"
	stateOrdinary  = "ordinary"
	stateRecreated = "recreated"
)

// topicOffsets describes how far a topic is copied, as read from the two clusters.
type topicOffsets struct {
	name       string
	state      string
	source     string // the expected mirror.source of its mirror
	targetID   [16]byte
	partitions []partitionOffsets
}

type partitionOffsets struct {
	follow.Partition
	source, target       follow.Bounds
	sourceErr, targetErr error
	// copied is the source offset before which the partition is copied, or -1 if it is unknown.
	copied   int64
	progress *transact.Progress // only if the target has its own offsets
}

// readOffsets reads how far topics are copied. It needs no running copier, and changes nothing.
func (l *Link) readOffsets(ctx context.Context, topics []string) ([]topicOffsets, error) {
	source, err := l.source.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	target, err := l.target.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	present := slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return !target.Has(name) })
	// Read the source's log start offsets before the target's progress. In the opposite order,
	// records that were copied and then deleted between the two reads would look like a gap.
	theirs, err := follow.ListBounds(ctx, l.sourceClient, topics)
	if err = cmp.Or(err, theirs.Unreachable); err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	var settings describedSettings
	var stored map[follow.Partition]*transact.Progress
	if l.sameOffsets {
		settings, err = describeSettings(ctx, l.targetClient, present)
	} else {
		stored, err = l.positions.Load(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	ours, err := follow.ListBounds(ctx, l.targetClient, present)
	if err = cmp.Or(err, ours.Unreachable); err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	all := make([]topicOffsets, len(topics))
	for i, name := range topics {
		t := topicOffsets{name: name, state: stateMissing, source: SourceOf(l.sourceID, source[name].ID), targetID: target[name].ID}
		if target.Has(name) {
			t.state = mirrorState(settings[name].Configs, t.source)
		}
		for index := range int32(len(source[name].Partitions)) {
			p := partitionOffsets{Partition: follow.Partition{Topic: name, Index: index}, copied: -1}
			p.source, p.sourceErr = theirs.Of(p.Partition)
			p.target, p.targetErr = ours.Of(p.Partition)
			switch progress := stored[p.Partition]; {
			case l.sameOffsets && p.targetErr == nil && t.state != stateRecreated:
				p.copied = p.target.End
			case progress == nil || !target.Has(name) || !progress.Matches([16]byte{}, t.targetID):
			case progress.Matches(source[name].ID, t.targetID):
				p.copied, p.progress, t.state = progress.Next, progress, stateCopied
			default:
				t.state = stateRecreated
			}
			t.partitions = append(t.partitions, p)
		}
		all[i] = t
	}
	return all, nil
}

// mirrorState classifies a target's topic by its settings. source is the expected mirror.source.
func mirrorState(settings []kadm.Config, source string) string {
	cluster, _, _ := strings.Cut(source, "/")
	switch actual := valueOf(settings, config.MirrorSource); {
	case actual == "":
		return stateOrdinary
	case actual != source && strings.HasPrefix(actual, cluster+"/") && actual != cluster+"/moved":
		return stateRecreated
	case valueOf(settings, config.MirrorPaused) == "true":
		return statePaused
	}
	return stateMirror
}
