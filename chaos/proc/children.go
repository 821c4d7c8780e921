package proc

import (
	"errors"
	"fmt"
	"syscall"
	"time"
)

// stopMax is the time limit for a clean shutdown.
const stopMax = 20 * time.Second

// children are the nodes that this process has started. The type implements Nodes.
type children struct {
	all    []*node // index i holds node i+1
	onHang func(description string)
	stops  map[*node]chan struct{} // nodes that are shutting down; closed on exit
}

// Signal implements Nodes.
func (c *children) Signal(number int, s syscall.Signal) error { return c.all[number-1].signal(s) }

// SetDisk implements Nodes.
func (c *children) SetDisk(number int, d Disk) error { return c.all[number-1].setDisk(d) }

// Stop implements Nodes. A node that has not stopped after stopMax is killed and reported.
func (c *children) Stop(number int) error {
	n := c.all[number-1]
	if c.stops[n] != nil {
		return nil
	}
	done := make(chan struct{})
	c.stops[n] = done
	go func() {
		defer close(done)
		if clean, err := n.stopWithin(stopMax); err != nil || !clean {
			c.onHang(fmt.Sprintf("node %d did not shut down within %v (error: %v)", n.number, stopMax, err))
		}
	}()
	return nil
}

// Start implements Nodes. It waits for a process that is still exiting; otherwise a kill that takes
// effect late would look like a crash of the new process.
func (c *children) Start(number int) error {
	n := c.all[number-1]
	if done := c.stops[n]; done != nil {
		if n.driven != nil { // Kafka's shutdown can take long enough to delay the entire schedule
			if err := n.signal(syscall.SIGKILL); err != nil {
				return err
			}
		}
		<-done
		delete(c.stops, n)
	}
	if n.exiting() {
		n.waitForExit(stopMax)
	}
	return n.start()
}

// killAll kills every node. Unlike a clean shutdown, that is quick in any state of the cluster.
func (c *children) killAll() (err error) {
	for _, n := range c.all {
		err = errors.Join(err, n.signal(syscall.SIGKILL))
		n.waitForExit(stopMax)
	}
	return err
}

// stopAll stops every node. It deletes no data.
func (c *children) stopAll() error {
	for _, n := range c.all {
		if err := n.signal(continueSignal); err != nil {
			return err
		}
		if _, err := n.stopWithin(stopMax); err != nil {
			return err
		}
	}
	return nil
}
