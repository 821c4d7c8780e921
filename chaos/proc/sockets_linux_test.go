package proc

import (
	"net"
	"os"
	"testing"
	"time"
)

func TestSocketIndexAvoidsScans(t *testing.T) {
	h, self := newRelayFixture(t), os.Getpid()
	open := func() string {
		conn := h.dial()
		return inodeOf(conn.LocalAddr().(*net.TCPAddr).Port, conn.RemoteAddr().(*net.TCPAddr).Port)
	}
	var x socketIndex
	candidates := []socketOwner{{os.Getppid(), 1}, {self, 2}}
	first, opened := open(), time.Now().Add(-time.Second)
	if machine, _ := x.scan(first, opened, candidates); machine != 2 {
		t.Errorf("the scan found machine %d, want 2", machine)
	}
	later := open()
	if _, rescanned := x.scan(later, opened, candidates); rescanned {
		t.Error("the process was scanned again for a time before its last scan")
	}
	x.process(self).expectNear(socketsOf(self)[later] - 1)
	if machine, _ := x.guess(later, candidates); machine != 2 {
		t.Errorf("guessed machine %d for the next descriptor, want 2", machine)
	}
}

func TestConnectionOfANodeDoesNotWaitForTheLaunchOfALaterOne(t *testing.T) {
	conn, launching := newRelayFixture(t).dial(), &node{number: 2}
	launching.mu.Lock()
	defer launching.mu.Unlock()
	c := &cluster{children: &children{all: []*node{{number: 1, process: &os.Process{Pid: os.Getpid()}}, launching}}}
	if got := c.owner(conn.LocalAddr().(*net.TCPAddr).Port, conn.RemoteAddr().(*net.TCPAddr).Port); got != 1 {
		t.Errorf("the connection belongs to machine %d, want 1", got)
	}
}
