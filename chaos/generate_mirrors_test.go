package chaos

import (
	"strconv"
	"testing"
)

func TestCopiersStayWithinTheRequestLimit(t *testing.T) {
	p := Plan{Cluster: Cluster{Config: map[string]string{requestMaxKey: strconv.Itoa(requestMemoryBytes)}}, Mirrors: []Mirror{{PartBytes: 4 * requestMemoryBytes}}}
	p.fitRecords()
	if got := p.Mirrors[0].PartBytes; got+requestOverhead > requestMemoryBytes {
		t.Errorf("a copier writes %d bytes at a time, but requests are limited to %d", got, requestMemoryBytes)
	}
}
