package replica

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/record"
)

// Clients give up after the errors for unsupported formats, although another replica may be intact.
func TestUnknownFormatInTheLogIsCorruption(t *testing.T) {
	for _, err := range []error{record.ErrUnsupportedMagic, record.ErrUnsupportedCodec} {
		if got := toReadError(fmt.Errorf("read: %w", err)); got != kerr.CorruptMessage {
			t.Errorf("%v: got %v, want %v", err, got, kerr.CorruptMessage)
		}
	}
}
