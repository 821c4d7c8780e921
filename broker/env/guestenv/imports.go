//go:build wasip1

package guestenv

import "syscall"

// These functions are provided by the simulator, whose package host documents them. All return WASI
// error numbers, as in package syscall.

//go:wasmimport odradek dial
//go:noescape
func hostDial(address *byte, length uint32, fd *int32) syscall.Errno

//go:wasmimport odradek dial_status
func hostDialStatus(fd int32) syscall.Errno

//go:wasmimport odradek name_server
//go:noescape
func hostNameServer(delayMs *uint32) syscall.Errno

//go:wasmimport odradek resolve
//go:noescape
func hostResolve(name *byte, nameLength uint32, buffer *byte, size uint32, length *uint32) syscall.Errno

//go:wasmimport odradek listen
//go:noescape
func hostListen(address *byte, length uint32, fd *int32) syscall.Errno

//go:wasmimport odradek address
//go:noescape
func hostAddress(fd int32, remote uint32, buffer *byte, size uint32, length *uint32) syscall.Errno

//go:wasmimport odradek boot_id
//go:noescape
func hostBootID(buffer *byte, size uint32, length *uint32) syscall.Errno

//go:wasmimport odradek mount_id
//go:noescape
func hostMountID(buffer *byte, size uint32, length *uint32) syscall.Errno

//go:wasmimport odradek lock
func hostLock(fd int32) syscall.Errno

//go:wasmimport odradek read_at
//go:noescape
func hostReadAt(fd int32, buffer *byte, size uint32, offset int64, length *uint32, waitNs *int64) syscall.Errno

//go:wasmimport odradek sync_start
//go:noescape
func hostSyncStart(fd int32, op *int32) syscall.Errno

//go:wasmimport odradek sync_finish
func hostSyncFinish(op int32) syscall.Errno

//go:wasmimport odradek start_writeback
func hostStartWriteback(fd int32, offset, length int64) syscall.Errno

// failure converts an error number to an error, or to nil for success.
func failure(number syscall.Errno) error {
	if number == 0 {
		return nil
	}
	return number
}
