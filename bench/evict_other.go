//go:build !linux

package bench

import "errors"

func evictFile(string) error { return errors.New("cold_backlog requires Linux") }
