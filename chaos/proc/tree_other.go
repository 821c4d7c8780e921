//go:build !linux

package proc

import (
	"errors"
	"syscall"
)

// Users' programs run only on Linux (see canIdentifyOwners), so nothing calls these functions.

func ownGroup() *syscall.SysProcAttr { return nil }

func signalGroup(int, syscall.Signal) {}

func processTable() ([]processEntry, error) { return nil, errors.ErrUnsupported }
