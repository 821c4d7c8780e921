// Package store defines the object store that holds tiered segments and backups.
//
// An implementation only translates calls to its service. Deadlines are added by [WithTimeout], and
// retries and caching by package tier, so that simulations run the same code as production.
package store

import (
	"context"
	"errors"
	"io"
	"iter"
)

// ErrNotFound means that the store has definitely reported that an object does not exist. No other
// failure, such as a missing bucket or a denied request, may be mapped to it.
var ErrNotFound = errors.New("object not found")

// ErrCorrupt means that an object is not what was written. A store returns it if it has an object, but
// has repeatedly failed to read it while it was otherwise working.
var ErrCorrupt = errors.New("corrupt object")

// Store is an object store. Its methods are safe for concurrent use, and return when their context
// is done.
//
// Keys are paths with "/" as the separator, relative to the store's URL. Callers write a key
// again only with the same content, to replace a lost or corrupt object, so a store needs no
// conditional writes. A call that has failed may still take effect, even after it has returned.
type Store interface {
	// Put durably stores the next size bytes of body. The object appears completely or not at all.
	// If body fails or ends early, there is no object.
	Put(ctx context.Context, key string, body io.Reader, size int64) error
	// Get returns up to length bytes from position offset, or the rest of the object if length is
	// negative. It sees every Put that has succeeded. The caller closes the result, and verifies
	// its length and content.
	Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error)
	// Copy creates the object to with the content of from, without downloading it.
	Copy(ctx context.Context, from, to string) error
	// Delete removes an object. It succeeds if the object does not exist.
	Delete(ctx context.Context, key string) error
	// List yields the objects whose keys start with prefix, in no particular order, and stops after
	// an error. prefix is empty or ends with "/". The result may be stale.
	List(ctx context.Context, prefix string) iter.Seq2[Object, error]
	// Prefixes returns the distinct next path elements of the keys below prefix that have further
	// elements, sorted and without "/". prefix is empty or ends with "/". It may also return
	// elements whose objects have been deleted.
	Prefixes(ctx context.Context, prefix string) ([]string, error)
}

// Bucket is implemented by the stores that can be configured to keep deleted objects.
type Bucket interface {
	// Versioned reports whether deleted objects may remain as noncurrent versions.
	Versioned(ctx context.Context) (bool, error)
}

// Object describes a stored object.
type Object struct {
	Key  string
	Size int64
}
