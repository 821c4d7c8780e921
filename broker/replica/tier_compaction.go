package replica

import "odradek/broker/commitlog"

// tierStable is the last stable offset that a restore of the partition would have if its tier ended
// at offset end.
type tierStable struct{ end, offset int64 }

// cleanableEnd returns the offset before which records may be compacted. In a tiered partition, a
// record must not replace an uploaded one unless it is uploaded too, together with its
// transaction's marker. A restore would otherwise have neither, and lose the key. tr.mu is held.
func (tr *tiering) cleanableEnd() int64 {
	if tr.compactsOnlyTiered() {
		return min(tr.lastStableOffset(), tr.tier.Next(), tr.stable.offset)
	}
	return tr.lastStableOffset()
}

func (tr *tiering) compactsOnlyTiered() bool {
	return tr.isTiered() && !tr.settings.Tiering.CopyDisabled
}

// updateStable derives tr.stable if the tier's end has moved. It may read the log, and is
// called without tr.mu. After an error it keeps the earlier offset, which is lower.
func (tr *tiering) updateStable() {
	tr.mu.Lock()
	log, end := tr.log, min(tr.tier.Next(), tr.highWatermark)
	outdated := tr.life.Online() && tr.compactsOnlyTiered() && end != tr.stable.end
	tr.mu.Unlock()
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
	tr.update(func() { tr.stable = stable })
}

// awaitsCompactedUpload reports whether local retention must wait until the tier reflects the log's
// compaction: see tier.Leader.CompactionUploaded. tr.mu is held and this node is the leader.
func (tr *tiering) awaitsCompactedUpload() bool {
	complete := tr.settings.Log.Compacted && tr.log.StartOffset() <= tr.tier.Start
	return complete && (tr.leader == nil || !tr.leader.CompactionUploaded())
}

// keepDeletesFrom returns the offset from which compaction of a tiered partition must keep
// tombstones and transaction markers. Otherwise a reader could get a value or a transaction's
// records from the tier, and then miss their end in the local log. tr.mu is held.
func (tr *tiering) keepDeletesFrom() int64 {
	if !tr.keepsWholeLog() || tr.log.StartOffset() > tr.logStart() {
		return 0 // the tier has, or will have, older records that this log can't compact
	}
	return tr.tier.End
}
