package traffic

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSASLAndTLSOfAnInstanceAreNamed(t *testing.T) {
	login := requestFrame(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}, 1)
	for _, c := range []struct {
		client string
		data   []byte
		want   string
	}{
		{"app-1", login, "app-1 tried to authenticate with SASL"},
		{"app-1", []byte{0x16, 3, 1, 2, 0}, "TLS, which a .wasm file cannot use"},
		{"producer-1", login, ""}, // the built-in clients log in if the plan requires it
	} {
		s := newScript(Config{})
		s.Started(1, "app", "app-1")
		s.Connect(c.client, "node-1").ClientSent(2, c.data)
		if got := strings.Join(s.Log().Incomplete, "; "); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got the reasons %q, want %q", c.client, got, c.want)
		}
	}
}
