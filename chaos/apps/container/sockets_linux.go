package container

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
)

// A request to a holder is "listen ADDRESS" or "dial ADDRESS". The response has the socket's descriptor,
// or else the text of an error.
const messageBytesMax = 512

// ownSession puts a process out of reach of the terminal's signals.
func ownSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// Hold is the program of the container that holds a network. When the run ends, it returns the files in
// {dir} to the user, who could otherwise not delete them.
func Hold() error {
	var owner syscall.Stat_t
	if err := syscall.Stat(holderDir, &owner); err != nil {
		return fmt.Errorf("only odradek chaos can run this command: %s: %w", holderDir, err)
	}
	dir, err := os.OpenRoot(holderDir)
	if err != nil {
		return err
	}
	defer dir.Close()
	conn, err := net.DialUnix("unixpacket", nil, &net.UnixAddr{Name: holderSocket})
	if err != nil {
		return err
	}
	defer conn.Close()
	serveSockets(conn)
	return fs.WalkDir(dir.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		return errors.Join(err, dir.Lchown(name, int(owner.Uid), int(owner.Gid)))
	})
}

// serveSockets handles requests until the connection is closed. If a write fails, so does the next read.
func serveSockets(conn *net.UnixConn) {
	for request := make([]byte, messageBytesMax); ; {
		n, err := conn.Read(request)
		if err != nil {
			return
		}
		socket, err := openSocket(string(request[:n]))
		if err != nil {
			_, _ = conn.Write([]byte(err.Error()))
			continue
		}
		_, _, _ = conn.WriteMsgUnix([]byte("ok"), syscall.UnixRights(int(socket.Fd())), nil)
		socket.Close()
	}
}

func openSocket(request string) (*os.File, error) {
	verb, address, _ := strings.Cut(request, " ")
	if verb == "listen" {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return nil, err
		}
		defer listener.Close()
		return listener.(*net.TCPListener).File()
	}
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.(*net.TCPConn).File()
}

// requestSocket sends a request to a holder, and waits for the response.
func requestSocket(holder *net.UnixConn, request string) (*os.File, error) {
	if _, err := holder.Write([]byte(request)); err != nil {
		return nil, err
	}
	text, control := make([]byte, messageBytesMax), make([]byte, syscall.CmsgSpace(4))
	n, controlBytes, _, _, err := holder.ReadMsgUnix(text, control)
	if err != nil {
		return nil, err
	}
	if messages, _ := syscall.ParseSocketControlMessage(control[:controlBytes]); len(messages) == 1 {
		if descriptors, _ := syscall.ParseUnixRights(&messages[0]); len(descriptors) == 1 {
			return os.NewFile(uintptr(descriptors[0]), request), nil
		}
	}
	return nil, fmt.Errorf("in the container: %s", text[:n])
}
