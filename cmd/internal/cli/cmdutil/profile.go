package cmdutil

import (
	"errors"
	"os"
	"runtime/pprof"
)

// WithCPUProfile runs fn and, when a file is named, writes its CPU profile.
func WithCPUProfile(name string, fn func() error) error {
	if name == "" {
		return fn()
	}
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		return errors.Join(err, file.Close())
	}
	err = fn()
	pprof.StopCPUProfile()
	return errors.Join(err, file.Close())
}
