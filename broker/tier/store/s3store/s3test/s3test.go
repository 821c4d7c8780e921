// Package s3test provides an S3 service in memory, for tests. It does not verify signatures.
package s3test

import (
	"net/http"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"odradek/broker/base/testutil"
)

// Bucket is the name of the service's only bucket.
const Bucket = "bucket"

// Handler returns a service whose bucket is empty.
func Handler(t testing.TB) http.Handler {
	backend := s3mem.New()
	testutil.Must(t, backend.CreateBucket(Bucket))
	return gofakes3.New(backend).Server()
}
