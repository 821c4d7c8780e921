package main

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// busyWait waits for other goroutines in loops that never block, so each loop needs preemption.
func busyWait() {
	listener := must(net.Listen("tcp", ":8080"))
	client := must(net.Dial("tcp", "localhost:8080"))
	server := must(listener.Accept())
	var mutex sync.Mutex
	var shared sync.RWMutex
	until := func(other, poll func()) {
		var done atomic.Bool
		go func() { other(); done.Store(true) }()
		for !done.Load() {
			poll()
		}
	}
	lock := func() { mutex.Lock(); mutex.Unlock() }
	start := time.Now()

	until(func() {}, lock)
	until(func() {}, func() { shared.RLock(); shared.RUnlock() })
	until(func() {}, func() { _ = time.Since(start) })
	until(func() { <-time.After(time.Millisecond) }, func() { time.Now() })
	// The other goroutine waits for the network.
	time.AfterFunc(10*time.Microsecond, func() { must(client.Write([]byte{1})) })
	until(func() { must(server.Read(make([]byte, 1))) }, func() { check(client.SetDeadline(time.Time{})) })
	// Like kafka-go's Conn.waitResponse, the loop mostly holds the mutex that the other one needs.
	until(lock, func() {
		mutex.Lock()
		check(client.SetReadDeadline(start.Add(time.Hour)))
		mutex.Unlock()
	})
	fmt.Println("all busy waits ended")
	request("127.0.0.1:9092", "PRODUCE")
}

// pollForever reads the clock without ever waiting.
func pollForever() {
	for {
		time.Now()
	}
}
