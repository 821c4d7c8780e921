package services_test

import (
	"testing"

	"odradek/sim/simtest"
)

func TestCorrectedServicesPass(t *testing.T) {
	for _, service := range []string{"billing", "shipping", "checkout"} {
		t.Run(service, func(t *testing.T) {
			simtest.Run(t, "--services", service+"/services.yaml", "--app-env", "FIXED=1", "--seeds", "1..4")
		})
	}
}
