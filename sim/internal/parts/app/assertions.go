package app

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"odradek/chaos/result"
	"odradek/sim/app"
	"odradek/sim/check"
	"odradek/sim/clock"
)

// assertions tracks the assertions that an app's instances report.
type assertions struct {
	report check.Reporter
	all    []result.Assertion // in the order in which they were first reported
	// pending holds the Eventually assertions that are not true yet, with the instance that waits.
	pending  []pending
	lastTrue clock.Time // when an Eventually assertion last became true; 0 if none has
}

type pending struct{ instance, name, detail string }

// record handles an instance's report of an assertion.
func (a *assertions) record(instance string, at clock.Time, line app.Line) {
	i := slices.IndexFunc(a.all, func(known result.Assertion) bool { return known.Kind == line.Kind && known.Name == line.Name })
	if i < 0 {
		i = len(a.all)
		a.all = append(a.all, result.Assertion{Kind: line.Kind, Name: line.Name})
	}
	if line.OK {
		a.all[i].True++
	} else {
		a.all[i].False++
	}
	switch {
	case line.Kind == app.Always && !line.OK && a.all[i].False == 1:
		a.report.Violate(result.Violation{Kind: app.Always, At: at.Sub(0), Words: fmt.Sprintf("%q is false at %s: %s", line.Name, instance, line.Detail)})
	case line.Kind == app.Eventually:
		a.pending = slices.DeleteFunc(a.pending, func(p pending) bool { return p.instance == instance && p.name == line.Name })
		if line.OK {
			a.lastTrue = at
		} else {
			a.pending = append(a.pending, pending{instance, line.Name, line.Detail})
		}
	}
}

// nextAssertionTime is how long an app may take between one Eventually assertion and the next.
const nextAssertionTime = 5 * time.Second

// settled reports whether the app has Eventually assertions, and all of them have become true.
func (a *assertions) settled(now clock.Time) bool {
	return a.lastTrue > 0 && len(a.pending) == 0 && now.Sub(a.lastTrue) >= nextAssertionTime
}

// checkPending reports the Eventually assertions that never became true.
func (a *assertions) checkPending() {
	slices.SortStableFunc(a.pending, func(a, b pending) int { return cmp.Compare(a.name, b.name) })
	for _, p := range a.pending {
		a.report.Violate(result.Violation{Kind: app.Eventually, Words: fmt.Sprintf("%q never came true at %s: %s", p.name, p.instance, p.detail)})
	}
}
