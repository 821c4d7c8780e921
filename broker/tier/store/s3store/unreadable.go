package s3store

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/minio/minio-go/v7"

	"odradek/broker/tier/store"
)

// A server that verifies its own disks, such as MinIO, keeps listing an object that has rotted there,
// but fails every read of it in a way that looks temporary. That must count as corruption, or the object
// would never be replaced, and a restore would never get past it. An outage must not count, so the server
// has to respond to another request for the same object.

// unreadable returns the error for an object that the server has but can't read.
func unreadable(cause error) error {
	return fmt.Errorf("%w: the object store has it, but can't read it: %v", store.ErrCorrupt, cause)
}

// isUnreadable reports whether err, from a request for an object, shows that it has rotted.
func (s *Store) isUnreadable(ctx context.Context, key string, err error) bool {
	if response, ok := serviceError(err); !ok || response.Code != "SlowDownRead" {
		return false
	}
	_, err = s.client.StatObject(ctx, s.bucket, s.prefix+key, minio.StatObjectOptions{})
	return err == nil
}

// download is the body of a response with an object's content.
type download struct {
	io.ReadCloser
	ctx      context.Context
	store    *Store
	key      string
	position int64
}

func (d *download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	// Two probes rule out a connection that was dropped by chance.
	if d.position += int64(n); errors.Is(err, io.ErrUnexpectedEOF) && d.endsEarlyAgain() && d.endsEarlyAgain() {
		err = unreadable(fmt.Errorf("every download ends at byte %d", d.position))
	}
	return n, err
}

// endsEarlyAgain reports whether the server accepts a request for the next byte, but does not send it.
func (d *download) endsEarlyAgain() bool {
	body, err := d.store.get(d.ctx, d.key, d.position, 1)
	if err != nil {
		return errors.Is(err, store.ErrCorrupt)
	}
	defer body.Close()
	n, err := io.Copy(io.Discard, body)
	return n == 0 && errors.Is(err, io.ErrUnexpectedEOF)
}
