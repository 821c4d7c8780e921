package check

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/chaos/workload"
)

// Rights compares the brokers' authorization decisions for an unprivileged user with the ACLs that
// were in effect at the time.
type Rights struct {
	plan      *chaos.Plan
	changes   []workload.RightsEvent
	decisions []workload.RightsEvent
	// strangers holds the requests that a controller listener served for users other than nodes.
	strangers []workload.RightsEvent
	// clientLists holds the responses that showed a node's clients to the unprivileged user.
	clientLists []workload.RightsEvent
	// diversions holds the unauthorized uses of dead-letter queues.
	diversions []workload.RightsEvent
	// finalized is set if the cluster's upgrade was, or may have been, finalized. Before that, it
	// must not have ACLs.
	finalized bool
}

// NewRights returns the check for a plan.
func NewRights(plan *chaos.Plan) *Rights { return &Rights{plan: plan} }

// Take records a line from the client that changes ACLs and tests them.
func (r *Rights) Take(line []byte) error {
	var e workload.RightsEvent
	if err := json.Unmarshal(line, &e); err != nil {
		return fmt.Errorf("parse the ACL client's report: %w", err)
	}
	switch {
	case e.Finalizes:
		r.finalized = true
	case e.Stranger != "":
		r.strangers = append(r.strangers, e)
	case e.Diverted != "":
		r.diversions = append(r.diversions, e)
	case e.ListedClients:
		r.clientLists = append(r.clientLists, e)
	case e.Change > 0:
		r.changes = append(r.changes, e)
	default:
		r.decisions = append(r.decisions, e)
	}
	return nil
}

// presence records whether an ACL is known to exist.
type presence int8

const (
	absent presence = iota
	possible
	present
)

// knownACL is an ACL that a change has named, with its presence.
type knownACL struct {
	chaos.ACL
	presence
}

// An epoch is a period during which at least one node may have been enforcing this set of ACLs.
// Each ACL appears once.
type epoch struct {
	from, to int64
	acls     []knownACL
}

// with returns the epoch's ACLs with one of them changed.
func (e *epoch) with(changed knownACL) []knownACL {
	others := slices.DeleteFunc(slices.Clone(e.acls), func(a knownACL) bool { return a.ACL == changed.ACL })
	return append(others, changed)
}

// epochs returns one epoch for the ACLs before the first change, and one for the ACLs after each
// change. Epochs overlap, because nodes may enforce the previous ACLs for RightsBound after a
// change was acknowledged. A request that got no response may take effect at any later time. If the
// opposite change follows such a request, it is therefore unknown whether the ACL exists.
func (r *Rights) epochs() []epoch {
	all := []epoch{{to: math.MaxInt64}}
	repeated := map[chaos.RightsChange]bool{}
	for _, e := range r.changes {
		change := r.plan.Rights[e.Change-1]
		change.At = 0
		before := &all[len(all)-1]
		if e.To > 0 {
			before.to = e.To + int64(r.plan.Cluster.RightsBound())
		}
		known := present
		if change.Remove {
			known = absent
		}
		repeated[change] = repeated[change] || e.Repeated
		if opposite := (chaos.RightsChange{Remove: !change.Remove, ACL: change.ACL}); repeated[opposite] {
			known = possible
		}
		all = append(all, epoch{from: e.From, to: math.MaxInt64, acls: before.with(knownACL{change.ACL, known})})
	}
	return all
}

// could reports whether an operation could be allowed, or denied, under the epoch's ACLs.
func (e *epoch) could(allow bool, operation, topic string, groups ...string) bool {
	mayAllow, mustAllow, mayDeny, mustDeny := false, false, false, false
	for _, acl := range e.acls {
		if acl.presence == absent || !acl.Covers(operation, topic) || acl.Group != "" && !slices.Contains(groups, acl.Group) {
			continue
		}
		if acl.Deny {
			mayDeny, mustDeny = true, mustDeny || acl.presence == present
		} else {
			mayAllow, mustAllow = true, mustAllow || acl.presence == present
		}
	}
	if allow {
		return mayAllow && !mustDeny
	}
	return mayDeny || !mustAllow
}

// checkUpgrade reports an ACL in a cluster that may still be downgraded to a release without ACLs.
func (r *Rights) checkUpgrade(to Reporter) {
	if r.plan.Cluster.Config[chaos.InitialVersion] == "" || r.finalized {
		return
	}
	for _, e := range r.changes {
		if e.To > 0 && !r.plan.Rights[e.Change-1].Remove {
			to.Violate(result.Violation{Kind: "early-record", At: time.Duration(e.To), Words: "an ACL was accepted before the cluster's upgrade was finalized"})
			return
		}
	}
}

// checkControllerAccess reports the first request that a controller listener should not have
// served.
func (r *Rights) checkControllerAccess(to Reporter) {
	if len(r.strangers) == 0 {
		return
	}
	e := r.strangers[0]
	to.Violate(result.Violation{Kind: "stranger-admitted", At: time.Duration(e.To),
		Words: fmt.Sprintf("the controller port of node %d served a request of %s, who may not act as a node", e.Node, e.Stranger)})
}

// Judge reports, for each node, the first authorization decision that contradicts every set of ACLs
// that the node may have had at that time.
func (r *Rights) Judge(to Reporter) {
	r.checkUpgrade(to)
	r.checkControllerAccess(to)
	if len(r.clientLists) > 0 {
		e := r.clientLists[0]
		to.Violate(result.Violation{Kind: "forbidden-passed", At: time.Duration(e.To),
			Words: fmt.Sprintf("node %d reported its clients to the unprivileged user, who has no permission on the cluster", e.Node)})
	}
	if len(r.diversions) > 0 {
		e := r.diversions[0]
		to.Violate(result.Violation{Kind: "forbidden-passed", At: time.Duration(e.To), Words: "an unprivileged user directed dead letters " + e.Diverted})
	}
	if len(r.decisions) == 0 { // the plan may have no topics
		return
	}
	epochs, topic := r.epochs(), r.plan.Cluster.Topics[0].Name
	reported := map[int]bool{}
	for _, a := range r.decisions {
		explained := slices.ContainsFunc(epochs, func(e epoch) bool {
			return e.from <= a.To && a.From <= e.to && e.could(a.Allowed, a.Operation, topic, strings.Split(a.Groups, ",")...)
		})
		if explained || reported[a.Node] {
			continue
		}
		reported[a.Node] = true
		kind, verb := "right-withheld", "did not allow"
		if a.Allowed {
			kind, verb = "forbidden-passed", "allowed"
		}
		user := "the unprivileged user"
		if a.Groups != "" {
			user += " with the groups " + a.Groups
		}
		to.Violate(result.Violation{Kind: kind, At: time.Duration(a.To), Words: fmt.Sprintf("node %d %s %s to %s %s, which contradicts all ACLs of the last %v",
			a.Node, verb, user, a.Operation, topic, r.plan.Cluster.RightsBound())})
	}
}
