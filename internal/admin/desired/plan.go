package desired

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/permission"
	"odradek/internal/admin/topicinfo"
)

// Change is one difference between a file and a cluster.
type Change struct {
	Action  string   `json:"action"` // create, update or delete
	Kind    string   `json:"kind"`   // topic, group, acl, quota or schema
	Name    string   `json:"name"`
	Details []string `json:"details,omitempty"`
	Done    bool     `json:"done"`
}

// Plan holds the changes that make a cluster match a file, in the order of their execution.
type Plan struct {
	Changes []Change `json:"changes"`
	// Notes describe differences that the plan leaves, and changes that could not be validated.
	Notes []string `json:"notes"`
	// Problems are the reasons why the plan cannot be executed.
	Problems []string `json:"problems"`
	steps    []step
}

// A step makes one change, or a batch of consecutive ones.
type step struct {
	what    string
	changes int
	run     func(context.Context) error
	// undoPrevious, if not nil, reverts the change before this step if this step fails.
	undoPrevious func(context.Context) error
}

// Options control how a plan is made.
type Options struct {
	// Prune lists the kinds of things to delete if the file does not have them.
	Prune []string
	// DryRun lets a user without the permission to make a change still see it in the plan.
	DryRun bool
	// Wait is how long each request is retried while the cluster is not ready.
	Wait time.Duration
	// Spared, if set, returns the topics that must not be pruned, each with the reason.
	Spared func(context.Context) (map[string]string, error)
}

// planner holds the inputs of a plan while it is built.
type planner struct {
	Cluster
	Options
	want        *State
	plan        Plan
	validations []validation
	// needs holds the permissions for the changes of the plan.
	needs []permission.Need
}

// A request makes a change or, with validateOnly, has the cluster check it.
type request func(ctx context.Context, validateOnly bool) error

type validation struct {
	object
	send request
}

// Plan compares the cluster with want. It changes nothing.
func (c Cluster) Plan(ctx context.Context, want *State, o Options) (*Plan, error) {
	p := &planner{Cluster: c, Options: o, want: want, plan: Plan{Changes: []Change{}, Notes: []string{}, Problems: []string{}}}
	// Schemas come first, because not all of them can be validated, and a topic may require one. ACLs
	// come last, because they can remove the user's own permissions.
	if err := p.compare(ctx, Schemas, Topics, Groups, Quotas, ACLs); err != nil {
		return nil, err
	}
	if err := p.checkPermissions(ctx); err != nil {
		return nil, err
	}
	for _, v := range p.validations {
		switch err := p.retry(ctx, func(ctx context.Context) error { return v.send(ctx, true) }); {
		case err == nil:
		case o.DryRun && isDenied(err):
			p.note(v.object, "not validated, because this user may not make the change")
		case errors.As(err, new(*kerr.Error)) && !kerr.IsRetriable(err):
			p.problem(v.object, "%v", err)
		default:
			return nil, fmt.Errorf("validating %s: %w", v.object, err)
		}
	}
	return &p.plan, nil
}

// checkPermissions also covers the changes that a cluster can't validate: deletions of topics, and ACLs.
func (p *planner) checkPermissions(ctx context.Context) error {
	client, ok := p.Brokers.(*kgo.Client)
	if !ok {
		return nil
	}
	err := permission.Require(ctx, client, p.needs...)
	switch {
	case !errors.As(err, new(permission.Missing)):
		return err
	case p.DryRun:
		p.plan.Notes = append(p.plan.Notes, "for --execute, "+err.Error())
	default:
		p.plan.Problems = append(p.plan.Problems, err.Error())
	}
	return nil
}

func (p *planner) need(needs []permission.Need) { p.needs = append(p.needs, needs...) }

// Matches reports whether everything but the schemas needs no change. c may have a single broker.
func (s *State) Matches(ctx context.Context, c Cluster, o Options) (bool, error) {
	p := &planner{Cluster: c, Options: o, want: s}
	err := p.compare(ctx, Topics, Groups, Quotas, ACLs)
	return err == nil && len(p.plan.Changes) == 0, err
}

func (p *planner) compare(ctx context.Context, sections ...string) error {
	planners := map[string]func(context.Context) error{Topics: p.planTopics, Groups: p.planGroups, ACLs: p.planACLs, Quotas: p.planQuotas, Schemas: p.planSchemas}
	for _, section := range sections {
		if !p.want.Has(section) {
			continue
		}
		if err := planners[section](ctx); err != nil {
			return fmt.Errorf("comparing the %s: %w", section, err)
		}
	}
	return nil
}

func (p *planner) prunes(kind string) bool { return slices.Contains(p.Prune, kind) }

func (p *planner) add(action string, o object, details []string, run func(context.Context) error) {
	p.plan.Changes = append(p.plan.Changes, Change{Action: action, Kind: o.kind, Name: o.name, Details: details})
	p.plan.steps = append(p.plan.steps, step{what: action + " " + o.String(), changes: 1, run: p.retrying(o, run)})
}

func (p *planner) addValidated(action string, o object, details []string, send request) {
	p.add(action, o, details, func(ctx context.Context) error { return send(ctx, false) })
	p.validations = append(p.validations, validation{o, send})
}

func (p *planner) note(o object, format string, args ...any) {
	p.plan.Notes = append(p.plan.Notes, o.String()+": "+fmt.Sprintf(format, args...))
}

func (p *planner) problem(o object, format string, args ...any) {
	text := o.String() + ": " + fmt.Sprintf(format, args...)
	if position := p.want.positions[o]; position != "" {
		text = position + ": " + text
	}
	p.plan.Problems = append(p.plan.Problems, text)
}

// diffConfig returns the keys to change, with nil for those to reset, and a description of each.
// Resetting a key such as retention.ms can delete records, so it needs an explicit request.
func (p *planner) diffConfig(o object, have, want map[string]string) (changes map[string]*string, details []string) {
	changes = map[string]*string{}
	for _, key := range sortedKeys(want) {
		old, isSet := have[key]
		switch {
		case !isSet:
			details = append(details, key+": "+want[key])
		case !topicinfo.SameValue(old, want[key]):
			details = append(details, key+": "+old+" -> "+want[key])
		default:
			continue
		}
		changes[key] = new(want[key])
	}
	for _, key := range sortedKeys(have) {
		switch _, isListed := want[key]; {
		case isListed:
		case p.prunes(Configs):
			changes[key], details = nil, append(details, key+": "+have[key]+" -> (default)")
		default:
			p.note(o, "%s=%s is not in the file; --prune %s resets it", key, have[key], Configs)
		}
	}
	return changes, details
}

// Execute makes the changes of a plan without problems, and marks them as done. It stops at the
// first failure.
func (p *Plan) Execute(ctx context.Context) error {
	done := 0
	for _, s := range p.steps {
		if err := s.run(ctx); err != nil {
			if s.undoPrevious != nil && s.undoPrevious(ctx) == nil {
				done--
				p.Changes[done].Done = false
			}
			return fmt.Errorf("stopped after %d of %d changes: %s: %w", done, len(p.Changes), s.what, err)
		}
		for range s.changes {
			p.Changes[done].Done = true
			done++
		}
	}
	return nil
}
