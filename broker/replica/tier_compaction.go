package replica

import "odradek/broker/commitlog"

// tierStable is the last stable offset that a restore of the partition would have if its tier ended
// at offset end.
type tierStable struct{ end, offset int64 }

// cleanableEnd returns the offset before which records may be compacted. In a tiered partition, a
// record must not replace an uploaded one unless it is uploaded too, together with its
// transaction's marker. A restore would otherwise have neither, and lose the key. p.mu is held.
func (p *Partition) cleanableEnd() int64 {
	if p.compactsOnlyTiered() {
		return min(p.lastStableOffset(), p.tier.Next(), p.tiering.stable.offset)
	}
	return p.lastStableOffset()
}

func (p *Partition) compactsOnlyTiered() bool {
	return p.isTiered() && !p.settings.Tiering.CopyDisabled
}

// updateTierStable derives p.tiering.stable if the tier's end has moved. It may read the log, and is
// called without p.mu. After an error it keeps the earlier offset, which is lower.
func (p *Partition) updateTierStable() {
	p.mu.Lock()
	log, end := p.log, min(p.tier.Next(), p.highWatermark)
	outdated := p.state == online && p.compactsOnlyTiered() && end != p.tiering.stable.end
	p.mu.Unlock()
	if !outdated {
		return
	}
	snapshot, err := log.ProducerSnapshot(end)
	if err != nil {
		return
	}
	_, producers, err := commitlog.DecodeSnapshot(snapshot)
	if err != nil {
		return
	}
	stable := tierStable{end, end}
	for _, producer := range producers {
		if producer.TxnFirstOffset >= 0 {
			stable.offset = min(stable.offset, producer.TxnFirstOffset)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tiering.stable = stable
}

// awaitsCompactedUpload reports whether local retention must wait until the tier reflects the log's
// compaction: see tier.Leader.CompactionUploaded. p.mu is held and this node is the leader.
func (p *Partition) awaitsCompactedUpload() bool {
	complete := p.settings.Log.Compacted && p.log.StartOffset() <= p.tier.Start
	return complete && (p.tiering.leader == nil || !p.tiering.leader.CompactionUploaded())
}

// keepDeletesFrom returns the offset from which compaction of a tiered partition must keep
// tombstones and transaction markers. Otherwise a reader could get a value or a transaction's
// records from the tier, and then miss their end in the local log. p.mu is held.
func (p *Partition) keepDeletesFrom() int64 {
	if !p.keepsWholeLog() || p.log.StartOffset() > p.logStart() {
		return 0 // the tier has, or will have, older records that this log can't compact
	}
	return p.tier.End
}
