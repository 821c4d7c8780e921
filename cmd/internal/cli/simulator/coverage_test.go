package simulator

import (
	"testing"
	"time"

	"odradek/chaos"
)

func TestCoverageCommand(t *testing.T) {
	for want, o := range map[string]simOptions{
		"bin/odradek sim --seeds 1..9 --coverage c":           {seeds: "1..9", length: chaos.RunDefault},
		"bin/odradek sim --seeds 1..9 --for 45s --coverage c": {seeds: "1..9", length: 45 * time.Second},
		"bin/odradek sim --seed 7 --coverage c":               {seed: 7, length: chaos.RunDefault},
		"bin/odradek sim --plan p.json --shrink --coverage c": {planFile: "p.json", length: chaos.RunDefault, shrink: true},
	} {
		if o.coverageDir = "c"; o.coverageCommand() != want {
			t.Errorf("%q, expected %q", o.coverageCommand(), want)
		}
	}
}
