package container

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// A network forwards connections into and out of a container.
type network struct {
	listeners []net.Listener
	muted     atomic.Bool

	requests sync.Mutex // held for a request to the holder and its response
	holder   *net.UnixConn
}

func (n *network) socket(request string) (*os.File, error) {
	n.requests.Lock()
	defer n.requests.Unlock()
	return requestSocket(n.holder, request)
}

// Dial connects to a port of the container.
func (n *network) Dial(port string) (net.Conn, error) {
	socket, err := n.socket("dial 127.0.0.1:" + port)
	if err != nil {
		return nil, err
	}
	defer socket.Close()
	return net.FileConn(socket)
}

// Publish forwards the connections to an address of this machine to a port of the container.
func (n *network) Publish(address, port string) error {
	listener, err := net.Listen("tcp", address)
	if err == nil {
		n.forward(listener, func() (net.Conn, error) { return n.Dial(port) })
	}
	return err
}

// Route forwards the container's connections to a loopback address to the TCP connections of dial.
func (n *network) Route(address string, dial func() (net.Conn, error)) error {
	socket, err := n.socket("listen " + address)
	if err != nil {
		return err
	}
	defer socket.Close()
	listener, err := net.FileListener(socket)
	if err == nil {
		n.forward(listener, dial)
	}
	return err
}

// Mute discards all further traffic of a container that is about to be killed. Its peers then see the
// kill at this moment, however long the engine takes.
func (n *network) Mute() { n.muted.Store(true) }

func (n *network) forward(listener net.Listener, dial func() (net.Conn, error)) {
	n.listeners = append(n.listeners, listener)
	go func() {
		for {
			switch near, err := listener.Accept(); {
			case err == nil:
				go n.connect(near.(*net.TCPConn), dial)
			case errors.Is(err, net.ErrClosed):
				return
			default: // for example, out of file descriptors
				time.Sleep(10 * time.Millisecond)
			}
		}
	}()
}

func (n *network) connect(near *net.TCPConn, dial func() (net.Conn, error)) {
	conn, err := dial()
	if err != nil {
		reset(near)
		return
	}
	far := conn.(*net.TCPConn)
	var other sync.WaitGroup
	other.Go(func() { n.copy(near, far) })
	n.copy(far, near)
	other.Wait()
	near.Close()
	far.Close()
}

// copy forwards one direction of a connection, including its end or reset.
func (n *network) copy(to, from *net.TCPConn) {
	for buffer, muted := make([]byte, 32<<10), false; ; {
		size, err := from.Read(buffer)
		if muted = muted || n.muted.Load(); err == nil && !muted {
			_, err = to.Write(buffer[:size])
		}
		if err == io.EOF && to.CloseWrite() == nil {
			return
		}
		if err != nil {
			reset(to)
			reset(from)
			return
		}
	}
}

func reset(conn *net.TCPConn) {
	_ = conn.SetLinger(0) // fails only if the connection is already closed
	conn.Close()
}

// close stops forwarding, and waits for the holder to finish.
func (n *network) close() {
	for _, listener := range n.listeners {
		listener.Close()
	}
	if n.holder == nil {
		return
	}
	defer n.holder.Close()
	if errors.Join(n.holder.CloseWrite(), n.holder.SetDeadline(time.Now().Add(commandMax))) == nil {
		_, _ = io.Copy(io.Discard, n.holder) // the container is removed either way
	}
}
