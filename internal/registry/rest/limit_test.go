package rest

import (
	"testing"

	"odradek/broker/base/fair"
)

func TestCheapReadsContinueWhileWorkersAreBusy(t *testing.T) {
	t.Parallel()
	f := start(t, tenants)
	f.run(step{"POST root /subjects/a/versions", body(`"int"`), 200, ""})
	for range workersMax {
		f.api.limits.workers.TryAcquire(fair.Everyone, 1)
	}
	f.api.limits.bodies.TryAcquire(fair.Everyone, bodiesBytesMax)
	f.run(step{"GET root /schemas/ids/1", "", 200, "int"}, step{"DELETE root /subjects/a", "", 200, "[1]"})
}
