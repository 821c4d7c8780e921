package simulator

import (
	"runtime"
	"testing"

	"odradek/chaos/scenarios"
)

func TestScenariosOnProcesses(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("what real processes can suffer depends on the system")
	}
	for _, s := range scenarios.All {
		if err := checkPlayable(s.Plan(1), false); (err == nil) != s.Processes {
			t.Errorf("%s: Processes is %v, but checkPlayable returned %v", s.Name, s.Processes, err)
		}
	}
}
