// Command guest blocks goroutines in known places. The tests find those lines by their comments.
package main

import (
	"os"
	"runtime"
	"sync"
	"time"
)

func main() {
	never := make(chan int)
	for range 3 {
		go receive(never) // go receive
	}
	var mu sync.Mutex
	mu.Lock()
	go lock(&mu)
	go recurse(500)
	go func() {}()
	time.Sleep(time.Millisecond)
	runtime.GC()
	switch os.Args[1] {
	case "write":
		write() // call write
	case "sync":
		file, _ := os.Create("/file")
		file.WriteString("content")
		for {
			file.Sync() // sync
		}
	case "spin":
		for began := time.Now(); time.Since(began) >= 0; { // spin
		}
	}
	time.Sleep(time.Hour) // sleep
}

func receive[T any](c chan T) {
	<-c // receive
}

func lock(mu *sync.Mutex) {
	inlined(mu) // call inlined
}

func inlined(mu *sync.Mutex) {
	mu.Lock() // lock
}

func recurse(depth int) {
	if depth == 0 {
		select {}
	}
	recurse(depth - 1)
}

//go:noinline
func write() {
	os.Stdout.WriteString("first\n")
	os.Stdout.WriteString("second\n") // write
}
