package acl

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/loggers"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
)

// levelTrace is below debug, as in package loggers.
const levelTrace = slog.LevelDebug - 4

var anonymous = Principal{"User", "ANONYMOUS"}

// Authorizer evaluates the current ACLs and writes the audit log.
type Authorizer struct {
	log   *slog.Logger
	table atomic.Pointer[Table]
	// formerNames maps each displaced topic to the name whose ACLs apply to it.
	formerNames atomic.Pointer[map[string]string]
	// version is incremented after each change of table or formerNames.
	version atomic.Uint64
	// imageVersion is the version of the last image passed to Apply.
	imageVersion uint64
	// anonymousDenials rate-limits the log messages about denied unauthenticated clients. They
	// could otherwise flood the log, because one request can name thousands of resources.
	anonymousDenials loggers.Limiter

	legacyNames    *sync.Map    // the legacy names that have been logged
	legacyWarnings atomic.Int32 // the number of entries in legacyNames
}

// NewAuthorizer returns an Authorizer without ACLs. It logs denials to log at info level, and
// grants at debug level.
func NewAuthorizer(options Options, log *slog.Logger) *Authorizer {
	a := &Authorizer{log: log, legacyNames: new(sync.Map)}
	a.table.Store(Compile(options, nil))
	return a
}

// Apply updates the ACLs from a new metadata image. It must not be called concurrently with itself.
func (a *Authorizer) Apply(image *metadata.Image, delta *metadata.Delta) {
	consecutive := image.Version == a.imageVersion+1 && !delta.Full
	a.imageVersion = image.Version
	a.followDisplaced(image, delta)
	if !delta.ACLs {
		return
	}
	if table := a.table.Load(); consecutive && len(delta.ChangedACLs) > 0 {
		a.table.Store(table.withChanges(image, delta.ChangedACLs))
	} else {
		a.table.Store(table.With(slices.Collect(image.AllACLs())))
	}
	a.version.Add(1)
}

// followDisplaced updates formerNames. Under its new name, a displaced topic could match another
// tenant's prefix, escape a denial, or have no ACL at all.
func (a *Authorizer) followDisplaced(image *metadata.Image, delta *metadata.Delta) {
	displaced := func(id metadata.UUID) bool { return kept.Find(image, id).DisplacedFrom() != "" }
	changed := kept.Changed(delta)
	if len(changed) == 0 || a.formerNames.Load() == nil && !slices.ContainsFunc(changed, displaced) {
		return
	}
	names := map[string]string{}
	for t := range kept.All(image) {
		if from := t.DisplacedFrom(); from != "" {
			names[kept.DisplacedName(from, t.ID)] = from
			names[kept.DisplacedName(kept.NeutralBase, t.ID)] = from
		}
	}
	if len(names) == 0 {
		a.formerNames.Store(nil)
	} else {
		a.formerNames.Store(&names)
	}
	a.version.Add(1)
}

// Version returns a number that changes whenever the ACLs change. A caller may cache an
// authorization decision if it reads Version first. The decision stays valid for as long as Version
// returns the same number.
func (a *Authorizer) Version() uint64 { return a.version.Load() }

// StaleFor reports whether the ACLs may be too old to authorize the client of an action. It is always
// false for super users, who need no ACLs. A client may also be a super user through its legacy name
// or a group.
func (a *Authorizer) StaleFor(action Action) bool {
	table := a.table.Load()
	if table.options.UpToDate == nil || time.Since(table.options.UpToDate()) <= table.options.StaleMax {
		return false
	}
	return !table.isSuper(&action)
}

// Request identifies, for the audit log, the request that an action belongs to.
type Request struct {
	Key     int16  // the API key
	Name    string // names a request outside Kafka's protocol; overrides Key
	Purpose Purpose
	// Denials, if not nil, counts the request's denials. After denialsLoggedMax, they are logged at
	// debug level.
	Denials *atomic.Int32
}

// denialsLoggedMax limits the audit log of one request, which can name a million resources.
const denialsLoggedMax = 100

// Purpose is the reason for an authorization check. It determines the level of the audit log entry.
type Purpose int8

// Grants are logged at debug level and denials at info level, except as noted.
const (
	Needed Purpose = iota // a denial rejects the request
	Tried                 // a denial leads to a fallback or filters the response, and is logged at trace level
	Told                  // the result is only reported to the client, and is always logged at trace level
)

// Allows reports whether an action is allowed, and writes the decision to the audit log.
func (a *Authorizer) Allows(action Action, request Request) bool {
	if names := a.formerNames.Load(); names != nil && action.Resource == kmsg.ACLResourceTypeTopic {
		action.Name = cmp.Or((*names)[action.Name], action.Name)
	}
	decision := a.table.Load().Decide(&action)
	a.audit(&action, request, decision)
	return decision.Allowed
}

// AllowsAny reports whether an action is allowed on at least one resource of its type. Only grants
// are logged.
func (a *Authorizer) AllowsAny(action Action, request Request) bool {
	allowed := a.table.Load().DecideAny(&action)
	if allowed {
		action.Name = wildcard
		a.audit(&action, request, Decision{Allowed: true, Reason: ByACL})
	}
	return allowed
}

func (a *Authorizer) audit(action *Action, request Request, decision Decision) {
	a.warnLegacyName(action)
	level := slog.LevelInfo
	switch {
	case request.Purpose == Told, request.Purpose == Tried && !decision.Allowed:
		level = levelTrace
	case decision.Allowed:
		level = slog.LevelDebug
	}
	denials := int32(0)
	if level == slog.LevelInfo && request.Denials != nil {
		if denials = request.Denials.Add(1); denials > denialsLoggedMax {
			level = slog.LevelDebug
		}
	}
	if !a.log.Enabled(context.Background(), level) {
		return
	}
	verdict, name := "denied", request.Name
	if name == "" {
		name = kmsg.NameForKey(request.Key)
	}
	if decision.Allowed {
		verdict = "allowed"
	}
	attrs := []any{
		slog.String("principal", action.Principal.String()), slog.String("operation", action.Operation.String()),
		slog.String("resource", action.Resource.String()), slog.String("name", action.Name), slog.String("host", action.Host.String()),
		slog.String("request", name), slog.String("reason", decision.explain()),
	}
	if !action.Groups.IsEmpty() {
		attrs = append(attrs, slog.String("groups", formatGroups(action.Groups)))
	}
	if denials == denialsLoggedMax {
		attrs = append(attrs, slog.String("note", "further denials of this request are logged at DEBUG"))
	}
	if action.Principal == anonymous && level == slog.LevelInfo {
		a.anonymousDenials.Log(a.log, level, verdict, attrs...)
		return
	}
	a.log.Log(context.Background(), level, verdict, attrs...)
}

// explain returns the reason for the decision, for the audit log.
func (d Decision) explain() string {
	switch {
	case d.ACL != nil:
		return Text(d.ACL)
	case d.Reason == SuperUser:
		return "super user"
	case d.Reason == DefaultAllow:
		return "no ACL for the resource"
	case d.Reason == ByACL:
		return "ACLs of single resources"
	}
	return "no ACL allows it"
}

// Text formats an ACL as one line, such as "ALLOW User:alice READ from * on TOPIC LITERAL orders".
func Text(acl *metadata.ACL) string {
	return acl.Permission.String() + " " + acl.Principal + " " + acl.Operation.String() + " from " + acl.Host +
		" on " + acl.ResourceType.String() + " " + acl.PatternType.String() + " " + acl.ResourceName
}
