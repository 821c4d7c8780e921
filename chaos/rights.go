package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A RightsChange adds or removes an ACL of the guest, a user who asks every node for the first topic all the time. A plan that has any gives
// nodes a listener for it, and ACLs. Real processes (package proc) have neither.
type RightsChange struct {
	At     Duration `json:"at"`
	Remove bool     `json:"remove,omitempty"`
	ACL    ACL      `json:"acl"`
}

// ACL allows or denies the guest an operation on topics.
type ACL struct {
	Deny      bool   `json:"deny,omitempty"`
	Operation string `json:"operation"` // "read", "describe" or "all"
	// Topic is a name, or * for all; with Prefixed, the beginning of names.
	Topic    string `json:"topic"`
	Prefixed bool   `json:"prefixed,omitempty"`
}

// Covers says whether the ACL is about an operation on a topic: to allow reading allows describing too, to deny it doesn't.
func (a ACL) Covers(operation, topic string) bool {
	named := a.Topic == "*" || a.Topic == topic
	if a.Prefixed {
		named = strings.HasPrefix(topic, a.Topic)
	}
	return named && (a.Operation == "all" || a.Operation == operation || a.Operation == "read" && operation == "describe" && !a.Deny)
}

// InitialVersion is the broker's key for the metadata.version that a cluster begins with. Where a plan has it, the guest's first ACL waits until the cluster's
// upgrade is finalized.
const InitialVersion = "initial.metadata.version"

// rightsMax bounds a plan's changes.
const rightsMax = 100

func (c *RightsChange) check(phases Phases) error {
	switch {
	case c.At < phases.Calm || c.At > phases.FaultsEnd():
		return fmt.Errorf("at %s: allowed is the fault phase, from %s to %s", c.At, phases.Calm, phases.FaultsEnd())
	case !slices.Contains([]string{"read", "describe", "all"}, c.ACL.Operation):
		return fmt.Errorf("operation %q: allowed are read, describe and all", c.ACL.Operation)
	case c.ACL.Topic == "":
		return fmt.Errorf("an ACL needs a topic")
	}
	return nil
}

func (p *Plan) checkRights() error {
	if len(p.Rights) > rightsMax {
		return fmt.Errorf("%d changes of rights: allowed are %d", len(p.Rights), rightsMax)
	}
	for i := range p.Rights {
		if err := p.Rights[i].check(p.Phases); err != nil {
			return fmt.Errorf("rights[%d]: %w", i, err)
		}
	}
	if len(p.Rights) > 0 && p.Schedule.has(OldVersion) {
		return fmt.Errorf("rights: an %s of the broker has no ACLs", OldVersion)
	}
	return nil
}

func (s Schedule) has(kind Kind) bool {
	return slices.ContainsFunc(s, func(f Fault) bool { return f.Kind == kind })
}

// ACLsStaleMax is how long a node of a plan with rights goes on with the ACLs that it has when it can't reach the active controller.
func (c *Cluster) ACLsStaleMax() time.Duration { return c.session().D() }

// RightsBound is how long after it was answered a change of rights has taken effect on every node, whatever happens to that: the time for which
// it may go on with old ACLs, that for which a controller without a majority may still answer it, and some for requests under way.
func (c *Cluster) RightsBound() time.Duration {
	silence, err := strconv.Atoi(c.Config["controller.quorum.fetch.timeout.ms"])
	if err != nil {
		silence = 2000 // Kafka's default
	}
	return c.ACLsStaleMax() + millis(silence).D() + 2*time.Second
}

// rightsSeeds is the share of seeds with a guest.
const rightsSeeds = 0.3

func drawRights(r *rand.Rand, p *Plan) {
	if r.Float64() < rightsSeeds {
		addRights(r, p)
	}
}

// addRights has the guest's rights change every few seconds, and one of them end just when a node is cut off from the others for longer than it
// may go on with old ACLs; its clients still reach it.
func addRights(r *rand.Rand, p *Plan) {
	if p.Schedule.has(OldVersion) {
		return
	}
	if r.IntN(3) == 0 {
		p.Cluster.Config[InitialVersion] = "4.2" // there are no ACLs until the upgrade is finalized
	}
	topic := p.Cluster.Topics[0].Name
	choices := []ACL{
		{Operation: "read", Topic: topic}, {Operation: "all", Topic: "*"}, {Operation: "describe", Topic: topic[:1], Prefixed: true},
		{Deny: true, Operation: "read", Topic: topic}, {Deny: true, Operation: "all", Topic: topic[:1], Prefixed: true},
	}
	present := make([]bool, len(choices))
	change := func(at Duration, i int) {
		p.Rights = append(p.Rights, RightsChange{At: at, Remove: present[i], ACL: choices[i]})
		present[i] = !present[i]
	}
	at, end := p.Phases.Calm, p.Phases.FaultsEnd()
	change(at, 0)
	cutOff := Duration(p.Cluster.RightsBound()) + millis(between(r, 3000, 6000))
	if from := at + millis(between(r, 2000, 6000)); p.Cluster.Nodes > 1 && from+cutOff < end {
		p.Schedule = append(p.Schedule, Fault{At: from, For: cutOff, Kind: Isolate, Target: Node(between(r, 1, p.Cluster.Nodes))})
		p.Schedule.sort()
		change(from+millis(between(r, 200, 1500)), 0)
		at = from + cutOff
	}
	for at += millis(between(r, 500, 5000)); at < end && len(p.Rights) < rightsMax; at += millis(between(r, 500, 5000)) {
		change(at, r.IntN(len(choices)))
	}
}
