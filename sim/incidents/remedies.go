package incidents

import (
	"slices"

	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/supervision"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
)

// remedies holds what usually fixes each way of failing an incident. Where it has none, the finding's
// own advice stands alone.
type remedies struct{ loss, duplicate, stop string }

// forRun returns the remedy for the failure whose story a run tells, or "".
func (m remedies) forRun(r *result.Result) string {
	kinds := r.Kinds()
	if i := slices.IndexFunc(r.Findings, func(f traffic.Finding) bool { return !f.Warning }); i >= 0 {
		kinds = []string{r.Findings[i].Kind}
	}
	if len(kinds) == 0 {
		return ""
	}
	if r.Traffic != nil && slices.ContainsFunc(r.Traffic.Fetches, func(f traffic.Fetch) bool { return f.Share }) {
		m.loss, m.duplicate = "", "" // They are about offsets, which a share group does not commit.
	}
	switch kinds[0] {
	case findings.PipelineMissing, findings.AcknowledgedLost, findings.CommitSkipped:
		return m.loss
	case findings.PipelineDuplicate:
		return m.duplicate
	case findings.ConsumerStuck, findings.ConsumerDead, findings.InstanceDead, supervision.Died:
		return m.stop
	}
	return ""
}
