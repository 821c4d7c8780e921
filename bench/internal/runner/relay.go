//go:build linux

package main

import (
	"bytes"
	"net"
	"runtime"
	"time"

	"odradek/bench/internal/precise"
)

// chunksInFlightMax limits the reads that one direction of a relayed connection holds back.
const chunksInFlightMax = 256

// zoneRoundTrip is the round-trip time between the nodes in the zones row.
const zoneRoundTrip = 2 * time.Millisecond

// startRelays puts a relay in front of each node's inter-broker listener. Clients and the metadata
// quorum have no delay.
func (r *run) startRelays() {
	// A precise sleep occupies one of the runtime's processors, and each of six links has two directions.
	runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 12)
	r.cleanups = append(r.cleanups, func() { runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) - 12) })
	for id := 1; id <= r.spec.nodes; id++ {
		listener, err := net.Listen("tcp", r.address(id, relayListener))
		r.must(err)
		r.cleanups = append(r.cleanups, func() { listener.Close() })
		go relay(listener, r.address(id, extraListener), zoneRoundTrip/2)
	}
}

// relay forwards connections to backend with a delay in each direction, until the listener is
// closed. Unlike netem, it needs neither privileges nor a kernel module.
func relay(listener net.Listener, backend string, delay time.Duration) {
	for {
		near, err := listener.Accept()
		if err != nil {
			return
		}
		far, err := net.Dial("tcp", backend)
		if err != nil {
			near.Close()
			continue
		}
		go copyDelayed(far, near, delay, precise.Sleep)
		go copyDelayed(near, far, delay, precise.Sleep)
	}
}

// copyDelayed writes each chunk one delay after it was read, so that the delays of consecutive
// chunks overlap as they do on a network. It closes to when from has no more data.
func copyDelayed(to, from net.Conn, delay time.Duration, sleep func(time.Duration)) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, chunksInFlightMax)
	go func() {
		defer close(chunks)
		for buffer := make([]byte, 64<<10); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()
	defer to.Close()
	for c := range chunks {
		for time.Now().Before(c.due) {
			sleep(time.Until(c.due))
		}
		if _, err := to.Write(c.data); err != nil {
			from.Close()
		}
	}
}
