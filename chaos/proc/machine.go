package proc

import (
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"odradek/chaos/apps/container"
	"odradek/chaos/apps/external"
)

// A machine is where the command of an instance or a dependency runs.
type machine struct {
	address string // reaches its {port}
	values  external.Placeholders
	logName string
	process atomic.Pointer[tree] // nil while it is down

	container *container.Container // nil unless it is an image
	faults    []external.ContainerFault
}

// prepareMachine gives a machine its address and its directory. entry is its name in the services file.
func (a *appRun) prepareMachine(m *machine, name, entry string) (err error) {
	if m.address, err = a.cluster.ports.Address(); err != nil {
		return err
	}
	m.values = a.placeholders(name, m.address)
	if port := a.external.FixedPort(entry); port != 0 {
		m.values.Port = strconv.Itoa(port)
	}
	m.logName = m.values.Dir + ".log"
	return os.Mkdir(m.values.Dir, 0o755)
}

// Listening reports whether {port} accepts connections.
func (m *machine) Listening() bool {
	var conn net.Conn
	var err error
	if m.container != nil { // its published address always accepts them
		conn, err = m.container.Dial(m.values.Port)
	} else {
		conn, err = net.DialTimeout("tcp", m.address, time.Second)
	}
	return err == nil && conn.Close() == nil
}
