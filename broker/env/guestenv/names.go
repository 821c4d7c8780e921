//go:build wasip1

package guestenv

import (
	"context"
	"net"
	"net/netip"
	"syscall"
	"time"
	"unsafe"
)

// LookupHost implements env.Resolver.
func (network) LookupHost(ctx context.Context, host string) ([]string, error) {
	if err := awaitNameServer(ctx, host); err != nil {
		return nil, err
	}
	address := hostString(func(buffer *byte, size uint32, length *uint32) syscall.Errno {
		return hostResolve(unsafe.StringData(host), uint32(len(host)), buffer, size, length)
	})
	if address == "" {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return []string{address}, nil
}

// awaitNameServer waits for as long as the lookup of a host takes, and fails if the name server does.
func awaitNameServer(ctx context.Context, host string) error {
	if _, err := netip.ParseAddr(host); err == nil {
		return nil
	}
	var delayMs uint32
	result := hostNameServer(&delayMs)
	if delayMs > 0 {
		select {
		case <-time.After(time.Duration(delayMs) * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if result != 0 {
		return &net.DNSError{Err: "server misbehaving", Name: host, IsTemporary: true}
	}
	return nil
}
