package s3store

import (
	"fmt"
	"net/http"

	"github.com/minio/minio-go/v7"

	"odradek/broker/tier/store"
)

// markThrottled adds store.ErrThrottled to err if response asks the client to slow down. Amazon
// S3 and MinIO use the status 503, and Google and Cloudflare 429. A copy can also fail with an error
// document after the status 200.
func markThrottled(response minio.ErrorResponse, err error) error {
	if response.StatusCode == http.StatusServiceUnavailable || response.StatusCode == http.StatusTooManyRequests || response.Code == "SlowDown" {
		return fmt.Errorf("%w: %w", store.ErrThrottled, err)
	}
	return err
}
