package decide

import (
	"fmt"
	"slices"
	"time"

	"odradek/broker/base/invariant"
	"odradek/broker/config"
	"odradek/broker/metadata"
)

// nodeSet is a set of node IDs, in the order of the list that it was filtered from.
type nodeSet []int32

func (s nodeSet) has(node int32) bool { return slices.Contains(s, node) }

func (s nodeSet) where(keep func(int32) bool) (kept nodeSet) {
	for _, node := range s {
		if keep(node) {
			kept = append(kept, node)
		}
	}
	return kept
}

func (s nodeSet) minus(other nodeSet) nodeSet {
	return s.where(func(node int32) bool { return !other.has(node) })
}

func (s nodeSet) equals(other nodeSet) bool { return len(s) == len(other) && len(s.minus(other)) == 0 }

// partitionModel is a reference model against which one partition change is checked. It specifies
// which replicas may lead after the change. For each choice of leader, it also specifies the
// resulting replicas, ISR and ELR. If the model permits any leader, the change must elect one.
//
// The model shares no logic with partitionChange, and reads only that type's input fields.
type partitionModel struct {
	old                        *metadata.Partition
	leader                     int32 // see partitionChange.lastLeader
	replicas, adding, removing nodeSet
	isr, elr                   nodeSet
	lostDisk, resting          nodeSet
	// held lists the replicas that a reassignment must not remove yet.
	held nodeSet

	minISR                                int
	hasELR, unclean, requested, preferred bool
	electsEmpty                           bool
	usable, avoided                       func(node int32) bool

	// logs holds the replicas' current log reports, by node. It is nil if this election doesn't
	// compare logs.
	logs                          map[int32]*ReplicaLog
	registered, unverified, ahead nodeSet
	stale                         nodeSet
	// leased lists the fenced replicas that have acknowledged records alone.
	leased                  nodeSet
	timeout, uncleanTimeout time.Duration
}

// leaderSource is the reason why a replica may lead. It determines what happens to the ELR.
type leaderSource int8

const (
	noSource        leaderSource = iota
	fromISR                      // the ISR and the ELR stay
	fromELR                      // the other ELR members stay eligible
	fromComparedELR              // like fromELR, but members leave the ELR if the leader's log disqualifies theirs
	fromAnyReplica               // records may be lost, so no other replica is eligible
)

// modelOf returns the model of a change that has not been built yet, or nil unless the expensive
// assertions are enabled.
func (p *Plan) modelOf(topic *metadata.Topic, index int32, c *partitionChange) *partitionModel {
	if !invariant.Expensive() {
		return nil
	}
	return p.newModel(topic, index, c, p.topicConfig(topic.Name))
}

func (p *Plan) newModel(topic *metadata.Topic, index int32, c *partitionChange, settings config.Topic) *partitionModel {
	image, old := p.Image(), c.old
	impaired := func(node int32) bool { return p.settings.Full != nil && p.settings.Full(node, topic.ID, index) }
	m := &partitionModel{
		old: old, leader: c.lastLeader, replicas: c.replicas, adding: c.adding, removing: c.removing, isr: c.targetISR, lostDisk: c.lostDisk,
		resting:    inMaintenance(image).minus(nodeSet{old.Leader}),
		minISR:     int(settings.MinInsyncReplicas),
		hasELR:     image.Features[metadata.EligibleLeaderReplicas] > 0,
		unclean:    c.requested || settings.UncleanLeaderElection && c.election != electPreferred,
		requested:  c.requested,
		preferred:  c.election == electPreferred,
		usable:     func(node int32) bool { return image.Active(node) && c.acceptable(node) },
		avoided:    func(node int32) bool { return !c.byLeader && impaired(node) },
		registered: nodeSet(old.Replicas).where(func(node int32) bool { return image.Brokers[node] != nil }),
		stale:      image.StaleReplicas(topic.ID, index, old.PartitionEpoch),
		timeout:    p.settings.RecoveryTimeout, uncleanTimeout: p.settings.UncleanRecoveryTimeout,
	}
	m.electsEmpty = p.settings.EmptyLeaderElection
	verifiers := m.replicas.minus(m.removing).where(func(node int32) bool { return len(m.adding) == 0 || m.adding.has(node) })
	unverified := c.verifies != nil && len(verifiers.where(c.verifies)) > 0 && len(verifiers.where(nodeSet(c.verified).has)) == 0
	if c.awaitsConsent || unverified {
		m.held = old.Replicas
		if len(nodeSet(old.ISR).where(impaired)) == 0 {
			m.held = m.held.minus(nodeSet(old.Adding).minus(old.ISR).minus(old.ELR))
		}
	}
	if c.awaitsHandover {
		m.held = slices.Concat(m.held, nodeSet{old.Leader})
	}
	m.setELR(m.replicas.where(nodeSet(slices.Concat(old.ISR, old.ELR, c.leftInBatch)).has).minus(m.isr).minus(c.lostData))

	m.leased = m.registered.where(func(node int32) bool { return image.Brokers[node].Fenced && image.Brokers[node].Is(metadata.AcksAlone) })
	active := nodeSet(old.Replicas).where(image.Active)
	m.unverified = active.where(func(node int32) bool { return image.Brokers[node].Is(metadata.UnverifiedLogs) })
	if len(m.isr) == 0 && p.settings.Logs != nil {
		m.logs = map[int32]*ReplicaLog{}
		for _, node := range active {
			if log := p.settings.Logs(node, topic.ID, index); log != nil && log.PartitionEpoch == old.PartitionEpoch {
				m.logs[node] = log
				if mayBeOfLostHistory(image, node, log) {
					m.ahead = append(m.ahead, node)
				}
			}
		}
	}
	return m
}

// setELR sets the model's ELR to nodes. The ELR stays empty if the feature is disabled, or if the
// ISR is large enough to commit records.
func (m *partitionModel) setELR(nodes nodeSet) {
	m.elr = nil
	if m.hasELR && len(m.isr) < m.minISR && len(m.isr) < len(m.replicas) {
		m.elr = nodes
	}
}

// keepsEnoughCopies reports whether a partition may be reduced to the given replicas. copies lists
// the replicas that have all committed records. Either all of them must remain, or as many as are
// needed to acknowledge a write.
func (m *partitionModel) keepsEnoughCopies(copies, replicas nodeSet) bool {
	kept := len(copies.where(replicas.has))
	return kept == len(copies) || kept >= m.minISR || kept == len(replicas)
}

// completeReassignment completes a reassignment if that is safe.
func (m *partitionModel) completeReassignment() {
	target, isr := m.replicas.minus(m.removing), m.isr.minus(m.removing)
	ready := len(m.adding)+len(m.removing) > 0 && len(m.adding.minus(isr)) == 0 && len(m.held.minus(target)) == 0
	if ready && len(isr) > 0 && m.keepsEnoughCopies(slices.Concat(m.isr, m.elr), target) {
		m.replicas, m.isr, m.adding, m.removing = target, isr, nil, nil
		m.setELR(m.elr.where(target.has))
	}
}

// lastLeader returns a set with the partition's most recent leader. The set is empty if that node
// is no longer a replica or has lost its disk.
func (m *partitionModel) lastLeader() nodeSet {
	return nodeSet{m.leader, m.old.LastKnownLeader}.where(m.replicas.has).minus(m.lostDisk)
}

// electable returns the replicas that may lead. If there are none, the partition has no leader.
func (m *partitionModel) electable() (nodeSet, leaderSource) {
	if inSync := m.isr.where(m.usable); len(inSync) > 0 {
		if healthy := inSync.minus(inSync.where(m.avoided)); len(healthy) > 0 {
			inSync = healthy
			if working := healthy.minus(m.resting); len(working) > 0 {
				inSync = working
			}
		}
		switch {
		case m.preferred && inSync.has(m.replicas[0]):
			return m.replicas[:1], fromISR
		case inSync.has(m.old.Leader):
			return nodeSet{m.old.Leader}, fromISR
		}
		return inSync, fromISR
	}
	if m.logs != nil {
		return m.electableByLogs()
	}
	usable := m.replicas.where(m.usable)
	switch eligible := usable.where(m.elr.has); {
	case len(eligible) > 0:
		return eligible, fromELR
	case len(m.isr)+len(m.elr) == 0 && m.lastLeader().where(usable.has).has(m.old.LastKnownLeader):
		return nodeSet{m.old.LastKnownLeader}, fromAnyReplica
	case m.unclean && len(usable) > 0:
		return usable, fromAnyReplica
	}
	return nil, noSource
}

// electableByLogs returns the replicas that may lead a partition without an ISR, based on the
// replicas' log reports.
func (m *partitionModel) electableByLogs() (nodeSet, leaderSource) {
	usable := m.replicas.where(m.usable)
	reported := usable.where(func(node int32) bool { return m.logs[node] != nil })
	eligible := reported.where(m.elr.has)
	if current := eligible.where(func(node int32) bool { return m.logs[node].Current }); len(current) > 0 {
		return current, fromELR
	}
	if len(reported) == 0 {
		return nil, noSource
	}
	newest := m.newest(reported)
	witnesses := len(eligible)
	if len(eligible) > 0 {
		best := m.logs[m.newest(eligible)]
		witnesses = len(eligible.where(func(node int32) bool { return m.logs[node].EndOffset >= best.HighWatermark }))
	}
	alone := func(candidate int32) bool {
		return len(m.elr) < 2 && nodeSet(m.old.Replicas).minus(m.old.Adding).equals(nodeSet{candidate})
	}
	// mustWait reports whether a candidate that may be incomplete must not be elected yet.
	mustWait := func(candidate int32) bool {
		age, absent, lacksVolume := m.logs[candidate].Age, m.awaitsReport(candidate, reported), m.lacksVolume(candidate, reported)
		switch {
		case m.unclean || witnesses > 1:
			return false
		case alone(candidate):
			return lacksVolume && age < min(m.timeout, m.uncleanTimeout)
		}
		return absent && max(m.minISR, len(m.elr)) > 1 || (absent || lacksVolume) && age < m.uncleanTimeout
	}

	// waits reports whether a candidate has to wait for the reports of other replicas.
	waits := func(candidate int32, ignoresOffline bool, timeout time.Duration) bool {
		if ignoresOffline {
			return len(usable.minus(reported)) > 0 && m.logs[candidate].Age < m.timeout
		}
		return m.awaitsReport(candidate, reported) && m.logs[candidate].Age < timeout
	}
	switch last := m.old.LastKnownLeader; {
	case len(eligible.minus(m.unverified)) > 0:
		candidate := m.newest(eligible.minus(m.unverified))
		mayLackTail := m.leased.has(last) && m.logs[candidate].Restarted && !m.unclean && m.logs[candidate].Age < m.uncleanTimeout
		if !mayLackTail && !waits(candidate, m.requested, m.timeout) {
			return m.bestLogs(candidate, m.rivals(candidate, reported)), fromComparedELR
		}
	case len(eligible) > 0:
		timeout := m.timeout
		if witnesses == 1 && !m.unclean && !alone(m.newest(eligible)) {
			timeout = m.uncleanTimeout
		}
		if candidate := m.newest(eligible); !mustWait(candidate) && !waits(candidate, m.requested, timeout) {
			return m.bestLogs(candidate, m.rivals(candidate, reported)), fromComparedELR
		}
	case len(m.elr) == 0 && reported.has(last) && !m.lostDisk.has(last) && !m.logs[last].Substitute:
		timeout := m.timeout
		if (m.hasELR || m.unverified.has(last)) && !alone(last) {
			timeout = m.uncleanTimeout
		}
		if mustWait(last) && (m.hasELR || m.unverified.has(last)) || waits(last, m.unclean, timeout) {
			break
		}
		// A large gap in the leader epochs shows that metadata was lost (see DistrustISRs). The
		// last known leader may then not be the replica that really led last.
		known := m.logs[last].LatestEpoch
		if m.old.LeaderEpoch-known > lostElectionsMax/2 && m.logs[newest].LastEpoch() > known && !m.logs[newest].Partial {
			last = newest
		}
		return m.compare(last, reported, m.hasELR || m.unverified.has(last))
	case m.unclean && !waits(newest, true, 0),
		m.electsEmpty && m.replicas.where(func(node int32) bool { return m.logs[node] != nil && m.logs[node].Substitute }).equals(m.replicas):
		return m.bestLogs(newest, reported), fromAnyReplica
	}
	return nil, noSource
}

// awaitsReport reports whether a replica for which a candidate may still wait has not reported its log.
func (m *partitionModel) awaitsReport(candidate int32, reported nodeSet) bool {
	absent := m.registered.minus(reported)
	needed := absent.minus(m.stale).where(func(node int32) bool { return !m.usable(node) || !m.isComplete(candidate) })
	return len(needed) > 0 || len(absent) > 0 && m.logs[candidate].Age < m.timeout
}

// isComplete reports whether a candidate is eligible, and its log lacks no segments.
func (m *partitionModel) isComplete(candidate int32) bool {
	return m.elr.has(candidate) && !m.logs[candidate].Partial
}

// compare returns the replicas that may lead in place of a candidate outside the ELR, or the candidate
// itself. unconfirmed means that it may be incomplete.
func (m *partitionModel) compare(candidate int32, reported nodeSet, unconfirmed bool) (nodeSet, leaderSource) {
	own, chain := m.logs[candidate], m.chain(candidate, reported)
	later := reported.minus(chain).where(func(node int32) bool {
		log := m.logs[node]
		knowing := chain.where(func(other int32) bool {
			return max(m.logs[other].LatestEpoch, m.logs[other].LastEpoch()) >= log.LastEpoch()
		})
		replaced := chain.where(func(other int32) bool { return log.MayHaveReplaced(&m.logs[other].Report) })
		return !log.Partial && (len(knowing) == 0 || len(replaced) == len(chain))
	})
	switch {
	case len(later) == 0 || !unconfirmed || m.logs[m.newest(chain)].LastEpoch() < 0 || !m.unclean && own.Age >= m.uncleanTimeout:
		return m.bestLogs(candidate, reported), fromAnyReplica
	case m.unclean:
		return m.bestLogs(m.newest(later), reported), fromAnyReplica
	}
	return nil, noSource
}

// lacksVolume reports whether another of the last in-sync replicas has returned with an empty disk,
// no other is eligible, and the candidate is not an eligible replica with a complete log.
func (m *partitionModel) lacksVolume(candidate int32, reported nodeSet) bool {
	others := reported.minus(nodeSet{candidate}).minus(m.stale)
	return !m.isComplete(candidate) && len(others.where(func(node int32) bool { return m.logs[node].Substitute })) > 0 && len(others.where(m.elr.has)) == 0
}

// rivals returns the replicas whose logs are compared with that of an ELR member.
func (m *partitionModel) rivals(candidate int32, reported nodeSet) nodeSet {
	if m.ahead.has(candidate) {
		return reported
	}
	return reported.minus(m.ahead.minus(m.elr))
}

// newest returns the first of nodes whose log has the latest epoch and then the most records.
func (m *partitionModel) newest(nodes nodeSet) int32 {
	newest := nodes[0]
	for _, node := range nodes {
		log, best := m.logs[node], m.logs[newest]
		if log.LastEpoch() > best.LastEpoch() || log.LastEpoch() == best.LastEpoch() && log.EndOffset > best.EndOffset {
			newest = node
		}
	}
	return newest
}

func (m *partitionModel) supersedes(a, b int32) bool {
	return m.logs[a] != nil && m.logs[b] != nil && m.logs[a].Supersedes(&m.logs[b].Report) &&
		!(slices.Contains(m.stale, a) && m.logs[a].OnlyUndeletes(&m.logs[b].Report))
}

// chain returns candidate, and the replicas whose logs supersede its log directly or through other logs.
func (m *partitionModel) chain(candidate int32, reported nodeSet) nodeSet {
	chain := nodeSet{candidate}
	for i := 0; i < len(chain); i++ {
		chain = append(chain, reported.minus(chain).where(func(node int32) bool { return m.supersedes(node, chain[i]) })...)
	}
	return chain
}

// bestLogs returns the replicas that may be elected once the metadata has selected candidate: those of
// its chain whose logs no other supersedes. If there is none because of a cycle, any of them may be.
func (m *partitionModel) bestLogs(candidate int32, reported nodeSet) nodeSet {
	chain := m.chain(candidate, reported)
	best := chain.where(func(node int32) bool {
		return len(reported.where(func(other int32) bool { return m.supersedes(other, node) })) == 0
	})
	if len(best) == 0 {
		return chain
	}
	return best
}

// defect describes how next, the partition after the change, contradicts the model. It returns ""
// if they agree. It modifies the model, so it can be called only once.
func (m *partitionModel) defect(next *metadata.Partition) string {
	if !m.keepsEnoughCopies(slices.Concat(m.old.ISR, m.old.ELR), m.replicas) {
		return "too few complete copies remain"
	}
	m.completeReassignment()
	leaders, source := m.electable()
	if !leaders.has(next.Leader) && (len(leaders) > 0 || next.Leader != metadata.NoLeader) {
		return fmt.Sprintf("the replicas that may lead are %v", leaders)
	}
	if source != noSource && source != fromISR {
		others := nodeSet(slices.Concat(m.elr, m.isr)).where(func(node int32) bool {
			disqualified := m.supersedes(next.Leader, node) && m.logs[next.Leader].Disqualifies(&m.logs[node].Report)
			return node != next.Leader && (source == fromELR || source == fromComparedELR && !disqualified)
		})
		m.isr = nodeSet{next.Leader}
		m.setELR(others)
		m.completeReassignment()
	}
	lastKnown := metadata.NoLeader
	if last := m.lastLeader(); source == noSource && len(last) > 0 && (len(m.isr) == 0 || last[0] != m.leader) {
		lastKnown = last[0]
	}
	switch {
	case !slices.Equal(m.replicas, next.Replicas) || !m.adding.equals(next.Adding) || !m.removing.equals(next.Removing):
		return fmt.Sprintf("the replicas must be %v, adding %v and removing %v", m.replicas, m.adding, m.removing)
	case !m.isr.equals(next.ISR) || !m.elr.equals(next.ELR):
		return fmt.Sprintf("the ISR must be %v and the ELR %v", m.isr, m.elr)
	case next.LastKnownLeader != lastKnown:
		return fmt.Sprintf("the last known leader must be %d", lastKnown)
	}
	for _, node := range m.old.Replicas {
		if log := m.logs[node]; log != nil && source != noSource && next.LeaderEpoch <= min(log.LatestEpoch, leaderEpochMax) {
			return fmt.Sprintf("the log of node %d already has leader epoch %d", node, log.LatestEpoch)
		}
	}
	return ""
}

// checkNothingIsDue checks that no required partition change, such as a leader election, was left
// out. It applies when records unfence a node or change a setting that affects elections.
func (p *Plan) checkNothingIsDue(records []metadata.Record) error {
	unfenced, allChanged, changed := false, false, map[string]bool{}
	for _, record := range records {
		switch r := record.(type) {
		case *metadata.BrokerStateRecord:
			unfenced = unfenced || !r.Fenced && !r.ShuttingDown
		case *metadata.FeatureRecord:
			allChanged = allChanged || r.Name == metadata.EligibleLeaderReplicas
		case *metadata.ConfigRecord:
			if r.Key != "min.insync.replicas" && r.Key != "unclean.leader.election.enable" {
				continue
			}
			allChanged = allChanged || r.Resource == allBrokers
			if r.Resource.Type == metadata.ResourceTopic {
				changed[r.Resource.Name] = true
			}
		}
	}
	if !unfenced && !allChanged && len(changed) == 0 {
		return nil
	}
	for topic := range p.Image().AllTopics() {
		if reconfigured := allChanged || changed[topic.Name]; reconfigured || unfenced {
			if err := p.checkTopicIsSettled(topic, reconfigured); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkTopicIsSettled checks that the reference model requires no change to a topic's leaderless
// partitions. If the topic was reconfigured, it also checks the partitions that have an ELR or are
// being reassigned.
func (p *Plan) checkTopicIsSettled(topic *metadata.Topic, reconfigured bool) error {
	var settings *config.Topic
	for index, partition := range topic.Partitions {
		affected := partition.Leader == metadata.NoLeader || reconfigured && (len(partition.ELR) > 0 || partition.Reassigning())
		if !affected || partitionDefect(partition) != "" {
			continue
		}
		// Resolve the topic's configs again, because a bug may be in the plan's cache of them.
		if settings == nil {
			settings = new(p.layers().Topic(p.Image().TopicConfig(topic.Name)))
		}
		if defect := p.newModel(topic, int32(index), p.change(topic, partition), *settings).defect(partition); defect != "" {
			return invariant.Violated("controller/change-is-due", "%s-%d stays %+v, but %s", topic.Name, index, *partition, defect)
		}
	}
	return nil
}
