package desired

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/permission"
	"odradek/internal/admin/groups"
)

// readGroups returns the settings of the named groups and, if all is set, of the others that the
// prefixes cover. A single broker can't list those.
func (c Cluster) readGroups(ctx context.Context, names []string, all bool) (map[string]groups.Settings, error) {
	if client, ok := c.Brokers.(*kgo.Client); ok && all {
		others, err := groups.Configurable(ctx, client)
		if err != nil {
			return nil, err
		}
		names = append(names, slices.DeleteFunc(others, func(name string) bool { return !c.covers(name) })...)
	}
	slices.Sort(names)
	return groups.ReadSettings(ctx, c.Brokers, slices.Compact(names)...)
}

func (c Cluster) exportGroups(ctx context.Context, s *State) error {
	all, err := c.readGroups(ctx, nil, true)
	s.groups = map[string]map[string]string{}
	for _, name := range sortedKeys(all) {
		switch g := all[name]; {
		case isDenied(g.Err):
			s.Denied = append(s.Denied, "the settings of group "+name)
		case g.Err != nil:
			return fmt.Errorf("group %s: %w", name, g.Err)
		case len(g.Values) > 0:
			s.groups[name] = g.Values
		}
	}
	return err
}

func (p *planner) planGroups(ctx context.Context) error {
	have, err := p.readGroups(ctx, sortedKeys(p.want.groups), p.prunes(Groups))
	if err != nil {
		return err
	}
	for _, name := range sortedKeys(have) {
		o, old := object{"group", name}, have[name]
		switch want, isListed := p.want.groups[name]; {
		case !isListed && isDenied(old.Err):
			p.note(o, "not pruned, because this user may not read its settings")
		case isDenied(old.Err):
			return permission.Missing(permission.OnGroup(name, permission.DescribeConfigs))
		case old.Err != nil:
			return fmt.Errorf("%s: %w", o, old.Err)
		case isListed:
			if changes, details := p.diffConfig(o, old.Values, want); len(changes) > 0 {
				p.configureGroup(o, changes, details)
			}
		case len(old.Values) > 0:
			if err := p.pruneGroup(ctx, o, old.Values); err != nil {
				return fmt.Errorf("%s: %w", o, err)
			}
		}
	}
	return nil
}

func (p *planner) configureGroup(o object, changes map[string]*string, details []string) {
	p.need(permission.OnGroup(o.name, permission.AlterConfigs))
	p.addValidated("update", o, details, func(ctx context.Context, validateOnly bool) error {
		return groups.AlterSettings(ctx, p.Brokers, o.name, changes, validateOnly)
	})
}

// pruneGroup resets a group's settings, unless a mirror may have copied them.
func (p *planner) pruneGroup(ctx context.Context, o object, values map[string]string) error {
	if isMirrored, err := p.readsMirror(ctx, o.name); err != nil || isMirrored {
		p.note(o, "not pruned, because it reads a mirror topic")
		return err
	}
	resets := map[string]*string{}
	var details []string
	for _, key := range sortedKeys(values) {
		resets[key], details = nil, append(details, key+": "+values[key]+" -> (default)")
	}
	p.configureGroup(o, resets, details)
	return nil
}

// readsMirror reports whether a group that readGroups has listed has a position in a mirror topic.
func (c Cluster) readsMirror(ctx context.Context, id string) (bool, error) {
	client := c.Brokers.(*kgo.Client)
	g, err := groups.Describe(ctx, client, id)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	positions, err := groups.Committed(ctx, client, g)
	if err != nil {
		return false, err
	}
	topics, err := c.readTopics(ctx, func(name string) bool { return positions[name] != nil })
	return slices.ContainsFunc(sortedKeys(topics), func(name string) bool { return topics[name].isMirror }), err
}
