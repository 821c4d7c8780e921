package rest

import (
	"iter"
	"net/http"
	"strconv"
	"uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/internal/node/web"
	"odradek/internal/registry/store"
)

// permission defines the authorization checks of a route.
type permission struct {
	// admit performs the checks that need only the path. It runs before the body is read.
	admit func(*call) error
	// resolve holds the checks that find the subject or schema that the request refers to, store it
	// in the call, and authorize access to it. They run immediately before the action and on the
	// same state, so a concurrent change, such as a new alias, can't redirect the request. Actions
	// must use the values stored in the call, never the path.
	resolve []check
}

type check func(*call, *store.State) error

func admitAll(*call) error { return nil }

var (
	// anyUser admits every user. It is for routes whose responses do not depend on subjects.
	anyUser = permission{admit: admitAll}
	// visibleOnly admits every user. It is for list routes, whose actions omit the subjects that
	// the user may not describe (see [call.canDescribe]).
	visibleOnly = permission{admit: admitAll}
)

func onCluster(operation kmsg.ACLOperation) permission {
	return permission{admit: func(c *call) error { return c.authorize(operation, "") }}
}

// onSubject returns a permission that requires an operation on the subject in the path. If that
// subject is an alias, the operation is also required on the alias's target. c.subject is set to
// the resolved subject.
func onSubject(operation kmsg.ACLOperation, more ...check) permission {
	resolveAlias := func(c *call, s *store.State) error {
		named := c.namedSubject()
		if c.subject = s.Aliased(named); c.subject != named && !c.isAuthorized(operation, c.subject, acl.Needed) {
			return denied(operation, "the target of the alias "+named)
		}
		return nil
	}
	return permission{
		admit:   func(c *call) error { return c.authorize(operation, c.namedSubject()) },
		resolve: append([]check{resolveAlias}, more...),
	}
}

// onSettings requires an operation on the subject or context whose configuration or mode the path
// names. Aliases do not apply. Every user may read the global settings.
func onSettings(operation kmsg.ACLOperation, more ...check) permission {
	return permission{resolve: more, admit: func(c *call) error {
		if c.subject = c.namedSubject(); c.subject == "" && operation == opDescribe {
			return nil
		}
		return c.authorize(operation, c.subject)
	}}
}

// onSchema returns a permission that requires DESCRIBE on at least one subject that has the schema
// named in the path. It sets c.versions to the schema's versions that the user may see, and
// c.version to the first of them.
func onSchema(selectVersions func(*call, *store.State) ([]*store.Version, error)) permission {
	return permission{admit: admitAll, resolve: []check{func(c *call, s *store.State) error {
		all, err := selectVersions(c, s)
		if err != nil {
			return err
		}
		if c.version = first(c.visible(all)); c.version != nil {
			c.versions = c.visible(all)
			return nil
		}
		// Log the denial with the subject's name, which the response must not reveal.
		c.isAuthorized(opDescribe, all[0].Subject, acl.Needed)
		return denied(opDescribe, "schema "+c.pathValues[0])
	}}}
}

func selectByID(c *call, s *store.State) ([]*store.Version, error) {
	id, err := strconv.ParseInt(c.pathValues[0], 10, 32)
	if err != nil {
		return nil, httpError(http.StatusNotFound)
	}
	// The subject parameter is only a hint. If the user may not describe that subject, use only its
	// context. The response then reveals neither whether the subject has this ID, nor whether it is
	// an alias.
	subject := c.qualify(c.query.Get("subject"))
	if store.ParseSubject(subject).Name != "" && c.canDescribe(subject) {
		subject = s.Aliased(subject)
	}
	if at := store.ParseSubject(subject); at.Name != "" && !c.canDescribe(subject) {
		subject = store.Subject{Context: at.Context}.String()
	}
	return s.ByID(int(id), subject)
}

func selectByGUID(c *call, s *store.State) ([]*store.Version, error) {
	if guid, err := uuid.Parse(c.pathValues[0]); err == nil {
		if all := s.ByGUID(guid); len(all) > 0 {
			return all, nil
		}
	}
	return nil, &store.Error{Code: store.CodeSchemaNotFound, Text: "Schema " + c.pathValues[0] + " not found"}
}

// authorizeBodyReferences requires DESCRIBE on every subject that the schema in the body
// references.
func authorizeBodyReferences(c *call, s *store.State) error {
	r, err := c.registration()
	if err != nil {
		return err
	}
	return c.authorizeReferences(s, c.subject, s.EffectiveReferences(c.subject, *r))
}

// resolveTagChange converts a request to change a version's tags into a registration. The route's
// remaining checks then authorize it like any other registration.
func resolveTagChange(c *call, s *store.State) error {
	var change store.TagChange
	if err := c.decode(&change); err != nil {
		return err
	}
	v, err := c.findVersion(s, store.Active)
	if err != nil {
		return err
	}
	r, err := s.Retagged(c.subject, v, change)
	r.Work, c.decoded = &c.work, &r
	return err
}

// concealReasons sets Registration.ConcealReasons if an earlier version references a schema that
// the user may not read, because the reasons for an incompatibility could quote that schema.
// Denying the request instead would prevent the subject's owner from ever removing the reference.
func concealReasons(c *call, s *store.State) error {
	r, err := c.registration()
	if err != nil {
		return err
	}
	var references []store.Reference
	versions, _ := s.Versions(c.subject, store.Active) // A new subject has none.
	for _, v := range versions {
		references = append(references, v.References...)
	}
	r.ConcealReasons = false
	for v := range s.Dependencies(c.subject, references) {
		r.ConcealReasons = r.ConcealReasons || !c.canDescribe(v.Subject)
	}
	return nil
}

// authorizeForce requires ALTER_CONFIGS for force=true, because skipping the compatibility check is
// equivalent to turning it off.
func authorizeForce(c *call, _ *store.State) error {
	if c.flag("force") && !c.isAuthorized(opAlterConfigs, c.subject, acl.Needed) {
		return denied(opAlterConfigs, "Subject: "+c.namedSubject()+", which force=true requires")
	}
	return nil
}

// authorizeOverwrite requires DELETE for an import that replaces a version.
func authorizeOverwrite(c *call, s *store.State) error {
	r, err := c.registration()
	if err == nil && s.Overwrites(c.subject, *r) && !c.isAuthorized(opDelete, c.subject, acl.Needed) {
		return denied(opDelete, "Subject: "+c.namedSubject()+", which replacing a version requires")
	}
	return err
}

// authorizeClear requires DELETE on the subject if setting its mode to IMPORT would permanently
// delete its soft-deleted versions.
func authorizeClear(c *call, s *store.State) error {
	requested, err := c.requestedMode()
	if err != nil {
		return err
	}
	if at := store.ParseSubject(c.subject); at.Name != "" && s.ModeDeletesVersions(c.subject, requested, c.flag("force")) {
		return c.authorize(opDelete, c.subject)
	}
	return nil
}

// authorizeAlias requires ALTER_CONFIGS on the target of a new alias. Otherwise a user could
// redirect the requests of a more privileged user. For example, an administrator who deletes the
// aliased subject would delete the target instead.
func authorizeAlias(c *call, _ *store.State) error {
	changes, err := store.UpdatedConfig(nil, c.body)
	if err != nil || changes.Alias == "" {
		return err
	}
	return c.authorize(opAlterConfigs, store.AliasTarget(c.subject, changes.Alias))
}

// targetBytesMax limits the total length of the subjects that a schema references. They can be much
// longer than the request, because each is qualified with the context in the path.
const targetBytesMax = 256 << 10

// authorizeReferences requires DESCRIBE on the targets of references, whether or not they exist,
// and on their transitive references.
func (c *call) authorizeReferences(s *store.State, subject string, references []store.Reference) error {
	total := 0
	for _, r := range references {
		target := r.Target(subject)
		if err := web.CheckName(target); err != nil {
			return err
		}
		if total += len(target); total > targetBytesMax {
			return &store.Error{Code: store.CodeInvalidSchema, Text: "The subjects of the references, with their contexts, have more than " + strconv.Itoa(targetBytesMax) + " bytes"}
		}
		if !c.isAuthorized(opDescribe, target, acl.Needed) {
			return denied(opDescribe, "the subject of the reference "+r.Name)
		}
	}
	for v := range s.Dependencies(subject, references) {
		if !c.isAuthorized(opDescribe, v.Subject, acl.Needed) {
			return denied(opDescribe, "a subject that the schema refers to indirectly")
		}
	}
	return nil
}

// isAuthorized reports whether the user may perform an operation on the topic that a subject
// belongs to. A subject without a name denotes a whole context, which is authorized against the
// cluster.
func (c *call) isAuthorized(operation kmsg.ACLOperation, subject string, purpose acl.Purpose) bool {
	if topic := store.ParseSubject(subject).Topic(); topic != "" {
		return c.visitor.May(operation, kmsg.ACLResourceTypeTopic, topic, purpose)
	}
	return c.visitor.May(operation, kmsg.ACLResourceTypeCluster, acl.ClusterName, purpose)
}

// authorize is like isAuthorized, but returns an error that contains the subject's name. To avoid
// leaking names, use it only for subjects that appear in the request.
func (c *call) authorize(operation kmsg.ACLOperation, subject string) error {
	if err := web.CheckName(subject); err != nil {
		return err
	}
	if c.isAuthorized(operation, subject, acl.Needed) {
		return nil
	}
	return denied(operation, "Subject: "+subject)
}

// canDescribe reports whether the user has DESCRIBE on a subject, and so whether a response may
// mention it.
func (c *call) canDescribe(subject string) bool {
	return c.isAuthorized(opDescribe, subject, acl.Tried)
}

// visible iterates over the versions whose subjects the user may see.
func (c *call) visible(versions []*store.Version) iter.Seq[*store.Version] {
	return func(yield func(*store.Version) bool) {
		for _, v := range versions {
			if c.canDescribe(v.Subject) && !yield(v) {
				return
			}
		}
	}
}

func first(versions iter.Seq[*store.Version]) *store.Version {
	for v := range versions {
		return v
	}
	return nil
}

var operationNames = map[kmsg.ACLOperation]string{
	opDescribe: "Read", opWrite: "Write", opDelete: "Delete", opAlterConfigs: "Change the settings",
}

func denied(operation kmsg.ACLOperation, resource string) error {
	return &store.Error{Code: store.CodeDenied, Text: "User is denied operation " + operationNames[operation] + " on " + resource}
}
