package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"time"
)

// greet responds to HTTP requests with the name of the instance.
func greet() {
	check(http.ListenAndServe(":8080", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, must(os.Hostname()))
	})))
}

// call calls the service greeter twice a second, on a new connection each time, and prints the
// result.
func call() {
	client := &http.Client{Timeout: 400 * time.Millisecond, Transport: &http.Transport{DisableKeepAlives: true}}
	for now := range time.Tick(500 * time.Millisecond) {
		response, err := client.Get("http://greeter:8080/")
		if err != nil {
			fmt.Printf("call in second %d: timeout=%t\n", now.Second(), os.IsTimeout(err))
			continue
		}
		fmt.Printf("call in second %d: %s\n", now.Second(), must(io.ReadAll(response.Body)))
		response.Body.Close()
	}
}

// keep prints the counter in a file, and then increments it once, in the given way.
func keep(way string) {
	const dir, name, copies = "state/counters", "state/counters/counter", 10_000
	check(os.MkdirAll(dir, 0o755))
	content, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		content = make([]byte, copies)
	}
	if len(content) != copies || bytes.Count(content, content[:1]) != copies {
		fmt.Println("counter is damaged")
		content = make([]byte, copies)
	}
	fmt.Println("counter is", content[0])
	content = bytes.Repeat([]byte{content[0] + 1}, copies)
	switch way {
	case "unsynced":
		check(os.WriteFile(name, content, 0o644))
	case "renamed":
		file := must(os.CreateTemp(dir, "counter"))
		must(file.Write(content))
		check(errors.Join(file.Sync(), file.Close(), os.Rename(file.Name(), name), must(os.Open(dir)).Sync()))
	case "o-sync":
		must(must(os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_SYNC, 0o644)).Write(content))
		check(must(os.Open(dir)).Sync())
	}
	time.Sleep(time.Hour)
}
