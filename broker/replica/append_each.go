package replica

import "odradek/broker/commitlog"

// Produced is the part of a produce request for one partition.
type Produced struct {
	Batches []byte
	// Done is called with the result, as in Partition.Append.
	Done func(AppendResult)
	// Pending is set by AppendEach, so that the caller can expire the append.
	Pending *PendingAppend
}

// AppendEach is like Append for several requests, in order. They share one disk write unless one of
// them is rejected. Regardless of acks, results may be delivered after AppendEach has returned.
func (p *Partition) AppendEach(requests []Produced, acks int16) {
	if p.appendTogether(requests, acks) {
		return
	}
	for i := range requests {
		r := &requests[i]
		r.Pending = p.Append(r.Batches, acks, r.Done)
	}
}

// appendTogether appends all requests with one write. It returns false if it appended nothing.
func (p *Partition) appendTogether(requests []Produced, acks int16) (appended bool) {
	var few [8]commitlog.Admitted
	all := few[:0]
	for _, r := range requests {
		admitted, ok := p.validate(r.Batches)
		if !ok {
			return false
		}
		all = append(all, admitted)
	}
	p.update(func() {
		if p.checkAppend(acks) != nil || p.settings.Mirror || p.dataDir.checkSpace() != nil || !p.log.AppendTogether(all, p.lead.epoch) {
			return
		}
		appends := make([]PendingAppend, len(requests))
		for i := range requests {
			a := &appends[i]
			a.partition, a.done = p, requests[i].Done
			requests[i].Pending = a
			info := all[i].Info()
			p.countReceived(requests[i].Batches, info)
			if !p.afterAppend(a, acks, info) {
				p.succeed(a)
			}
		}
		appended = true
	})
	return appended
}
