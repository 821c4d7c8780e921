package replica

import (
	"odradek/broker/commitlog"
	"odradek/broker/env/sometimes"
)

// appendTogether appends the requests with one write, if they are all from producers outside
// transactions and have the same acks. It returns false if it appended nothing.
func (p *Partition) appendTogether(requests []AppendRequest) (appended bool) {
	acks := requests[0].Acks
	var few [8]commitlog.Admitted
	each := few[:0]
	for i := range requests {
		r := &requests[i]
		if r.Origin != commitlog.OriginClient || r.Acks != acks || r.Guard != 0 || r.LeaderEpoch != nil {
			return false
		}
		admitted, ok := p.admit(r)
		if !ok {
			return false
		}
		each = append(each, admitted)
	}
	p.update(func() {
		if p.checkAppend(acks) != nil || p.settings.Mirror || p.dataDir.checkSpace() != nil {
			return
		}
		all, ok := p.log.Combine(each)
		if !ok {
			return
		}
		rest, err := p.log.Append(all, p.lead.epoch, 0)
		if err != nil || rest.Duplicate {
			return
		}
		sometimes.Reached(sometimes.AppendedTogether)
		appends := make([]PendingAppend, len(requests))
		for i := range requests {
			a := &appends[i]
			a.partition, a.done = p, requests[i].Done
			requests[i].Pending = a
			var info commitlog.AppendInfo
			info, rest = each[i].Cut(rest)
			p.countReceived(requests[i].Batches, info)
			if !p.afterAppend(a, acks, info) {
				p.succeed(a)
			}
		}
		appended = true
	})
	return appended
}
