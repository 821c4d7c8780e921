package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/broker/base/quote"
	"odradek/internal/admin/groups"
)

// A service that ignores failed writes continues after an undo, without the output that the fence has
// rejected. A group that may have read input behind the fence is therefore unsettled. The journal lists it
// until it is rewound, the operator accepts its position, or a later switch gives it the earlier one.
//
// An undo rewinds only the groups that the operator names. It can't tell a service from a plain reader,
// and a consumer that assigns its own partitions is no member, so its next commit would revert the rewind.

// commitDelay is how long an undo waits for the commits of consumers that it can't see. It exceeds the
// default of auto.commit.interval.ms.
const commitDelay = 6 * time.Second

const acceptAdvice = "run odradek mirror switch --from SOURCE --undo --execute --accept-skipped-input GROUPS"

// ErrUnsettled is wrapped by the error of an undo after which groups may skip input.
var ErrUnsettled = errors.New("groups may have read input while their output was rejected")

// groupChoice selects the unsettled groups to rewind, and those whose positions are accepted.
type groupChoice struct{ rewind, accept *regexp.Regexp }

// isUnsettled reports whether a group may have to return to its position in e.Groups.
func (e *switchEntry) isUnsettled(group string) bool {
	return e.Phase != undone || e.Unchecked || slices.Contains(e.Unsettled, group)
}

// hasUnsettled reports whether any group may have to.
func (e *switchEntry) hasUnsettled() bool {
	return e.Groups != nil && (e.Phase.undecided() || e.Phase == aborted || e.Unchecked || len(e.Unsettled) > 0)
}

// settle applies a choice to the unsettled groups of an undone switch, and records those that remain. If
// any do, the error wraps ErrUnsettled.
func (j switchLog) settle(ctx context.Context, id string, choice groupChoice) (rewound []string, err error) {
	h, err := j.read(ctx)
	if err != nil {
		return nil, unchecked(err)
	}
	e := h.find(id)
	if e == nil || !e.hasUnsettled() {
		return nil, nil
	}
	var found map[string]*unsettledGroup
	var hasOthers bool
	find := func(ctx context.Context) (err error) {
		found, hasOthers, err = findUnsettled(ctx, j.client, e, h.claimed(e), choice.accept)
		return err
	}
	if err = j.timeout.retry(ctx, find); err == nil && e.Unchecked && hasOthers {
		pause.For(ctx, commitDelay)
		err = j.timeout.retry(ctx, find)
	}
	if err != nil {
		return nil, unchecked(err)
	}
	var remaining, shown []string
	var failures []error
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if matches(choice.rewind, name) {
			err := j.timeout.retry(ctx, func(ctx context.Context) error { return found[name].rewind(ctx, j.client) })
			if err == nil {
				rewound = append(rewound, name)
				continue
			}
			failures = append(failures, fmt.Errorf("group %s was not rewound: %w", quote.Line(name), err))
		}
		remaining, shown = append(remaining, name), append(shown, quote.Line(name))
	}
	if _, err := j.append(ctx, switchEntry{Switch: id, Phase: undone, Unsettled: remaining}); err != nil {
		return rewound, unchecked(err)
	}
	if len(remaining) == 0 {
		return rewound, nil
	}
	advice := fmt.Errorf("%w: %s.\nThe next switch has them repeat that input. To stay on the source, stop the services that ignore failed writes, "+
		"and run odradek mirror switch --from SOURCE --undo --execute --rewind GROUPS\nFor groups that have lost no output, %s", ErrUnsettled, strings.Join(shown, "; "), acceptAdvice)
	return rewound, errors.Join(append([]error{advice}, failures...)...)
}

func unchecked(err error) error {
	return fmt.Errorf("%w, and checking them failed: %v: run odradek mirror switch --from SOURCE --undo --execute", ErrUnsettled, err)
}

// unsettledGroup holds what a rewind commits, or why it is impossible.
type unsettledGroup struct {
	groups.Group
	offsets  kadm.Offsets
	obstacle error
}

func (g *unsettledGroup) rewind(ctx context.Context, client *kgo.Client) error {
	if g.obstacle != nil {
		return permanentError{g.obstacle}
	}
	return groups.Commit(ctx, client, g.Group, g.offsets)
}

// findUnsettled returns the groups that are still unsettled in these topics of a switch, and reports
// whether it has examined others.
func findUnsettled(ctx context.Context, client *kgo.Client, e *switchEntry, moved []movedTopic, accepted *regexp.Regexp) (found map[string]*unsettledGroup, hasOthers bool, err error) {
	logs, err := readFencedLogs(ctx, client, e, moved)
	if err != nil {
		return nil, false, err
	}
	known := setOf(e.Unsettled)
	for topic := range logs.topics {
		for group := range e.Groups.Positions[topic] {
			known[group] = true
		}
	}
	source, err := readSourceGroups(ctx, client, slices.Collect(maps.Keys(known)), func(name string) bool { return e.isUnsettled(name) && !matches(accepted, name) })
	if err != nil || len(source.positions) == 0 {
		return nil, false, err
	}
	commits, err := watchCommits(ctx, client)
	if err != nil {
		return nil, false, err
	}
	for p := range commits.next {
		commits.next[p] = min(commits.next[p], e.Groups.Commits[p.Index])
	}
	if err := commits.update(ctx); err != nil {
		return nil, false, err
	}
	found = map[string]*unsettledGroup{}
	for name, response := range source.positions {
		if commits.isTransactional(name) {
			continue
		}
		listed, isListed := source.listed[name] // A listing may be incomplete.
		group := groups.Group{Group: name, Type: listed.Type}
		switch err := cmp.Or(response.Err, response.Fetched.Error()); {
		case err == nil:
			if g := logs.examine(group, response.Fetched, listed.HasMembers() || !isListed); g != nil {
				found[name] = g
			}
		case errors.Is(err, kerr.GroupIDNotFound):
		case !isPermanent(err):
			return nil, false, fmt.Errorf("group %s: %w", name, err)
		case known[name]:
			found[name] = &unsettledGroup{obstacle: err}
		}
	}
	return found, len(found) < len(source.positions), nil
}

// fencedLogs describes the topics that a switch had fenced, and their groups' positions before that.
type fencedLogs struct {
	topics       topicSet
	starts, ends offsetSet
	before       positionSet
}

func readFencedLogs(ctx context.Context, client *kgo.Client, e *switchEntry, moved []movedTopic) (logs fencedLogs, err error) {
	all, err := listTopics(ctx, client, nameFilter(e.names()...))
	if err != nil {
		return logs, err
	}
	logs.topics, logs.before = topicSet{}, e.Groups.positionSet()
	for _, topic := range moved {
		if info, exists := all[topic.Name]; exists && strings.HasSuffix(topic.Source, SourceOf("", info.id)) {
			logs.topics[topic.Name] = info
		}
	}
	if logs.starts, err = listOffsets(ctx, client, logs.topics, logStart); err == nil {
		logs.ends, err = listOffsets(ctx, client, logs.topics, highWatermark)
	}
	return logs, err
}

// examine returns nil if a group has read nothing since the fence. A running group may have read more
// than it has committed, so it only has to have had input.
func (l fencedLogs) examine(group groups.Group, current kadm.OffsetResponses, running bool) *unsettledGroup {
	g := &unsettledGroup{Group: group}
	for _, p := range l.ends.partitions() {
		if current[p.Topic] == nil {
			continue
		}
		at, _ := current.Lookup(p.Topic, p.Index)
		before, known := l.before[positionID{group.Group, p}]
		if !known {
			before.At = l.starts[p]
		}
		advanced := at.At > before.At || group.Type == groups.Share && at.At == before.At && at.Metadata != before.Metadata
		switch {
		case advanced && before.At < l.starts[p]:
			g.obstacle = fmt.Errorf("the source has deleted its input in %s", p)
		case running && before.At < l.ends[p]:
			g.obstacle = cmp.Or(g.obstacle, errors.New("it has members: stop them first"))
		case advanced:
			g.offsets.Add(kadm.Offset{Topic: p.Topic, Partition: p.Index, At: before.At, LeaderEpoch: -1, Metadata: before.Metadata})
		}
	}
	if g.obstacle == nil && len(g.offsets) == 0 {
		return nil
	}
	return g
}

// sourceGroups holds the source's groups, and the positions of some of them.
type sourceGroups struct {
	listed    map[string]groups.Listed
	positions kadm.FetchOffsetsResponses
}

// readSourceGroups reads the positions of the selected groups, among those that are listed or known.
func readSourceGroups(ctx context.Context, client *kgo.Client, known []string, selects func(string) bool) (sourceGroups, error) {
	listed, err := groups.ListByID(ctx, client)
	if err != nil {
		return sourceGroups{}, fmt.Errorf("groups of the source: %w", err)
	}
	var typed []groups.Group
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(known, maps.Keys(listed))))) {
		if selects(name) {
			typed = append(typed, groups.Group{Group: name, Type: listed[name].Type})
		}
	}
	if len(typed) == 0 {
		return sourceGroups{listed, kadm.FetchOffsetsResponses{}}, nil
	}
	return sourceGroups{listed, groups.Positions(ctx, client, typed)}, nil
}
