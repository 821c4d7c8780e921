package osenv

import "net"

func newConn(c net.Conn) net.Conn { return c }
