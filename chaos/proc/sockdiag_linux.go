package proc

import (
	"encoding/binary"
	"net"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"
)

// hasSockDiag reports whether the kernel supports queryInode. It has to be tried on a known socket,
// because a kernel without the module also responds that there is no such socket.
var hasSockDiag = sync.OnceValue(func() bool {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return false
	}
	defer listener.Close()
	return queryInode(listener.Addr().(*net.TCPAddr).Port, 0) != ""
})

// The parts of a request and a response of sock_diag(7), after the netlink header.
type (
	diagSocketID struct {
		LocalPort, RemotePort [2]byte // in network byte order
		Local, Remote         [16]byte
		Interface             uint32
		Cookie                uint64
	}
	diagRequest struct {
		Family, Protocol uint8
		_                [2]byte
		States           uint32
		ID               diagSocketID
	}
	diagResponse struct {
		_     [4]byte // family, state, timer, retransmits
		ID    diagSocketID
		_     [4]uint32 // expiry, queues, user
		Inode uint32
	}
)

// queryInode asks the kernel for the inode of the loopback socket with the given ports. It returns ""
// if there is none, or if its process has closed it. IPv6 sockets with IPv4 addresses are found too.
func queryInode(local, remote int) string {
	loopback := [16]byte{127, 0, 0, 1}
	request := diagRequest{Family: unix.AF_INET, Protocol: unix.IPPROTO_TCP, States: ^uint32(0), ID: diagSocketID{Local: loopback, Remote: loopback, Cookie: ^uint64(0)}}
	binary.BigEndian.PutUint16(request.ID.LocalPort[:], uint16(local))
	binary.BigEndian.PutUint16(request.ID.RemotePort[:], uint16(remote))
	header := unix.NlMsghdr{Len: uint32(unix.SizeofNlMsghdr + binary.Size(request)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	// Neither call can fail, because both values have a fixed size.
	message, _ := binary.Append(nil, binary.NativeEndian, header)
	message, _ = binary.Append(message, binary.NativeEndian, request)

	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return ""
	}
	defer unix.Close(fd)
	if _, err := unix.Write(fd, message); err != nil {
		return ""
	}
	var response struct {
		Header unix.NlMsghdr
		diagResponse
	}
	message = make([]byte, 1024)
	n, err := unix.Read(fd, message) // the kernel has responded during the write
	if err == nil {
		_, err = binary.Decode(message[:n], binary.NativeEndian, &response)
	}
	// Without a connected socket, the kernel returns one that listens on the local port.
	if err != nil || response.Header.Type != unix.SOCK_DIAG_BY_FAMILY || response.ID.RemotePort != request.ID.RemotePort || response.Inode == 0 {
		return ""
	}
	return strconv.FormatUint(uint64(response.Inode), 10)
}
