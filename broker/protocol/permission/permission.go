// Package permission lets a command find the permissions that its user lacks before it changes anything.
//
// Kafka's protocol can't do that: it validates only some requests, reports nothing about a topic or
// group that does not exist yet, and omits the topics that a user may not describe. The query is
// therefore a private call. Other brokers don't support it, and reject each request when it is sent.
package permission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/changes"
)

// The operations that commands need.
const (
	Read            = kmsg.ACLOperationRead
	Write           = kmsg.ACLOperationWrite
	Create          = kmsg.ACLOperationCreate
	Delete          = kmsg.ACLOperationDelete
	Alter           = kmsg.ACLOperationAlter
	Describe        = kmsg.ACLOperationDescribe
	DescribeConfigs = kmsg.ACLOperationDescribeConfigs
	AlterConfigs    = kmsg.ACLOperationAlterConfigs
)

// AllTopics is the name that stands for each existing topic. Only a user who may describe the cluster
// learns whether such a permission is missing.
const AllTopics = "*"

// Need is an operation on a resource.
type Need struct {
	Operation kmsg.ACLOperation
	Resource  kmsg.ACLResourceType
	Name      string
}

// OnCluster returns a Need for each operation on the cluster.
func OnCluster(operations ...kmsg.ACLOperation) []Need {
	return on(kmsg.ACLResourceTypeCluster, "", operations)
}

// OnTopic returns a Need for each operation on a topic, or on AllTopics.
func OnTopic(name string, operations ...kmsg.ACLOperation) []Need {
	return on(kmsg.ACLResourceTypeTopic, name, operations)
}

// OnGroup returns a Need for each operation on a group.
func OnGroup(name string, operations ...kmsg.ACLOperation) []Need {
	return on(kmsg.ACLResourceTypeGroup, name, operations)
}

func on(resource kmsg.ACLResourceType, name string, operations []kmsg.ACLOperation) (needs []Need) {
	for _, operation := range operations {
		needs = append(needs, Need{operation, resource, name})
	}
	return needs
}

// String returns a text such as "DescribeConfigs on topic orders".
func (n Need) String() string {
	resource := strings.ToLower(n.Resource.String()) + " " + changes.Printable(n.Name)
	if n.Resource == kmsg.ACLResourceTypeCluster {
		resource = "the cluster"
	} else if n.Resource == kmsg.ACLResourceTypeTopic && n.Name == AllTopics {
		resource = "all topics"
	}
	return OperationName(n.Operation) + " on " + resource
}

// OperationName returns the name of an operation as the manual writes it.
func OperationName(operation kmsg.ACLOperation) (name string) {
	for word := range strings.SplitSeq(operation.String(), "_") {
		name += word[:1] + strings.ToLower(word[1:])
	}
	return name
}

// Missing is the error that names the permissions which a user lacks. It is not empty.
type Missing []Need

func (m Missing) Error() string {
	const shown = 8
	var names []string
	for _, need := range m[:min(len(m), shown)] {
		names = append(names, need.String())
	}
	if len(m) > shown {
		names = append(names, fmt.Sprintf("and %d more", len(m)-shown))
	}
	return "the user lacks the permission " + strings.Join(names, ", ")
}

// Unwrap returns the error with which the cluster would reject the first operation.
func (m Missing) Unwrap() error {
	switch m[0].Resource {
	case kmsg.ACLResourceTypeTopic:
		return kerr.TopicAuthorizationFailed
	case kmsg.ACLResourceTypeGroup:
		return kerr.GroupAuthorizationFailed
	}
	return kerr.ClusterAuthorizationFailed
}

// Explain replaces the rejection of a request that needs one operation on the cluster, because its error
// code does not name that operation. It returns other errors unchanged.
func Explain(err error, operation kmsg.ACLOperation) error {
	if errors.Is(err, kerr.ClusterAuthorizationFailed) && !errors.As(err, new(Missing)) {
		return Missing(OnCluster(operation))
	}
	return err
}

// Require returns a Missing error if the client's user lacks any of the permissions.
func Require(ctx context.Context, client *kgo.Client, needs ...Need) error {
	if len(needs) == 0 {
		return nil
	}
	if can, err := changes.CanCall(ctx, client); !can {
		return err
	}
	return require(needs, func(part []Need) ([]int, error) { return changes.CallAny[[]int](ctx, client, changes.OpDenied, part) })
}

// RequireAt is like Require, but queries the given broker.
func RequireAt(ctx context.Context, broker kmsg.Requestor, needs ...Need) error {
	return require(needs, func(part []Need) ([]int, error) { return changes.Call[[]int](ctx, broker, changes.OpDenied, part) })
}

// partBytes limits the encoded needs of one call, to half of what a broker accepts.
const partBytes = 8 << 10

func require(needs []Need, denied func([]Need) ([]int, error)) error {
	seen := map[Need]bool{}
	needs = slices.DeleteFunc(slices.Clone(needs), func(n Need) bool {
		repeated := seen[n]
		seen[n] = true
		return repeated
	})
	var missing Missing
	for len(needs) > 0 {
		count := 0
		for size := 0; count < len(needs) && size < partBytes; count++ {
			size += len(changes.Encode(needs[count]))
		}
		indexes, err := denied(needs[:count])
		if changes.IsUnsupported(err) {
			break
		} else if err != nil {
			return fmt.Errorf("check the user's permissions: %w", err)
		}
		for i, need := range needs[:count] {
			if slices.Contains(indexes, i) {
				missing = append(missing, need)
			}
		}
		needs = needs[count:]
	}
	if len(missing) == 0 {
		return nil
	}
	return missing
}
