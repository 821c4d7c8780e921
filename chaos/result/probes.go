package result

import (
	"slices"

	"odradek/broker/base/aging"
	"odradek/chaos"
)

// RequiredSeeds is the smallest campaign that fails if it didn't reach a required probe.
const RequiredSeeds = 200

// Probes lists the broker's probes, in the order in which the broker defines them.
var Probes = chaos.Probes

// ReachedOf lists the probes that were reached, in the order of Probes, and then those of an aged
// cluster. times holds the count for each probe name.
func ReachedOf(times map[string]int) []string {
	var reached []string
	for _, p := range Probes {
		if times[p.Name] > 0 {
			reached = append(reached, p.Name)
		}
	}
	return append(reached, slices.DeleteFunc(aging.Names(), func(name string) bool { return times[name] == 0 })...)
}
