//go:build wasip1

package guestenv

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
	"unsafe"
)

type network struct{}

// textAddr is an unresolved address, which is used in error messages.
type textAddr string

func (textAddr) Network() string  { return "tcp" }
func (a textAddr) String() string { return string(a) }

func failed(op, address string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: textAddr(address), Err: err}
}

// Listen implements env.Net.
func (network) Listen(address string) (net.Listener, error) {
	var fd int32
	if err := failure(hostListen(unsafe.StringData(address), uint32(len(address)), &fd)); err != nil {
		return nil, failed("listen", address, os.NewSyscallError("listen", err))
	}
	l, err := adopt(fd, address, net.FileListener)
	if err != nil {
		return nil, failed("listen", address, err)
	}
	return &listener{tcp: l.(*net.TCPListener), address: socketAddress(fd, false)}, nil
}

// Dial implements env.Net. The connect is still in progress when the host call returns. The socket
// becomes writable on completion, which the runtime's poller waits for.
func (network) Dial(ctx context.Context, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address)
	if err := cmp.Or(ctx.Err(), awaitNameServer(ctx, host)); err != nil {
		return nil, failed("dial", address, err)
	}
	var fd int32
	if err := failure(hostDial(unsafe.StringData(address), uint32(len(address)), &fd)); err != nil {
		return nil, failed("dial", address, os.NewSyscallError("connect", err))
	}
	c, err := adopt(fd, address, net.FileConn)
	if err != nil {
		return nil, failed("dial", address, err)
	}
	tcp := c.(*net.TCPConn)
	if err := awaitConnect(ctx, tcp); err != nil {
		tcp.Close()
		return nil, failed("dial", address, err)
	}
	return newConn(tcp)
}

// adopt converts a socket descriptor to a net.Conn or net.Listener. The conversion needs a
// temporary os.File. The descriptor is made blocking meanwhile, so that this file is not also
// registered with the runtime's poller.
//
// The wasip1 poller unregisters by descriptor number. With two entries for one number, it can
// remove the wrong one, and the stale entry then causes errors on every later descriptor with that
// number.
func adopt[T any](fd int32, address string, convert func(*os.File) (T, error)) (adopted T, err error) {
	if err := syscall.SetNonblock(int(fd), false); err != nil {
		return adopted, err
	}
	f := os.NewFile(uintptr(fd), address)
	defer f.Close() // the converted value holds its own reference to the descriptor
	if adopted, err = convert(f); err != nil {
		return adopted, err
	}
	return adopted, syscall.SetNonblock(int(fd), true)
}

// awaitConnect waits until the connect completes or ctx is done.
func awaitConnect(ctx context.Context, c *net.TCPConn) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { c.SetWriteDeadline(time.Unix(1, 0)) })
	status := syscall.EINPROGRESS
	err = raw.Write(func(fd uintptr) bool {
		status = hostDialStatus(int32(fd))
		return status != syscall.EINPROGRESS
	})
	if !stop() { // ctx is done, and its expired deadline cannot be cleared reliably
		return ctx.Err()
	}
	if err != nil {
		return err
	}
	return os.NewSyscallError("connect", failure(status))
}

// socketAddress asks the host for a socket's address.
func socketAddress(fd int32, remote bool) net.Addr {
	var which uint32
	if remote {
		which = 1
	}
	var buffer [64]byte // an IPv6 address with a zone and a port
	var length uint32
	if hostAddress(fd, which, &buffer[0], uint32(len(buffer)), &length) != 0 {
		return &net.TCPAddr{}
	}
	address, err := netip.ParseAddrPort(string(buffer[:length]))
	if err != nil {
		return &net.TCPAddr{}
	}
	return net.TCPAddrFromAddrPort(address)
}
