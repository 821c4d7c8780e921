package extreme

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
)

func TestStringAboveTheLimitIsEncoded(t *testing.T) {
	for _, version := range []int16{0, 4} { // only the second is flexible
		checked := 0
		for _, e := range editsIn(kmsg.Heartbeat, version) {
			if !strings.HasPrefix(e.description, "32768 bytes") {
				continue
			}
			c := Case{key: kmsg.Heartbeat, version: version, edits: []edit{e}}
			req, err := c.Prepare(&Tenant{}, func(req kmsg.Request) (kmsg.Response, error) { return req.ResponseKind(), nil })
			testutil.Must(t, err)
			if long, ok := req.(overlong); !ok || len(long.AppendTo(nil)) != len(long.Request.AppendTo(nil))+1 {
				t.Errorf("%s: the request is not one byte longer than at the limit", c)
			}
			checked++
		}
		if checked == 0 {
			t.Errorf("version %d: no edit exceeds the limit", version)
		}
	}
}
