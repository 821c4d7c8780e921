package mirror

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/permission"
	"odradek/internal/admin/groups"
)

// ReportMissingPermissions passes the permissions that the users lack for the selected topics and groups
// to Options.Tell. They don't stop the mirror, because a standby must keep copying what it can.
func (l *Link) ReportMissingPermissions(ctx context.Context) {
	// If a listing fails, so does the first round, which reports why.
	topics, _ := l.source.ListTopics(ctx)
	listed, _ := groups.ListByID(ctx, l.sourceClient)
	source, target := permission.OnCluster(permission.Describe), permission.OnCluster(permission.Alter)
	target = append(target, permission.OnTopic(stateTopic(l.sourceID), permission.Create, permission.Read, permission.Write)...)
	target = append(target, permission.OnTopic(HealthTopic, permission.Create, permission.Read, permission.Write)...)
	for _, name := range topics.Names() {
		if l.options.Selection.Topic(name) {
			source = append(source, permission.OnTopic(name, permission.Read, permission.DescribeConfigs)...)
			target = append(target, permission.OnTopic(name, permission.Create, permission.Write, permission.Alter, permission.AlterConfigs)...)
		}
	}
	// The source omits a topic that the user may not describe.
	for _, entry := range l.options.Selection.Unmatched(topics.Names()) {
		if name := plainName(entry); name != "" {
			source = append(source, permission.OnTopic(name, permission.Read)...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(listed)) {
		if l.options.Selection.Group(name) {
			source = append(source, permission.OnGroup(name, permission.Describe, permission.DescribeConfigs)...)
			target = append(target, permission.OnGroup(name, permission.Read, permission.Delete, permission.AlterConfigs)...)
		}
	}
	report := func(cluster string, client *kgo.Client, needs []permission.Need) {
		if err := permission.Require(ctx, client, needs...); errors.As(err, new(permission.Missing)) {
			l.notify("the copy may be incomplete: on the %s, %v", cluster, err)
		} else if err != nil && ctx.Err() == nil {
			l.notify("%s: %v", cluster, err)
		}
	}
	report("source", l.sourceClient, source)
	report("target", l.targetClient, target)
}
