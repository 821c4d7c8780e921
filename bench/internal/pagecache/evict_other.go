//go:build !linux

package pagecache

import "errors"

func Evict(string) error { return errors.New("cold_backlog requires Linux") }
