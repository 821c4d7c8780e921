package extreme

import (
	"bytes"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
)

// overlong is a request with a string above the protocol's limit, which kmsg does not encode. The
// field of the embedded request holds only the first wire.StringBytesMax bytes of value.
type overlong struct {
	kmsg.Request
	value string
}

// AppendTo encodes the request with the whole string. In versions that are not flexible, its length
// wraps around.
func (r overlong) AppendTo(dst []byte) []byte {
	encode := func(s string) []byte {
		if r.IsFlexible() {
			return append(binary.AppendUvarint(nil, uint64(len(s)+1)), s...)
		}
		return append(binary.BigEndian.AppendUint16(nil, uint16(len(s))), s...)
	}
	return append(dst, bytes.Replace(r.Request.AppendTo(nil), encode(r.value[:wire.StringBytesMax]), encode(r.value), 1)...)
}
