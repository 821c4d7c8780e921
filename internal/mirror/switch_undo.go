package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/config"
)

// ErrNothingToUndo is returned by UndoSwitch if no switch of the selected topics is incomplete.
var ErrNothingToUndo = errors.New("no switch of these topics is incomplete")

// UndoOptions configure UndoSwitch.
type UndoOptions struct {
	Selection Selection
	// Wait is how long an operation is retried while the source is not ready.
	Wait time.Duration
	// Execute must be set for anything to be changed.
	Execute bool
	// Rewind and Accept select unsettled groups, as comma-separated regular expressions. The first
	// return to their positions from before the switch, and the others keep their current ones.
	Rewind, Accept string
}

// UndoResult describes what UndoSwitch has done or, without Execute, would do.
type UndoResult struct {
	Topics  []string
	Rewound []string
	// Unsettled lists the groups that an earlier undo has found. It is set only without Execute.
	Unsettled []string
}

// UndoSwitch makes the source writable again after a switch was killed, and settles the groups of
// switches that were undone. It needs only the source. The error wraps [ErrUnsettled] while such
// groups remain. A committed switch can't be undone: the error then wraps [ErrCommitted].
func UndoSwitch(ctx context.Context, source []kgo.Opt, o UndoOptions) (result UndoResult, err error) {
	var choice groupChoice
	if choice.rewind, err = wholeNames(o.Rewind); err != nil {
		return result, fmt.Errorf("--rewind %q: %w", o.Rewind, err)
	}
	if choice.accept, err = wholeNames(o.Accept); err != nil {
		return result, fmt.Errorf("--accept-skipped-input %q: %w", o.Accept, err)
	}
	client, err := kgo.NewClient(source...)
	if err != nil {
		return result, err
	}
	defer client.Close()
	log := switchLog{client, source, retryTimeout(o.Wait)}
	h, err := log.read(ctx)
	if err != nil {
		return result, err
	}
	incomplete, err := log.incomplete(ctx, h, o.Selection)
	if err != nil {
		return result, err
	}
	var errs []error
	var lifted []*switchEntry
	for _, e := range incomplete {
		winner := e
		if o.Execute {
			winner, err = log.abort(ctx, e)
		}
		switch {
		case err != nil:
			return result, err
		case winner != nil && (o.Execute || e.Phase == committed):
			errs = append(errs, fmt.Errorf("%s: %w: repeat odradek mirror switch --execute to finish it", summarize(e.names()), ErrCommitted))
		default:
			lifted = append(lifted, e)
		}
	}
	for _, e := range h.switches {
		selected := slices.ContainsFunc(h.claimed(e), func(t movedTopic) bool { return o.Selection.Topic(t.Name) })
		if selected && e.hasUnsettled() && !slices.Contains(incomplete, e) {
			lifted = append(lifted, e)
		}
	}
	if len(lifted)+len(errs) == 0 {
		return result, ErrNothingToUndo
	}
	for _, e := range lifted {
		result.Topics = append(result.Topics, e.names()...)
		if !o.Execute {
			result.Unsettled = append(result.Unsettled, e.Unsettled...)
			continue
		}
		rewound, err := log.settle(ctx, e.Switch, choice)
		if result.Rewound = append(result.Rewound, rewound...); err != nil {
			errs = append(errs, fmt.Errorf("producers can write to the source again (%s), but %w", summarize(e.names()), err))
		}
	}
	return result, errors.Join(errs...)
}

// incomplete returns the switches of the selected topics that are neither finished nor undone. It
// also returns undone switches whose topics are still read-only, which happens if a delayed request
// set the fence after the undo.
func (j switchLog) incomplete(ctx context.Context, h *switchHistory, selection Selection) ([]*switchEntry, error) {
	var topics topicSet
	err := j.timeout.retry(ctx, func(ctx context.Context) (err error) {
		topics, err = describeTopics(ctx, j.client, func(name string) bool { return selection.Topic(name) && h.claims[name].owner != nil }, config.MirrorSource)
		return err
	})
	found, seen := h.open(selection.Topic), map[*switchEntry]bool{}
	for _, name := range topics.names() {
		if e := h.claims[name].owner; e.Phase == undone && !seen[e] && strings.HasPrefix(topics[name].mirrorSource(), switchingPrefix) {
			found, seen[e] = append(found, e), true
		}
	}
	return found, err
}
