package decide

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
)

// changeHold starts, renews or ends the hold on a name's producers. A delayed request can't hold them
// again once the undo is complete.
func (p *Plan) changeHold(name string, change changes.Hold, validateOnly bool) *failure {
	hold, held := kept.FindHold(p.Image(), name)
	switch {
	case change == changes.HoldStart && !kept.AwaitingUndo(p.Image())[name]:
		return failf(kerr.ProducerFenced, "Another command has completed the undo of %s.", name)
	case change == changes.HoldRenew && !held:
		return failf(kerr.ProducerFenced, "The producers of %s are no longer held. Repeat this command, which checks what they have written.", name)
	case validateOnly:
	case change != changes.HoldRelease:
		if change == changes.HoldStart {
			hold.SinceMs = p.settings.Now.UnixMilli()
		}
		hold.UntilMs = p.settings.Now.Add(changes.HoldDuration).UnixMilli()
		p.add(kept.HoldRecord(name, hold))
	case held:
		p.add(kept.ReleaseRecord(name))
	}
	return nil
}
