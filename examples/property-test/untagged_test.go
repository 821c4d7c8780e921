//go:build !synctests

package billing

import (
	"log"
	"testing"
)

// Without the tag, franz-go waits for a sync.Mutex during a request. That stops the fake clock, so
// the test would hang.
func TestMain(*testing.M) { log.Fatal("run this test with go test -tags synctests") }
