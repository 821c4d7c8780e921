package format

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	"odradek/broker/tier/store"
)

// ErrCorrupt means that an object, or the copy of it that was received, is not what was written.
var ErrCorrupt = store.ErrCorrupt

// IsDamage reports whether an error means that an object is missing or corrupt, as opposed to a
// failure of the store.
func IsDamage(err error) bool {
	return errors.Is(err, store.ErrNotFound) || errors.Is(err, ErrCorrupt)
}

// UnlessDamaged returns the result of a download, or the zero value if two downloads in a row find the
// object missing or corrupt. The first may have been corrupted in transit.
func UnlessDamaged[T any](download func() (T, error)) (none T, _ error) {
	for range 2 {
		if result, err := download(); !IsDamage(err) {
			return result, err
		}
	}
	return none, nil
}

// DocumentBytesMax limits the size of a document that is read.
const DocumentBytesMax = 512 << 20

const documentVersion = 1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// EncodeDocument returns value as a document of the given kind.
func EncodeDocument(kind string, value any) ([]byte, error) {
	body, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return append([]byte(documentHeader(kind, body)+"\n"), body...), nil
}

func documentHeader(kind string, body []byte) string {
	return fmt.Sprintf("odradek %s %d %08x", kind, documentVersion, crc32.Checksum(body, castagnoli))
}

// DecodeDocument verifies a document of the given kind, and stores its content in value.
func DecodeDocument(kind string, content []byte, value any) error {
	header, body, _ := bytes.Cut(content, []byte("\n"))
	var version int
	var checksum uint32
	if _, err := fmt.Sscanf(string(header[:min(len(header), 64)]), "odradek "+kind+" %d %x", &version, &checksum); err != nil {
		return fmt.Errorf("%w: it does not start with the header of a %s", ErrCorrupt, kind)
	}
	if version != documentVersion && checksum != crc32.Checksum(body, castagnoli) { // otherwise the version is damaged
		return fmt.Errorf("the %s has format version %d, but this release reads only version %d", kind, version, documentVersion)
	}
	if string(header) != documentHeader(kind, body) {
		return fmt.Errorf("%w: checksum mismatch in the %s", ErrCorrupt, kind)
	}
	if err := json.Unmarshal(body, value); err != nil {
		return fmt.Errorf("%w: %s: %v", ErrCorrupt, kind, err)
	}
	return nil
}
