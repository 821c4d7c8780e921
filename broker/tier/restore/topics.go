package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/tier/backup"
)

// storeRequests is the number of concurrent requests to the store.
const storeRequests = 16

func (p *planner) planTopics(ctx context.Context) error {
	selected, err := p.selectTopics()
	if err != nil {
		return err
	}
	for _, saved := range selected {
		t, err := p.planTopic(ctx, saved, 0)
		if err != nil {
			return fmt.Errorf("topic %s: %w", saved.Name, err)
		}
		p.Topics = append(p.Topics, t)
	}
	// This precedes the removal of any topic from the plan, because a later run may restore it.
	if err := p.rewindGroups(ctx); err != nil {
		return err
	}
	p.noteMixedHistories()
	p.checkLosses()
	if err := p.checkNames(ctx); err != nil {
		return err
	}
	if err := p.validateTopics(ctx); err != nil {
		return err
	}
	var untiered []string
	for _, t := range p.Topics {
		t.noteOffsetsAfterEnd()
		if p.add(t.remarks); !t.Tiered {
			untiered = append(untiered, t.Name)
		}
	}
	if len(untiered) < len(p.Topics) {
		p.missf("Records that were written after each partition's last upload.")
	}
	if len(untiered) > 0 {
		p.missf("All records of the topics that were not tiered, which are created empty: %s.", strings.Join(untiered, ", "))
	}
	p.checkLacking(selected)
	return nil
}

// checkLacking makes the restore fail, once it has restored everything else, if the source did not
// upload the records of a topic that the operator has not excluded.
func (p *planner) checkLacking(selected []backup.Topic) {
	var names []string
	for _, t := range selected {
		if p.source.Backup.LacksRecords(&t) && !p.options.WithoutRecords.Match(t.Name) {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 {
		text := fmt.Sprintf("The backup lacks records of topics that were not tiered or had remote.log.copy.disable. "+
			"The restore counts as failed unless you accept that, with --without-records %s.", strings.Join(names, ","))
		p.Warnings, p.permanent = append(p.Warnings, text), append(p.permanent, text)
	}
}

// collisionKey is the same for topic names that can't exist together.
func collisionKey(name string) string { return strings.ReplaceAll(name, ".", "_") }

// selectTopics returns the source's topics to restore, sorted by name.
func (p *planner) selectTopics() ([]backup.Topic, error) {
	byName := map[string]backup.Topic{}
	if p.wholeCluster() {
		names := map[string]string{} // by collisionKey
		for _, t := range p.source.Topics() {
			other, taken := byName[names[collisionKey(t.Name)]]
			switch {
			case t.Deleted():
				p.missf("The deleted topic %s, which --topic %s restores.", t.Name, t.ID)
				continue
			case p.source.isUnusedCopy(t.ID):
				p.missf("The topic %s of a restore that did not finish, which --topic %s restores.", t.Name, t.ID)
				continue
			case taken && !p.source.isListed(t.ID):
				delete(byName, other.Name)
				// t has replaced the other topic, unless it is left from an older one.
				if p.source.uploadedMs(t.ID) < max(p.Backup.TimeMs(), p.source.uploadedMs(other.ID)) {
					t, other = other, t
				}
				p.missf("An earlier topic with the name %s, which --topic %s restores.", other.Name, other.ID)
			}
			byName[t.Name], names[collisionKey(t.Name)] = t, t.Name
		}
		delete(byName, metadata.SchemasTopic)
		for _, id := range p.source.nameless {
			p.missf("A topic that no backup or manifest names. --topic %s --as NAME --allow-missing restores what is left of it.", id)
		}
	}
	for _, selector := range p.options.Topics {
		t, err := p.selectTopic(selector)
		if err != nil {
			return nil, err
		}
		if other, taken := byName[t.Name]; taken && other.ID != t.ID {
			return nil, fmt.Errorf("two of the topics have the name %s; restore them separately", t.Name)
		}
		byName[t.Name] = t
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b backup.Topic) int { return cmp.Compare(a.Name, b.Name) }), nil
}

func (p *planner) selectTopic(selector string) (backup.Topic, error) {
	all := p.source.matching(selector)
	// A rerun also finds the topic that it has restored.
	found := slices.DeleteFunc(slices.Clone(all), func(t backup.Topic) bool {
		return p.cluster.topics[t.Name] == t.ID && slices.ContainsFunc(all, func(original backup.Topic) bool {
			return isCopy(t.ID, original.ID, t.Name, p.Target.Series)
		})
	})
	if len(found) > 1 {
		var list string
		for _, t := range found {
			if list += "\n  " + t.ID.String(); t.Deleted() {
				list += " (deleted at " + backup.FormatTime(t.DeletedAtMs) + ")"
			}
		}
		return backup.Topic{}, fmt.Errorf("several topics had the name %s; choose one with --topic ID:%s", selector, list)
	}
	if found[0].Name == metadata.SchemasTopic {
		return backup.Topic{}, fmt.Errorf("%s is restored only with the whole cluster", metadata.SchemasTopic)
	}
	if slices.Contains(p.source.nameless, found[0].ID) && !p.options.AllowMissing {
		return backup.Topic{}, fmt.Errorf("no intact manifest is left of the topic %s; --allow-missing restores what is left of it", selector)
	}
	return found[0], nil
}

// planTopic assumes that the backup selects the history that abandonedMs identifies, and starts again
// if the partitions show another.
func (p *planner) planTopic(ctx context.Context, saved backup.Topic, abandonedMs int64) (*Topic, error) {
	t := &Topic{Name: cmp.Or(p.options.Rename, saved.Name), SourceName: saved.Name, SourceID: saved.ID, Tiered: saved.Tiered(), excluded: saved.Excluded, abandonedMs: abandonedMs}
	if id, exists := p.cluster.topics[t.Name]; exists {
		t.Restored, t.existingID = t.hasCopyID(id, p.Target.Series), id
	}
	if err := p.loadPartitions(ctx, t, saved); err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(t.Partitions, isAbandoned); i >= 0 && abandonedMs == 0 {
		return p.planTopic(ctx, saved, t.Partitions[i].history.Abandoned.MarkedMs)
	}
	for _, partition := range t.Partitions {
		t.Tiered = t.Tiered || partition.End > 0 // tiering was enabled after the backup
		for _, id := range partition.producerIDs {
			if id < p.source.Backup.NextProducerID+producerIDLeadMax {
				p.nextProducerID = max(p.nextProducerID, id+1)
			}
		}
	}
	if t.Settings = maps.Clone(saved.Settings); t.Settings == nil {
		t.Settings = map[string]string{}
	}
	if t.Tiered {
		t.Settings[config.RemoteStorage] = "true"
	}
	if p.includesOffsets() {
		t.offsets = saved.Offsets
	}
	if t.ReplicationFactor = saved.ReplicationFactor; !t.Restored {
		p.adaptTopic(t)
		p.noteLosses(t)
		if before := len(saved.Partitions); before > 0 && before < len(t.Partitions) {
			t.remarks.warnf("%s has grown from %d partitions since the backup. It gets the %d partitions that its uploads show, but may have had more.", t.Name, before, len(t.Partitions))
		}
	} else if err := p.checkOptionsHold(ctx, t); err != nil {
		return nil, err
	}
	return t, nil
}

func (p *planner) loadPartitions(ctx context.Context, t *Topic, saved backup.Topic) error {
	cluster, partitions := p.Source.ClusterID, saved.Partitions
	hasObjects := p.source.stored[saved.ID] || slices.ContainsFunc(partitions, func(p backup.Partition) bool { return p.Active })
	if hasObjects {
		var err error
		if partitions, err = retried(ctx, func() ([]backup.Partition, error) { return saved.WithStoredPartitions(ctx, p.from, cluster) }); err != nil {
			return err
		}
	}
	if !t.Restored {
		runs, err := p.earlierRuns(ctx, p.to, t, p.Target.Series, p.targetTopics)
		if err != nil {
			return err
		} else if len(runs) > 0 {
			t.earlier = runs[0]
		}
	}
	// The source may have lost every object of a partition that the backup does not show as tiered.
	if count := t.earlier.partitions(); count > 0 {
		partitions, hasObjects = slices.Concat(partitions, make([]backup.Partition, max(count-len(partitions), 0))), true
	}
	t.Partitions = make([]Partition, len(partitions))
	errs := make([]error, len(partitions))
	var loads errgroup.Group
	loads.SetLimit(storeRequests)
	for i, state := range partitions {
		if t.Partitions[i].leaderEpoch = state.LeaderEpoch; hasObjects {
			loads.Go(func() error {
				t.Partitions[i], errs[i] = loadPartition(ctx, p.from, saved.ID.Partition(cluster, i), state, p.Backup.TimeMs(), t.earlier, p.options.AllowMissing && !t.Restored)
				if errors.Is(errs[i], errIncomplete) {
					return nil
				}
				return errs[i]
			})
		}
	}
	if err := loads.Wait(); err != nil {
		return err
	}
	count := len(t.Partitions)
	for _, partition := range t.Partitions {
		count = max(count, min(int(partition.siblings), backup.PartitionsMax))
	}
	t.Partitions = append(t.Partitions, make([]Partition, count-len(t.Partitions))...)
	if t.Restored {
		p.noteEarlierLosses(ctx, t, errs)
	}
	for i, err := range errs {
		if err != nil && !t.Restored {
			t.losses = append(t.losses, fmt.Sprintf("%s-%d: %s", t.Name, i, strings.ReplaceAll(err.Error(), "\n", "; ")))
		}
	}
	return nil
}

// checkLosses reports the records that the store lacks. Without AllowMissing, it removes their
// topics from the plan, so that they don't stop the others: a topic's owner can delete its objects
// after the last backup. If no topic would be left, the restore is not possible.
func (p *planner) checkLosses() {
	isComplete := func(t *Topic) bool { return len(t.losses) == 0 }
	continues := slices.ContainsFunc(p.Topics, isComplete)
	for _, t := range p.Topics {
		for _, loss := range t.losses {
			switch {
			case p.options.AllowMissing:
				p.missf("%s.", loss)
			case continues:
				p.rejectf("The topic %s, because of %s. --allow-missing restores what is left.", t.Name, loss)
			default:
				p.problemf("%s. --allow-missing restores what is left.", loss)
			}
		}
	}
	if continues && !p.options.AllowMissing {
		p.Topics = slices.DeleteFunc(p.Topics, func(t *Topic) bool { return !isComplete(t) })
	}
}

// noteLosses reports the consequences of the records and objects that a topic lacks.
func (p *planner) noteLosses(t *Topic) {
	aborted := 0
	for i, partition := range t.Partitions {
		aborted += partition.Aborted
		p.noteHistory(t, i)
		if len(partition.uncertain) > 0 {
			t.remarks.missf("%s-%d: transactional records among the offsets %s. Their markers may be among the lost offsets, so they are aborted although they may have been committed.",
				t.Name, i, describeGaps(partition.uncertain))
		}
		if partition.unusable != "" {
			t.remarks.missf("%s-%d: any offsets from %d on, because %s is corrupt or belongs to another partition.", t.Name, i, partition.End, partition.unusable)
		}
		if partition.passedOver != "" {
			t.remarks.warnf("%s-%d: the newer manifest %s is ignored, because it or an object that it lists is missing or corrupt. Unless an upload had failed, its last records may be lost.", t.Name, i, partition.passedOver)
		}
		if partition.unindexed.end > 0 {
			t.remarks.warnf("%s-%d: records among the offsets %s are from segments without an index, so nothing confirms that they are this partition's.", t.Name, i, partition.unindexed)
		}
		if partition.doubtful.end > 0 {
			t.remarks.warnf("%s-%d: the offsets %s have gaps that no index confirms. Unless compaction has left them, a batch there has a corrupt offset, and is restored at that offset.", t.Name, i, partition.doubtful)
		}
		if partition.orphans > 0 {
			t.remarks.warnf("%s-%d: no manifest lists its last segments (%d), because an upload did not finish or a manifest is lost. --allow-missing restores what is left of them, but only in the run that creates the topic.", t.Name, i, partition.orphans)
		}
		if partition.manifest != nil && partition.UploadedMs == 0 {
			t.remarks.warnf("%s-%d has no intact manifest, and is rebuilt from its segments. Its last segments may be lost unnoticed, records that were deleted after the backup may return, and a rollback of the cluster's disks may go unnoticed.", t.Name, i)
		}
		if len(partition.gaps) > 0 && !p.options.AllowMissing {
			t.remarks.missf("%s-%d: the offsets %s, which no segment has. They are lost, or were deleted before their upload.", t.Name, i, describeGaps(partition.gaps))
		}
		if partition.hasGaps() && p.hasPolicy(t, "compact") {
			t.remarks.warnf("%s-%d: a key whose latest value or tombstone is lost gets an older value back.", t.Name, i)
		} else if partition.unlisted.end > 0 && p.hasPolicy(t, "compact") {
			t.remarks.warnf("%s-%d: no manifest shows that its segments are from the same compaction, so a deleted key may get its value back.", t.Name, i)
		}
	}
	if aborted > 0 {
		t.remarks.missf("%s: transactions that were not completely uploaded are aborted: %d.", t.Name, aborted)
	}
}

// checkNames reports the target's topics that are in the way. They don't stop a restore that has
// already started, because clients can create topics at any time.
func (p *planner) checkNames(ctx context.Context) error {
	foreign := maps.Clone(p.cluster.topics)
	for _, t := range p.Topics {
		if _, exists := foreign[t.Name]; exists && !t.Restored && !p.wholeCluster() {
			p.problemf("The target cluster already has a topic %s. --as restores it under another name.", t.Name)
		} else if t.Restored {
			delete(foreign, t.Name)
		}
	}
	maps.DeleteFunc(foreign, func(name string, _ backup.TopicID) bool {
		return backup.IsCoordinatorTopic(name) || name == metadata.SchemasTopic
	})
	if !p.wholeCluster() || len(foreign) == 0 {
		return nil
	}
	names := strings.Join(slices.Sorted(maps.Keys(foreign)), ", ")
	unfinished, err := unfinishedRestore(ctx, p.client)
	if err != nil {
		return fmt.Errorf("describe the target cluster: %w", err)
	}
	if unfinished != p.Source.String() {
		p.problemf("The target cluster is not empty: it has the topics %s. If clients have created them, stop the clients and delete the topics. "+
			"--topic restores single topics into any cluster.", names)
		return nil
	}
	p.warnf("Topics that were created since the restore started are kept: %s.", names)
	p.Topics = slices.DeleteFunc(p.Topics, func(t *Topic) bool {
		_, taken := foreign[t.Name]
		if taken {
			p.rejectf("%s", nameTaken(t))
		}
		return taken
	})
	return nil
}

// nameTaken explains why a topic is not restored if a client has created one with its name.
func nameTaken(t *Topic) string {
	return fmt.Sprintf("The topic %s and its group offsets, because a client has created a topic with that name. "+
		"Stop its clients, delete it and repeat the command, or use --topic %s --as NAME.", t.Name, t.SourceName)
}
