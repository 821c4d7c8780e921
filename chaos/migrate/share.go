package migrate

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/protocol/finished"
	"odradek/chaos"
	"odradek/internal/admin/groups"
)

// ShareGroup is the name of the migration's share group.
const ShareGroup = chaos.MigratedPrefix + "workers"

var shareGroup = groups.Group{Group: ShareGroup, Type: groups.Share}

func (o *operator) createShareGroup(ctx context.Context) error {
	err := persist(ctx, func(ctx context.Context) error {
		return groups.AlterSettings(ctx, o.source.client, shareGroup.Group, map[string]*string{"share.auto.offset.reset": new("earliest")}, false)
	})
	return errors.Join(err, o.moveShareGroup(ctx, kadm.Offset{Topic: chaos.MigratedPrefix + "orders"}, false))
}

// moveShareGroup sets the share group's position, or deletes its positions in the topic. At an odd
// offset, the group has also finished the next record.
func (o *operator) moveShareGroup(ctx context.Context, to kadm.Offset, deletes bool) error {
	if to.At%2 == 1 {
		to = groups.WithFinished(to, finished.Ranges{{First: to.At + 1, Last: to.At + 1}})
	}
	o.logf("move %s to %+v at %s; delete: %t", shareGroup.Group, to, o.source.name, deletes)
	return persist(ctx, func(ctx context.Context) (err error) {
		if deletes {
			responses, failure := groups.DeleteOffsets(ctx, o.source.client, shareGroup, kadm.TopicsSet{to.Topic: {to.Partition: {}}})
			err = errors.Join(failure, responses.Error())
		} else {
			err = groups.Commit(ctx, o.source.client, shareGroup, kadm.OffsetsList{to}.Offsets())
		}
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil // the position was left over from a topic with more partitions
		}
		return err
	})
}

func (c *cluster) groupSettings(ctx context.Context) (values map[string]string, err error) {
	err = persist(ctx, func(ctx context.Context) error {
		all, err := groups.ReadSettings(ctx, c.client, shareGroup.Group)
		values = all[shareGroup.Group].Values
		return errors.Join(err, all[shareGroup.Group].Err)
	})
	return values, err
}
