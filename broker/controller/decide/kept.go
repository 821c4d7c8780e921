package decide

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/aging"
	"odradek/broker/base/clamp"
	"odradek/broker/config"
	"odradek/broker/internal/history"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
)

// This file keeps and restores deleted topics. Package kept explains the design.

// keepWindow returns for how long a topic that is deleted now is kept.
func (p *Plan) keepWindow(topic *metadata.Topic) time.Duration {
	// An earlier state of the transaction coordinator would end transactions a second time.
	level := p.Image().Level()
	if level < metadata.Level45 || topic.Name == metadata.TransactionTopic || level < metadata.Level46 && metadata.HoldsGroupState(topic.Name) {
		return 0
	}
	window, delayMs := aging.KeepWindow.Value(), p.layers().DeleteDelayMs()
	if p.trace != nil {
		delayMs = cmp.Or(p.trace.origin.DeleteDelayMs, delayMs)
	}
	if delayMs != nil {
		window = clamp.Duration(*delayMs, time.Millisecond)
	}
	return window
}

// keepTopic stores the state of a topic that is about to be deleted, as if all of its nodes had been
// fenced together. It does not outlast the topic's objects. A topic that is being renamed is always
// kept.
func (p *Plan) keepTopic(topic *metadata.Topic, hasObjects, renaming bool) {
	previous := kept.Find(p.Image(), topic.ID)
	carriedOver := append(previous.CarryOverRecords(), previous.InheritedOutcomeRecords()...)
	p.addAll(previous.ForgetRecords())
	window := p.keepWindow(topic)
	if hasObjects {
		window = min(window, p.layers().DeletedObjectsRetention())
	}
	if window <= 0 && !renaming {
		return
	}
	partitions := make([]kept.Partition, len(topic.Partitions))
	for index, partition := range topic.Partitions {
		c := p.change(topic, partition)
		c.targetISR, c.acceptable = nil, func(int32) bool { return false }
		last, _ := c.build()
		partitions[index] = kept.Partition{
			Replicas: last.Replicas, Adding: last.Adding, Removing: last.Removing, ELR: last.ELR, LastKnownLeader: last.LastKnownLeader,
			LastInSync: p.lastInSync(topic, int32(index), partition), LeaderEpoch: last.LeaderEpoch, PartitionEpoch: last.PartitionEpoch,
		}
	}
	now := p.settings.Now
	p.addAll(kept.KeepRecords(topic, p.Image().TopicConfig(topic.Name), partitions, now.UnixMilli(), now.Add(window).UnixMilli()))
	p.addAll(carriedOver)
}

func (p *Plan) addAll(records []metadata.Record) {
	for _, record := range records {
		p.add(record)
	}
}

func (p *Plan) keptTopics() []kept.Topic {
	return slices.DeleteFunc(slices.Collect(kept.All(p.Image())), kept.Topic.IsRestored)
}

// leaveKept is like leave for the partitions of deleted topics.
func (p *Plan) leaveKept(node int32, how departure) {
	if !how.lostData {
		return
	}
	for _, t := range p.keptTopics() {
		for index := range t.Partitions() {
			p.disqualify(t, index, node)
		}
	}
}

// disqualify removes a replica that may have lost records from the ELR of a kept partition. It stays
// the last known leader, because a node reports after a restore whether it has a log at all.
func (p *Plan) disqualify(t kept.Topic, index, node int32) {
	if partition := t.Partition(index); slices.Contains(partition.ELR, node) {
		partition.ELR = without(partition.ELR, []int32{node})
		p.add(t.PartitionRecord(index, partition))
	}
}

// distrustKept is like DistrustISRs for deleted topics, which the lost metadata may have restored.
func (p *Plan) distrustKept() {
	for _, t := range p.keptTopics() {
		for index := range t.Partitions() {
			partition := t.Partition(index)
			partition.ELR, partition.LastInSync = nil, partition.Replicas
			partition.LeaderEpoch = max(partition.LeaderEpoch, min(partition.LeaderEpoch, leaderEpochMax)+lostElectionsMax)
			p.add(t.PartitionRecord(index, partition))
		}
	}
}

// ExpireKeptTopics forgets the deleted topics whose time is up, which makes the nodes erase them.
// It also ends the holds that are obsolete.
func (p *Plan) ExpireKeptTopics() {
	for _, name := range kept.ObsoleteHolds(p.Image(), p.settings.Now.UnixMilli()) {
		p.add(kept.ReleaseRecord(name))
	}
	topics, partitions := p.keptTopics(), 0
	for _, t := range topics {
		partitions += int(t.Partitions())
	}
	if aging.KeptPartitionsMax.ExceededBy(partitions) {
		slices.SortStableFunc(topics, func(a, b kept.Topic) int { return cmp.Compare(a.DeletedMs(), b.DeletedMs()) })
	}
	for _, t := range topics {
		if aging.KeptPartitionsMax.ExceededBy(partitions) || aging.KeepWindow.ReachedIf(t.ExpiresMs() <= p.settings.Now.UnixMilli()) {
			partitions -= int(t.Partitions())
			p.addAll(t.ForgetRecords())
		}
	}
}

// handleHistory handles a history.Request.
func (p *Plan) handleHistory(req *history.Request) *history.Response {
	t := kept.Find(p.Image(), req.TopicID)
	f := p.requireLevel(metadata.Level45, "The history and undo")
	switch {
	case f != nil:
	case req.Report != nil:
		if receipt := history.ReceiptRecord(p.Image(), req.Report); receipt != nil {
			p.add(receipt)
			p.appendHistory(req.Report.Changes)
		}
	case req.Outcome != nil:
		if record := t.OutcomeRecord(*req.Outcome); record != nil {
			p.add(record)
		}
	case req.Claim != nil:
		f = p.claimAppend(t, *req.Claim, req.ValidateOnly)
	case req.Hold != "":
		f = p.changeHold(req.HeldName, req.Hold, req.ValidateOnly)
	case req.Appended:
		if t.DisplacedFrom() != "" && !t.IsAppended() && !req.ValidateOnly {
			p.add(t.AppendedRecord())
		}
	case req.Replace:
		f = p.replaceWithKept(t, req.RestoreAs, req.ValidateOnly)
	case t.IsRestored():
		if name := p.Image().TopicByID(t.ID).Name; name != req.RestoreAs { // otherwise this is a retry
			f = failf(kerr.TopicAlreadyExists, "The topic has been restored as %s.", name)
		}
	case !req.Erase:
		f = p.restoreKept(t, req.RestoreAs, req.ValidateOnly)
	case t.IsKept() && !req.ValidateOnly:
		p.trace.addTopic(&metadata.Topic{ID: t.ID, Name: t.Name()})
		p.addAll(t.ForgetRecords())
	}
	if f != nil {
		return &history.Response{ErrorCode: f.code.Code, ErrorMessage: f.message}
	}
	return &history.Response{}
}

func (p *Plan) restoreKept(t kept.Topic, name string, validateOnly bool) *failure {
	if f := p.checkRestorable(t, name); f != nil || validateOnly {
		return f
	}
	displaced := t.WouldBeDisplaced(p.Image(), name)
	p.addKept(t, name, 0)
	if displaced {
		p.addAll(t.DisplacedRecords(t.Name()))
		if holder := p.Image().Topic(t.Name()); holder != nil {
			p.add(t.DisplacedByRecord(holder.ID))
		}
	}
	return nil
}

// addKept adds a deleted topic again, with leaderless partitions whose leader epochs are at least
// epochMin.
func (p *Plan) addKept(t kept.Topic, name string, epochMin int32) {
	tombstone, configs := p.Image().DeletedTopic(t.ID), t.Configs()
	if tombstone != nil {
		p.add(&metadata.ForgetTopicRecord{ID: t.ID})
	}
	topic := &metadata.Topic{ID: t.ID, Name: name}
	p.add(&metadata.TopicRecord{ID: t.ID, Name: name})
	if name != t.Name() {
		p.trace.addTopic(topic, changes.Item{Key: "name", Old: new(t.Name()), New: &name})
		p.addAll(t.DisplacedRecords(""))
		// A mirror copies only to the topic with its source's name.
		if configs[config.MirrorSource] != "" {
			p.add(t.FormerMirrorRecord())
		}
		delete(configs, config.MirrorSource)
		delete(configs, config.MirrorPaused)
	}
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		p.add(&metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.ResourceTopic, Name: name}, Key: key, Value: configs[key]})
	}
	for index := range t.Partitions() {
		last := t.Partition(index)
		p.setPartition(topic, index, &metadata.Partition{
			Replicas: last.Replicas, Adding: last.Adding, Removing: last.Removing, ELR: last.ELR,
			Leader: metadata.NoLeader, LastKnownLeader: last.LastKnownLeader,
			LeaderEpoch: max(last.LeaderEpoch, epochMin, p.Image().LeaderEpochFloor(metadata.AllNodes)), PartitionEpoch: last.PartitionEpoch + 1,
		}, last.LastInSync)
		if tombstone != nil && tombstone.Tiers[index] != (metadata.Tier{}) {
			p.add(&metadata.TierRecord{TopicID: t.ID, Index: index, Tier: tombstone.Tiers[index]})
		}
	}
	p.addAll(t.RestoreRecords(p.settings.Now.UnixMilli()))
	if kept.IsHeld(p.Image(), name) {
		p.add(t.MergedRecord())
	}
}

func (p *Plan) checkKept(t kept.Topic) *failure {
	switch {
	case !t.IsKept() || p.base.TopicByID(t.ID) != nil: // replicas would miss a deletion in this batch
		return failf(kerr.UnknownTopicID, "The deleted topic %s is not kept.", metadata.FormatID(t.ID))
	case p.layers().Topic(t.Configs()).Tiered && p.Image().DeletedTopic(t.ID) == nil:
		return failf(kerr.UnknownTopicID, "This cluster no longer has the tiered records of %s.", t.Name())
	}
	return nil
}

func (p *Plan) checkRestorable(t kept.Topic, name string) *failure {
	switch f := p.checkKept(t); {
	case f != nil:
		return f
	case p.Image().Topic(name) != nil:
		return failf(kerr.TopicAlreadyExists, "Topic '%s' already exists.", name)
	case name != t.Name() && metadata.HoldsGroupState(t.Name()):
		return failf(kerr.InvalidTopicException, "%s can only be restored under its own name.", t.Name())
	case name != t.Name() && isInternalTopic(name):
		return failf(kerr.InvalidTopicException, "%s is the name of an internal topic.", name)
	}
	return cmp.Or(checkTopicName(name), p.checkCollision(name))
}
