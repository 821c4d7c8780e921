package chaos

import "slices"

// Ingredients lists the kinds of fault, operation and client that generated plans combine. A campaign
// reports those that none of its runs had.
func Ingredients() []string {
	// The simulator cannot delay requests, and only --old-guest gives it an older build.
	kinds := slices.DeleteFunc(Kinds(), func(k Kind) bool { return k == LateRequests || k == OldVersion })
	return ingredients(kinds, func(Action) bool { return true }, func(Part) bool { return true })
}

// Ingredients returns those of a run of the plan, in which the given faults occurred.
func (p *Plan) Ingredients(faults []Outcome) []string {
	kinds := slices.DeleteFunc(Kinds(), func(k Kind) bool {
		return !slices.ContainsFunc(faults, func(o Outcome) bool { return o.Fault.Kind == k && len(o.Nodes) > 0 })
	})
	return ingredients(kinds, p.Activity.Has, p.Has)
}

func ingredients(kinds []Kind, hasAction func(Action) bool, hasPart func(Part) bool) (names []string) {
	for _, kind := range kinds {
		names = append(names, "fault "+string(kind))
	}
	for _, row := range actionSpecs() {
		if hasAction(row.name) {
			names = append(names, "step "+string(row.name))
		}
	}
	return append(names, partNames(func(part Part) bool { return part.Needs&CanRunClients != 0 && hasPart(part) })...)
}
