package findings

import (
	"fmt"
	"slices"
	"time"

	"odradek/internal/harness/apps/traffic"
)

// addExits names an instance that has given up in each finding about work that was not done. The
// traffic alone would blame the instance that last handled the record, such as the writer of an outbox.
func (x *index) addExits(found []traffic.Finding) {
	i := slices.IndexFunc(x.log.Processes, x.gaveUp)
	if i < 0 {
		return
	}
	p := x.log.Processes[i]
	text := fmt.Sprintf("; %s %s at %v, and was not restarted", p.Instance, p.End, p.To.Round(time.Millisecond))
	if p.LastError != "" {
		text += fmt.Sprintf(" (its last error: %q)", printable(p.LastError))
	}
	for i := range found {
		if f := &found[i]; slices.Contains([]string{PipelineMissing, ConsumerStuck, ConsumerDead, InstanceDead}, f.Kind) {
			f.Text += text
			f.Advice = fmt.Sprintf("First check whether the work was left to %s. Exit with another code than 0 after an error, or declare `restart: always` "+
				"for the service %s if its supervisor restarts it anyway. If that is not the cause: %s", p.Instance, p.Service, f.Advice)
		}
	}
}

// gaveUp reports whether a process has finished after an error or a fault. Others, such as one that
// only prepares data, have probably completed their work.
func (x *index) gaveUp(p traffic.Process) bool {
	return p.Finished && (p.LastError != "" || slices.ContainsFunc(x.log.Faults, func(f traffic.Fault) bool {
		return f.From <= p.To && f.To >= p.From && slices.Contains(f.Machines, p.Instance)
	}))
}
