package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
)

var (
	// errExposed means that a copy would be open to users who have no access to the original.
	errExposed = errors.New("the source restricts access to it, but the target would allow every user")
	// errAwaitsACLs means that a topic's ACLs have to be copied before its records.
	errAwaitsACLs = errors.New("its ACLs are not on the target yet, which allows every user until they are")
)

// OpenTargetKey is the equivalent of --accept-open-target in a file of mirror.files.
const OpenTargetKey = "mirror.accept.open.target"

const acceptOpenTarget = "; to drop the protection, use --accept-open-target (in mirror.files: " + OpenTargetKey + "=true)"

// access is how a cluster authorizes requests for topics.
type access struct {
	hasAuthorizer bool
	rules         ruleIndex
	// everyone returns allow.everyone.if.no.acl.found, or nil if that is unknown. It may only be
	// called for a topic without ACLs.
	everyone func() (*bool, error)
}

func (a access) of(topic string) []rule {
	return a.rules.matching(aclResource{kmsg.ACLResourceTypeTopic, topic})
}

// readAccess interprets the result of listing a cluster's ACLs. A cluster that does not reveal
// them still controls access, by unknown rules.
func readAccess(rules map[rule]bool, err error, everyone func() (*bool, error)) (access, error) {
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return access{}, nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed), passing.IsUnsupported(err):
		return access{hasAuthorizer: true}, nil
	}
	return access{true, indexRules(rules), sync.OnceValues(everyone)}, err
}

// exposure returns a function that reports whether copying a topic's records would expose them. Its
// result is nil, errAwaitsACLs, an error that wraps errExposed, or a failure to read the ACLs. Each
// cluster is read at most once.
func (l *Link) exposure(ctx context.Context) func(topic string) error {
	source := sync.OnceValues(func() (access, error) {
		rules, err := l.rulesWithoutFence(ctx)
		return readAccess(rules, err, func() (*bool, error) { return allowsEveryone(ctx, l.sourceClient) })
	})
	target := sync.OnceValues(func() (access, error) {
		rules, err := describeACLs(ctx, l.targetClient)
		return readAccess(rules, err, func() (*bool, error) { return allowsEveryone(ctx, l.targetClient) })
	})
	return func(topic string) error {
		if l.options.AcceptOpenTarget {
			return nil
		}
		theirs, err := source()
		if err != nil || !theirs.hasAuthorizer && !l.options.DropsLogin {
			return asPending("ACLs of the source", err)
		}
		ours, err := target()
		if err != nil {
			return asPending("ACLs of the target", err)
		}
		if open, err := ours.mayBeOpen(topic); !open || err != nil {
			return asPending("settings of the target", err)
		}
		if open, err := theirs.isOpen(topic); open || err != nil {
			return asPending("settings of the source", err)
		}
		switch {
		case !ours.hasAuthorizer:
			return fmt.Errorf("%w, because it has no authorizer: set authorizer.class.name there%s", errExposed, acceptOpenTarget)
		case len(theirs.of(topic)) == 0:
			return fmt.Errorf("%w, because it may have %s=true, and there is no ACL to copy: add one for the topic on either cluster%s", errExposed, allowEveryoneKey, acceptOpenTarget)
		}
		return errAwaitsACLs
	}
}

// asPending marks the failure to read something as temporary, unless a retry would fail too. A topic
// that is being copied then stays so.
func asPending(what string, err error) error {
	switch {
	case err == nil:
		return nil
	case isPermanent(err):
		return fmt.Errorf("%s: %w", what, err)
	}
	return fmt.Errorf("%w: %s: %w", errPending, what, err)
}

// isOpen reports whether a source is known to let every user do everything with a topic.
func (a access) isOpen(topic string) (bool, error) {
	if rules := a.of(topic); len(rules) > 0 || a.everyone == nil {
		opens := func(r rule) bool {
			return r.narrowedTo(aclResource{kmsg.ACLResourceTypeTopic, topic}) == allowAll(topic)
		}
		return slices.ContainsFunc(rules, opens) && !slices.ContainsFunc(rules, rule.denies), nil
	}
	everyone, err := a.everyone()
	return everyone != nil && *everyone, err
}

// mayBeOpen reports whether a target may allow every user for lack of ACLs on a topic. The ACLs of
// a fence don't count, because the mirror removes them.
func (a access) mayBeOpen(topic string) (bool, error) {
	rules := a.of(topic)
	fenced := slices.Contains(rules, denyWrites(topic))
	restricts := func(r rule) bool { return !fenced || r != denyWrites(topic) && r != allowAll(topic) }
	if !a.hasAuthorizer || a.everyone == nil || slices.ContainsFunc(rules, restricts) {
		return !a.hasAuthorizer, nil
	}
	everyone, err := a.everyone()
	return everyone == nil || *everyone, err
}

// planProtection adds a problem to the plan if the target would expose any of the topics.
func (s *Switch) planProtection(ctx context.Context) error {
	check := s.link.exposure(ctx)
	var exposed []string
	var reason error
	for _, name := range s.Topics {
		if err := check(name); errors.Is(err, errExposed) {
			exposed, reason = append(exposed, name), err
		} else if err != nil && !errors.Is(err, errAwaitsACLs) {
			return err
		}
	}
	if reason != nil {
		s.problemf("topic %s: %v", summarize(exposed), reason)
	}
	return nil
}
