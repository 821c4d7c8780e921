package check

import (
	"slices"
	"testing"

	"odradek/sim/guest"
	"odradek/sim/host"
)

func (r reported) kinds() (kinds []string) {
	for _, v := range r {
		kinds = append(kinds, v.Kind)
	}
	return kinds
}

func TestDuplicateMustStopWithoutRegistering(t *testing.T) {
	machine := nodesWith(t, nil)[0] // at 10.0.0.1
	registers := func(address string, epoch uint64) func(*Duplicates) {
		return func(d *Duplicates) {
			d.Take(0, guest.Line{Event: guest.EventRegistration, Leader: 2, Point: address, Entry: epoch})
		}
	}
	exits := func(code uint32) func(*Duplicates) {
		return func(d *Duplicates) { d.Ended(machine, 0, host.Exit{Reason: host.Exited, Code: code}) }
	}
	serves, stops := func(d *Duplicates) { d.Served(machine, 0) }, exits(guest.ExitReplaced)
	cannotListen := func(d *Duplicates) {
		d.Ended(machine, 0, host.Exit{Reason: host.Exited, Code: 1, Stderr: []string{"listener PLAINTEXT: listen tcp node-2:9092"}})
	}
	type steps []func(*Duplicates)
	for name, c := range map[string]struct {
		steps steps
		want  []string
	}{
		"stops and refuses to start":            {steps{serves, registers("10.0.0.9", 8), stops, stops}, nil},
		"its earlier registration is replayed":  {steps{registers("10.0.0.1", 7), stops}, nil},
		"registers":                             {steps{registers("10.0.0.1", 8), stops}, []string{"duplicate-registered"}},
		"keeps running":                         {steps{serves}, []string{"duplicate-runs"}},
		"starts again":                          {steps{stops, serves}, []string{"duplicate-runs"}},
		"its name has moved to the replacement": {steps{stops, cannotListen}, nil},
		"a clone has the original's name":       {steps{cannotListen}, nil},
		"panics":                                {steps{exits(2)}, []string{"broker-died"}},
	} {
		var found reported
		d := NewDuplicates(&found)
		registers("10.0.0.1", 7)(d)
		d.Add(machine, 2)
		for _, step := range c.steps {
			step(d)
		}
		if d.Judge(0); !slices.Equal(found.kinds(), c.want) {
			t.Errorf("%s: got the violations %v, want %v", name, found, c.want)
		}
	}
}
