//go:build !linux

package pagecache

import "errors"

// Evict fails, because only Linux can evict a single file.
func Evict(string) error { return errors.New("reading cold data (cold_backlog) requires Linux") }
