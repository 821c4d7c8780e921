package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/internal/admin/groups"
)

// Unlike a mirror topic, a group on the target may be in use there. So a key follows the source only
// while the target has the value on which both clusters last agreed, which the state topic records.

const groupSettingsPrefix = "group-settings/"

// groupSettings is the comparison of a group's settings.
type groupSettings struct {
	group   string
	changes map[string]*string // for the target; nil resets a key
	// agreed is what to record once the changes are made, or nil if that is already recorded.
	agreed map[string]string
	notes  []string
	err    error
}

// groupsWithSettings returns the selected groups whose settings are copied. It includes those that
// have no position yet, because share.auto.offset.reset decides whether they get waiting records.
func (l *Link) groupsWithSettings(ctx context.Context, v groupView) ([]string, error) {
	names, err := groups.Configurable(ctx, l.sourceClient)
	if err != nil {
		return nil, fmt.Errorf("groups of the source: %w", err)
	}
	for _, key := range slices.Concat(l.store.Keys(groupSettingsPrefix), l.reverse.Keys(groupSettingsPrefix)) {
		names = append(names, strings.TrimPrefix(key, groupSettingsPrefix))
	}
	if names = slices.DeleteFunc(names, func(name string) bool { return !l.options.Selection.Group(name) }); len(names) == 0 {
		return nil, nil
	}
	existing, err := l.targetGroups(ctx)
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		there, exists := existing[name]
		isUsed := hasPosition(v.source[name]) || exists && (there.HasMembers() || there.Type != v.groups[name].Type || hasPosition(v.target[name]))
		return isUsed && len(v.positions[name]) == 0 && !slices.Contains(l.options.Selection.namedGroups, name)
	}), err
}

func hasPosition(group kadm.FetchOffsetsResponse) bool {
	return slices.ContainsFunc(group.Fetched.Sorted(), func(at kadm.OffsetResponse) bool { return at.At >= 0 })
}

// compareGroupSettings changes nothing. The state topics must have been read before it is called,
// or a mirror in each direction could revert the other's change.
func (l *Link) compareGroupSettings(ctx context.Context, v groupView) (all []groupSettings, err error) {
	names, err := l.groupsWithSettings(ctx, v)
	if err != nil {
		return nil, err
	}
	theirs, err := groups.ReadSettings(ctx, l.sourceClient, names...)
	if err != nil {
		return nil, fmt.Errorf("settings of the source's groups: %w", err)
	}
	ours, err := groups.ReadSettings(ctx, l.targetClient, names...)
	if err != nil {
		return nil, fmt.Errorf("settings of the target's groups: %w", err)
	}
	for _, name := range names {
		g := groupSettings{group: name}
		switch source, target := theirs[name], ours[name]; {
		case isPermanent(source.Err):
			g.notes = []string{fmt.Sprintf("any settings of group %s are not copied, because that needs DescribeConfigs on it at the source: %v", name, source.Err)}
		case source.Err != nil, target.Err != nil && len(source.Values) > 0:
			g.err = cmp.Or(source.Err, target.Err)
		case target.Err == nil:
			g.merge(l, source, target)
		}
		all = append(all, g)
	}
	return all, nil
}

// merge decides which of the source's values the target gets.
func (g *groupSettings) merge(l *Link, source, target groups.Settings) {
	var last, opposite map[string]string
	l.store.Get(groupSettingsPrefix+g.group, &last)
	l.reverse.Get(groupSettingsPrefix+g.group, &opposite)
	keys := slices.AppendSeq(slices.Collect(maps.Keys(source.Values)), maps.Keys(target.Values))
	slices.Sort(keys)
	g.changes, g.agreed = map[string]*string{}, map[string]string{}
	for _, key := range slices.Compact(keys) {
		want, have := source.Values[key], target.Values[key]
		switch isCopy := have == last[key] || have != "" && have == opposite[key]; {
		case have == want:
		case !isCopy:
			g.notes = append(g.notes, fmt.Sprintf("group %s keeps %s=%q, which was set on the target; the source has %q", g.group, key, have, want))
			want = last[key]
		case want == "":
			g.changes[key] = nil
		default:
			g.changes[key] = &want
		}
		if want != "" {
			g.agreed[key] = want
		}
	}
	// Without its owner, a queue would get the permissions of the mirror's user.
	handedOver := target.Owner != "" && target.Owner != source.Owner && target.Owner == last[config.DeadLetterOwner]
	if source.Owner != "" && l.sameOffsets {
		if g.agreed[config.DeadLetterOwner] = source.Owner; len(g.changes) > 0 || handedOver {
			g.changes[config.DeadLetterOwner] = &source.Owner
		}
	}
	if maps.Equal(g.agreed, last) {
		g.agreed = nil
	}
}

func (g groupSettings) apply(ctx context.Context, l *Link, validateOnly bool) error {
	err := g.err
	if len(g.changes) > 0 {
		err = groups.AlterSettings(ctx, l.targetClient, g.group, g.changes, validateOnly)
	}
	if errors.Is(err, kerr.GroupAuthorizationFailed) {
		return fmt.Errorf("the user of the target needs DescribeConfigs and AlterConfigs on it: %w", err)
	} else if err != nil {
		return fmt.Errorf("its settings can't be copied: %w", err)
	}
	return nil
}

// syncGroupSettings copies the settings of groups, and adds their failures to v.failed.
func (l *Link) syncGroupSettings(ctx context.Context, v groupView) error {
	if len(l.Topics()) == 0 {
		return nil
	}
	all, err := l.compareGroupSettings(ctx, v)
	if err != nil {
		return err
	}
	state := map[string]any{}
	for _, g := range all {
		for _, note := range g.notes {
			l.notify("%s", note)
		}
		if err := g.apply(ctx, l, false); err != nil {
			v.failed[g.group] = err
		} else if g.agreed != nil {
			state[groupSettingsPrefix+g.group] = g.agreed
		}
	}
	return cmp.Or(ctx.Err(), l.saveState(ctx, state))
}
