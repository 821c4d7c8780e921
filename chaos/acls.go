package chaos

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A RightsChange adds or removes an ACL of the guest user. That user is a test client that
// constantly requests the first topic from every node, to find out which ACLs each node enforces.
// In a plan with such changes, the nodes get an authorizer and a listener for that user. Real
// processes (package proc) have neither.
type RightsChange struct {
	At     Duration `json:"at"`
	Remove bool     `json:"remove,omitempty"`
	ACL    ACL      `json:"acl"`
}

// ACL allows or denies the guest user an operation on topics.
type ACL struct {
	Deny      bool   `json:"deny,omitempty"`
	Operation string `json:"operation"` // "read", "describe" or "all"
	// Topic is a topic name, "*" for all topics, or a prefix if Prefixed is set.
	Topic    string `json:"topic"`
	Prefixed bool   `json:"prefixed,omitempty"`
	// Group is one of GuestGroups if the ACL names that group instead of the guest user.
	Group string `json:"group,omitempty"`
}

// GuestGroups are the groups that the guest user's tokens may contain.
var GuestGroups = []string{"red", "blue"}

// NamesGroups reports whether any of the changes is to the ACL of a group. The guest user then also
// logs in with tokens, whose groups keep changing.
func NamesGroups(changes []RightsChange) bool {
	return slices.ContainsFunc(changes, func(c RightsChange) bool { return c.ACL.Group != "" })
}

// Covers reports whether the ACL applies to an operation on a topic. Allowing read implies allowing
// describe; denying read does not deny it.
func (a ACL) Covers(operation, topic string) bool {
	named := a.Topic == "*" || a.Topic == topic
	if a.Prefixed {
		named = strings.HasPrefix(topic, a.Topic)
	}
	return named && (a.Operation == "all" || a.Operation == operation || a.Operation == "read" && operation == "describe" && !a.Deny)
}

// InitialVersion is the broker setting for a new cluster's metadata.version. If a plan sets it, the
// first ACL waits until the cluster's upgrade is finalized.
const InitialVersion = "initial.metadata.version"

// rightsMax is the maximum number of ACL changes in a plan.
const rightsMax = 100

func (c *RightsChange) check(phases Phases) error {
	switch {
	case c.At < phases.Calm || c.At > phases.FaultsEnd():
		return fmt.Errorf("at must be within the fault phase, from %s to %s, got %s", phases.Calm, phases.FaultsEnd(), c.At)
	case !slices.Contains([]string{"read", "describe", "all"}, c.ACL.Operation):
		return fmt.Errorf("operation must be read, describe or all, got %q", c.ACL.Operation)
	case c.ACL.Topic == "":
		return fmt.Errorf("an ACL needs a topic")
	case c.ACL.Group != "" && !slices.Contains(GuestGroups, c.ACL.Group):
		return fmt.Errorf("group must be %s, got %q", strings.Join(GuestGroups, " or "), c.ACL.Group)
	}
	return nil
}

func (p *Plan) checkRights() error {
	if len(p.Rights) > rightsMax {
		return fmt.Errorf("too many ACL changes in rights: got %d, the maximum is %d", len(p.Rights), rightsMax)
	}
	for i := range p.Rights {
		if err := p.Rights[i].check(p.Phases); err != nil {
			return fmt.Errorf("rights[%d]: %w", i, err)
		}
	}
	return nil
}

// ACLsStaleMax returns how long a node keeps using its ACLs while it cannot reach the active
// controller.
func (c *Cluster) ACLsStaleMax() time.Duration { return c.session().D() }

// RightsBound returns the time after which an acknowledged ACL change is in effect on every node,
// under any fault. It is the sum of ACLsStaleMax, the time for which a controller without a
// majority may still respond, and a margin for requests in flight.
func (c *Cluster) RightsBound() time.Duration {
	silence, err := strconv.Atoi(c.Config["controller.quorum.fetch.timeout.ms"])
	if err != nil {
		silence = 2000 // Kafka's default
	}
	return c.ACLsStaleMax() + millis(silence).D() + 2*time.Second
}
