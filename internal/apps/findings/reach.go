package findings

import (
	"net/http"
	"slices"

	"odradek/internal/apps/traffic"
)

// FaultReached reports whether any fault has hit a running instance, or a broker with which a running
// instance exchanges records, or a call to an endpoint.
func FaultReached(log *traffic.Log) bool {
	for _, sink := range log.Sinks {
		if sink.Lookups[0]+sink.Lookups[http.StatusServiceUnavailable] > 0 ||
			slices.ContainsFunc(sink.Calls, func(c traffic.Call) bool { return c.Status != http.StatusOK }) {
			return true
		}
	}
	links := map[[2]string]bool{} // by client and broker
	for _, p := range log.Produces {
		links[[2]string{p.Client, p.Broker}] = true
	}
	for _, f := range log.Fetches {
		links[[2]string{f.Client, f.Broker}] = true
	}
	return slices.ContainsFunc(log.Faults, func(f traffic.Fault) bool {
		return slices.ContainsFunc(log.Processes, func(p traffic.Process) bool {
			running := p.From <= max(f.From, f.To) && (p.To == 0 || p.To >= f.From)
			return running && slices.ContainsFunc(f.Machines, func(machine string) bool {
				return machine == p.Instance || links[[2]string{p.Instance, machine}]
			})
		})
	})
}
