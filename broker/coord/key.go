package coord

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"
)

// CheckKey returns an error unless r has read exactly one record key. Release 0.3.0 and earlier
// ones stored names whose length does not fit in 16 bits. Such a key would be read as a prefix of
// the name, which may belong to another user, so its record must be skipped.
func CheckKey(r *kbin.Reader) error {
	if r.Ok() && len(r.Src) > 0 {
		return errors.New("trailing bytes after the last field")
	}
	return r.Complete()
}
