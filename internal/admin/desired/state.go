// Package desired makes a cluster match files that declare its topics, group settings, ACLs, quotas
// and schemas.
//
// ReadFiles and Cluster.Read both return a State. Cluster.Plan compares the two, and has the cluster
// validate the changes before any is made. The package keeps no state of its own, and uses only
// Kafka's admin requests and Confluent's registry API, so it also works with those systems.
package desired

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/admin/acls"
	"odradek/internal/admin/serde"
)

// The kinds of things that can be pruned. All but Configs are also the sections of a file.
const (
	Topics  = "topics"
	Groups  = "groups" // their settings
	ACLs    = "acls"
	Quotas  = "quotas"
	Schemas = "schemas"
	Configs = "configs" // the keys of the topics, groups and quotas that a file lists
)

// Sections lists the sections of a file in the order in which they are written.
var Sections = []string{Topics, Groups, ACLs, Quotas, Schemas}

// State is the content of a file or a cluster. A nil map is a section that is absent, and
// therefore not managed.
type State struct {
	topics  map[string]topic
	groups  map[string]map[string]string
	acls    map[acls.Binding]bool
	quotas  map[string]quota // by quota.name
	schemas map[string]subject
	// positions maps each object of a file to its FILE:LINE.
	positions map[object]string
	// Denied describes what Cluster.Read has left out for lack of a permission.
	Denied []string
}

// object identifies a topic, group, ACL, quota or schema.
type object struct{ kind, name string }

func (o object) String() string { return o.kind + " " + o.name }

// Has reports whether the state has a section, which may be empty.
func (s *State) Has(section string) bool {
	return map[string]bool{Topics: s.topics != nil, Groups: s.groups != nil, ACLs: s.acls != nil, Quotas: s.quotas != nil, Schemas: s.schemas != nil}[section]
}

// A DeclaredTopic is a topic of a file.
type DeclaredTopic struct {
	Name     string
	Position string // FILE:LINE
	Replicas int    // 0 for the cluster's default
	Config   map[string]string
}

// DeclaredTopics returns the topics, sorted by name.
func (s *State) DeclaredTopics() (all []DeclaredTopic) {
	for _, name := range sortedKeys(s.topics) {
		all = append(all, DeclaredTopic{name, s.positions[object{"topic", name}], s.topics[name].replicas, s.topics[name].config})
	}
	return all
}

// Cluster is the target of a plan or the source of an export.
type Cluster struct {
	Brokers  kmsg.Requestor
	Registry *serde.Subjects // needed only for schemas
	// Prefixes, if there are any, limits what is exported and pruned to the names that start with one.
	Prefixes []string
}

func (c Cluster) covers(name string) bool {
	return len(c.Prefixes) == 0 || slices.ContainsFunc(c.Prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// Read returns sections of the cluster's state, without the topics of its own tools. It omits the
// ACLs if the cluster has no authorizer and, if partly is set, the sections that the user may not read.
func (c Cluster) Read(ctx context.Context, sections []string, partly bool) (*State, error) {
	s := &State{}
	for _, section := range sections {
		var err error
		switch section {
		case Topics:
			err = c.exportTopics(ctx, s)
		case Groups:
			err = c.exportGroups(ctx, s)
		case ACLs:
			if s.acls, err = c.readACLs(ctx); errors.Is(err, kerr.SecurityDisabled) {
				err = nil
			}
			maps.DeleteFunc(s.acls, func(b acls.Binding, _ bool) bool { return !c.coversACL(b) })
		case Quotas:
			s.quotas, err = c.readQuotas(ctx)
			maps.DeleteFunc(s.quotas, func(_ string, q quota) bool { return !c.coversQuota(q) })
		case Schemas:
			s.schemas, err = c.readSubjects(ctx)
			maps.DeleteFunc(s.schemas, func(name string, _ subject) bool { return !c.covers(name) })
		}
		if partly && isDenied(err) {
			s.Denied = append(s.Denied, "the "+section)
		} else if err != nil {
			return nil, fmt.Errorf("reading the %s: %w", section, err)
		}
	}
	return s, nil
}

func isDenied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
