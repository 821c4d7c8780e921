// Package topicinfo interprets what a cluster reports about its topics, for the tools that change them.
package topicinfo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/permission"
	"odradek/internal/mirror/transact"
)

// ReceiptsSuffix turns the name of a dead-letter topic into that of the topic which records the letters
// that were sent back. Without that topic, they would be sent again.
const ReceiptsSuffix = ".odradek-sent"

// IsInternal reports whether a topic holds the state of a service instead of an application's
// records. flagged is what the broker reports. It omits the topics of the schema registry and of
// mirrors, because these services write as ordinary clients.
func IsInternal(name string, flagged bool) bool {
	return flagged || name == metadata.SchemasTopic || strings.HasPrefix(name, transact.StatePrefix)
}

// ParseSettings parses settings of the form KEY=VALUE. Its error starts with "must be".
func ParseSettings(texts []string) (pairs [][2]string, err error) {
	for _, each := range texts {
		key, value, ok := strings.Cut(each, "=")
		if !ok {
			return nil, fmt.Errorf("must be KEY=VALUE, got %q", each)
		}
		pairs = append(pairs, [2]string{strings.TrimSpace(key), strings.TrimSpace(value)})
	}
	return pairs, nil
}

// SameValue compares values of a setting, ignoring the order of a list and the notation of a number.
func SameValue(a, b string) bool {
	m, errM := strconv.ParseInt(a, 10, 64)
	n, errN := strconv.ParseInt(b, 10, 64)
	if errM == nil && errN == nil {
		return m == n
	}
	if strings.Contains(a+b, ".") {
		x, errX := strconv.ParseFloat(a, 64)
		y, errY := strconv.ParseFloat(b, 64)
		if errX == nil && errY == nil {
			return x == y
		}
	}
	items := func(list string) []string {
		return slices.Sorted(strings.SplitSeq(strings.ToLower(strings.ReplaceAll(list, " ", "")), ","))
	}
	return a == b || slices.Equal(items(a), items(b))
}

// Require is like permission.Require for an existing topic, but counts no ACL on the cluster.
func Require(ctx context.Context, client *kgo.Client, name string, operations ...kmsg.ACLOperation) error {
	t, err := Authorized(ctx, client, name, kmsg.ACLOperationDescribe)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return err
	}
	var missing permission.Missing
	for _, operation := range operations {
		if err != nil || len(t.AuthorizedOperations) > 0 && !slices.Contains(t.AuthorizedOperations, operation) {
			missing = append(missing, permission.OnTopic(name, operation)...)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return missing
}

// Authorized describes a topic. It also returns an error if the cluster reports that the user may
// not perform the operation.
func Authorized(ctx context.Context, client *kgo.Client, name string, operation kmsg.ACLOperation) (kadm.TopicDetail, error) {
	found, err := kadm.NewClient(client).Metadata(kadm.WithAuthorizedOps(ctx), name)
	if err == nil {
		err = found.Topics[name].Err
	}
	t := found.Topics[name]
	if err == nil && len(t.AuthorizedOperations) > 0 && !slices.Contains(t.AuthorizedOperations, operation) {
		err = kerr.TopicAuthorizationFailed
	}
	return t, err
}
