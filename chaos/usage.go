package chaos

import "cmp"

// A Usage describes how to write a fault of one kind, for the manual.
type Usage struct {
	Subject  string // what the kind acts on, such as "Network"
	Instant  bool   // it has no duration
	MayStay  bool   // it may last until the end of the run
	MinNodes int
	Targets  string // describes the valid targets; empty if all are valid
	Params   []ParamUsage
}

// A ParamUsage describes a parameter of a kind.
type ParamUsage struct {
	Name, Values string
	// Required is set if the fault needs this parameter, and Alternative if it needs this or another
	// one that is marked so.
	Required, Alternative bool
}

// Usage describes k, which must be one of [Kinds].
func (k Kind) Usage() Usage {
	subjects := [...]string{
		onLinks: "Network", onProcess: "Processes", onDisk: "Disks", onMedium: "Disks", onMemory: "Memory and clocks", onClock: "Memory and clocks",
		onLeaders: "Leaders", onBackup: "Copies of nodes", onStore: "Object store",
	}
	r := k.spec()
	usage := Usage{Subject: subjects[r.on], Instant: k.has(instant), MayStay: k.has(mayStay), MinNodes: r.minNodes}
	if r.targets != nil {
		usage.Targets = r.targets.description
	}
	for _, p := range r.params {
		usage.Params = append(usage.Params, ParamUsage{p.name, cmp.Or(p.validate.values, "true or false"), p.need == required, p.need == alternative})
	}
	return usage
}
