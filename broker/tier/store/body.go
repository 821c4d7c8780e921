package store

import (
	"errors"
	"fmt"
	"io"
	"sync"
)

var errPutReturned = errors.New("the upload was abandoned")

// Body wraps the body of a Put for a store that reads it in another goroutine. It yields exactly
// the announced size or fails, and it leaves the caller's reader alone once Put has returned.
type Body struct {
	mu        sync.Mutex
	source    io.Reader // nil after Release
	remaining int64
	err       error
}

// NewBody returns a reader of the next size bytes of source.
func NewBody(source io.Reader, size int64) *Body { return &Body{source: source, remaining: size} }

// Read implements io.Reader.
func (b *Body) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.err != nil:
		return 0, b.err
	case b.remaining <= 0:
		return 0, io.EOF
	case b.source == nil:
		return 0, errPutReturned
	}
	n, err := b.source.Read(p[:min(int64(len(p)), b.remaining)])
	b.remaining -= int64(n)
	switch {
	case err == nil, err == io.EOF && b.remaining == 0:
		return n, nil
	case err == io.EOF:
		err = fmt.Errorf("the last %d bytes of the object are missing: %w", b.remaining, io.ErrUnexpectedEOF)
	}
	// The bytes that came with the error are withheld, because they might complete the object.
	b.err = err
	return 0, err
}

// Release waits for a read in progress, and makes later reads fail. It returns the source's error,
// if there was one.
func (b *Body) Release() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.source = nil
	return b.err
}
