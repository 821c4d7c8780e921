package sim

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
)

func TestServiceResumesWhileAFaultLasts(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a dozen simulations")
	}
	const dir = "../chaos/scenarios/lasting"
	files, err := os.ReadDir(dir)
	testutil.Must(t, err)
	for _, file := range files {
		t.Run(file.Name(), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(filepath.Join(dir, file.Name()))
			testutil.Must(t, err)
			plan, err := chaos.ReadPlan(bytes.NewReader(text))
			testutil.Must(t, err)
			observe(t, plan).pass()
		})
	}
}
