package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// holdsClientRecords reports whether a topic's records can be backed up only by tiering it. The state
// in the internal topics is saved in the backup itself.
func holdsClientRecords(topic string) bool {
	return !IsCoordinatorTopic(topic) && topic != metadata.SchemasTopic
}

// tierAllTopics implements config.BackupAllTopics. A topic that can't be tiered is only logged,
// because the backup then reports that it lacks the records.
func (s *Service) tierAllTopics(ctx context.Context) {
	img := s.cfg.Controller.Image()
	layers := s.cfg.Layers(img)
	if !layers.BacksUpAllTopics() {
		return
	}
	req, excluded := kmsg.NewPtrIncrementalAlterConfigsRequest(), layers.ExcludedFromBackups()
	for topic := range img.AllTopics() {
		if _, explicit := img.TopicConfig(topic.Name)[config.RemoteStorage]; !explicit && holdsClientRecords(topic.Name) && !excluded.Match(topic.Name) {
			req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic.Name,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: config.RemoteStorage, Value: new("true")}},
			})
		}
	}
	if len(req.Resources) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	resp, err := s.cfg.Controller.Request(ctx, req)
	if err != nil {
		s.cfg.Logger.Warn("enabling tiering for a backup failed", "topics", len(req.Resources), "error", err)
		return
	}
	for _, result := range resp.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if err := kerr.ErrorForCode(result.ErrorCode); err == nil {
			s.cfg.Logger.Info("enabled tiering for a backup", "topic", result.ResourceName)
		} else {
			if result.ErrorMessage != nil {
				err = fmt.Errorf("%w: %s", err, *result.ErrorMessage)
			}
			s.cfg.Logger.Warn("enabling tiering for a backup failed", "topic", result.ResourceName, "error", err)
		}
	}
}

// uploads reports whether the topic's new records reach the store.
func (t *Topic) uploads() bool { return t.Tiered() && !t.Enabled(copyDisableKey) }

// isBehind reports whether a topic of b may have had records that were not in the store.
func (b *Backup) isBehind(t *Topic) bool {
	return slices.ContainsFunc(t.Partitions, func(p Partition) bool {
		return !b.HasWritten || p.Written == unknownEnd || p.Written > max(p.Start, p.End)
	})
}

// LacksRecords reports whether a topic of b has records that no upload will add to the store, although
// the operator has not excluded it.
func (b *Backup) LacksRecords(t *Topic) bool {
	return !t.Deleted() && holdsClientRecords(t.Name) && !t.Excluded && !t.uploads() && b.isBehind(t)
}

// Lacking returns the names of the topics for which [Backup.LacksRecords] is true.
func (b *Backup) Lacking() (names []string) {
	for i := range b.Topics {
		if b.LacksRecords(&b.Topics[i]) {
			names = append(names, b.Topics[i].Name)
		}
	}
	return names
}

// namesListedMax limits the topics that DescribeLacking names.
const namesListedMax = 20

// DescribeLacking explains that a backup lacks the records of some topics, and how to change that.
func DescribeLacking(topics []string) string {
	names := strings.Join(topics[:min(len(topics), namesListedMax)], ", ")
	if more := len(topics) - namesListedMax; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("the backup lacks records of topics that are not tiered or have %s: %s. Set the cluster's %s=true or each topic's %s=true, or list them in %s",
		copyDisableKey, names, config.BackupAllTopics, config.RemoteStorage, config.BackupExcludeTopics)
}
