package group

import (
	"strings"
	"testing"
)

func TestSlowMatchingDoesNotHoldTheShard(t *testing.T) {
	w := newWorld()
	w.sendConsumerHeartbeat(caller{w, "m"}, Client{}, nil, w.consumerRequest(params{"id": "m", "topics": "a"}))
	scans := func() (n int) {
		req := w.consumerRequest(params{"id": "m", "regex": strings.Repeat(".*", 5000)})
		for scan := new(RegexScan); ; n++ {
			if w.perform(scan.Heartbeat(w.machine, caller{w, "m"}, Client{}, nil, req, w.now)); !scan.Pending() {
				return n
			}
			if err := scan.Run(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, step := range []struct {
		what, topic string
		scans       int
	}{{"a new expression", "a", 1}, {"a short name", "b", 0}, {"a long name", strings.Repeat("c", 249), 1}} {
		w.machine.TopicsUpdated([]string{step.topic})
		if got := scans(); got != step.scans {
			t.Errorf("%s: got %d scans, want %d", step.what, got, step.scans)
		}
	}
}
