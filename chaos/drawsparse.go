package chaos

import (
	"reflect"
	"slices"
	"time"
)

const (
	// sparseSeeds is the share of plans without a focus that have faults within one moment only.
	sparseSeeds = 0.2
	// moment is how long that is: faults that belong together stay so.
	moment = Duration(4 * time.Second)
	// sparseRate is the share of the records that are left: a cluster that is well does twice as much in the same time, and each run should cost the same.
	sparseRate = 0.6
)

// drawSparse leaves some seeds the faults of one moment. What these have broken, and what would never end, is hidden in other seeds by the next
// restart or election. So leaders aren't replaced at the end, either. How the cluster was founded stays as it is.
func drawSparse(p *Plan) {
	r := Stream(p.Seed, "sparse-faults")
	if r.Float64() >= sparseSeeds || len(p.Schedule) == 0 || p.Gentle() || len(p.Left()) > 0 {
		return
	}
	from := p.Schedule[r.IntN(len(p.Schedule))].At
	with := p.clone()
	with.Succession = false
	for i := range with.Producers {
		with.Producers[i].RecordsPerSecond *= sparseRate
	}
	with.Schedule = slices.DeleteFunc(with.Schedule, func(f Fault) bool { return f.At >= p.Phases.Calm && (f.At < from || f.At >= from+moment) })
	alone := with
	alone.Schedule = slices.DeleteFunc(slices.Clone(with.Schedule), func(f Fault) bool { return f.After.waits() })
	if !reflect.DeepEqual(with.Promises(), alone.Promises()) { // faults that follow a state cost no promise
		with = alone
	}
	p.adopt(with)
}
