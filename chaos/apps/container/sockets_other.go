//go:build !linux

package container

import (
	"errors"
	"net"
	"os"
	"syscall"
)

// Hold fails, because users' programs run only on Linux.
func Hold() error { return errors.ErrUnsupported }

func ownSession() *syscall.SysProcAttr { return nil }

func requestSocket(*net.UnixConn, string) (*os.File, error) { return nil, errors.ErrUnsupported }
