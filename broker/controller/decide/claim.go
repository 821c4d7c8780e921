package decide

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
)

// claimAppend lets one command at a time append a displaced topic. The command renews its claim before
// each write. A claim can't go back behind the recorded progress, which would repeat records.
func (p *Plan) claimAppend(t kept.Topic, claim changes.Claim, validateOnly bool) *failure {
	last, holder := cmp.Or(t.Claim(), new(changes.Claim)), p.Image().Topic(t.DisplacedFrom())
	expiry := time.UnixMilli(last.RenewedMs).Add(changes.ClaimDuration)
	foreign := last.Owner != claim.Owner
	behind := false
	for partition, offset := range last.Offsets {
		behind = behind || last.TargetID == claim.TargetID && claim.Offset(partition) < offset
	}
	switch {
	case t.DisplacedFrom() == "" || t.IsAppended():
		return failf(kerr.ProducerFenced, "Another command has appended or removed these records.")
	case claim.Released && foreign:
		return nil
	case claim.Released:
		claim = *last
		claim.Released = true
	case foreign && last.Owner != "" && !last.Released && p.settings.Now.Before(expiry):
		return failf(kerr.ProducerFenced, "Another command is appending these records. If it has been killed, repeat this one after %s.", expiry.UTC().Format(time.RFC3339))
	case behind:
		return failf(kerr.ProducerFenced, "Another command has appended some of these records meanwhile. Repeat this one to continue.")
	case holder == nil || metadata.FormatID(holder.ID) != claim.TargetID:
		return failf(kerr.ProducerFenced, "Topic %s has been deleted or replaced. Repeat this command to see how to continue.", t.DisplacedFrom())
	}
	if !validateOnly {
		claim.RenewedMs = p.settings.Now.UnixMilli()
		p.add(t.ClaimRecord(claim))
	}
	return nil
}
