package wire

import (
	"encoding/binary"

	"odradek/broker/protocol/private"
)

// IsPlainProduce reports whether a frame's first bytes are those of a non-transactional produce
// request, which a leader can append without querying another node. It returns false for malformed
// input.
func IsPlainProduce(frame []byte) bool {
	const flexibleSince = 9
	if len(frame) < 10 || binary.BigEndian.Uint16(frame) != keyProduce {
		return false
	}
	version := binary.BigEndian.Uint16(frame[2:])
	rest := frame[10:]
	if n := int(int16(binary.BigEndian.Uint16(frame[8:]))); n > len(rest) {
		return false
	} else if n > 0 { // skip the client ID
		rest = rest[n:]
	}
	switch {
	case version < 3: // predates transactions
		return true
	case version < flexibleSince:
		return len(rest) >= 2 && rest[0] == 0xFF && rest[1] == 0xFF
	default: // the header has no tags, the transactional id is null
		return len(rest) >= 2 && rest[0] == 0 && rest[1] == 0
	}
}

// IsFromNode reports whether a frame's client ID is that of another node. Any client can use such
// an ID.
func IsFromNode(frame []byte) bool { return private.IsNode(ClientIDOf(frame)) }

// ClientIDOf returns the part of a frame that holds its client ID, or nil if it has none.
func ClientIDOf(frame []byte) []byte {
	if len(frame) < 10 {
		return nil
	}
	n := int(int16(binary.BigEndian.Uint16(frame[8:])))
	if n <= 0 || n > len(frame)-10 {
		return nil
	}
	return frame[10 : 10+n]
}
