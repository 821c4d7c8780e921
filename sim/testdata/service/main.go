// Command service is an app without any odradek import. It uses the parts of the standard library
// that the build overlay provides, and prints what it observes. Its Kafka requests come ready-made
// from the environment, because a client library would double the time to build it.
package main

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// tokyo is loaded before main starts.
var tokyo = must(time.LoadLocation("Asia/Tokyo"))

func main() {
	mode := flag.String("mode", "serve", "what to do")
	flag.Parse()
	switch *mode {
	case "serve":
		serve()
	case "pipeline":
		pipeline()
	case "greet":
		greet()
	case "call":
		call()
	case "shop":
		shop()
	case "store":
		store()
	case "ask":
		fmt.Print(get(flag.Arg(0)))
	case "cat":
		os.Stdout.Write(must(os.ReadFile(flag.Arg(0))))
	case "keep":
		keep(flag.Arg(0))
	case "busy-wait":
		busyWait()
	case "poll":
		go pollForever()
		pollForever()
	case "idle":
		time.Sleep(time.Hour)
	case "panic":
		var counts map[string]int
		counts["orders"]++
	case "fail":
		fmt.Println("no configuration")
		os.Exit(1)
	case "fail-once":
		if _, err := os.Stat("started"); err != nil {
			check(os.WriteFile("started", nil, 0o644))
			log.Fatal("the cluster is not ready")
		}
		request("127.0.0.1:9092", "PRODUCE")
	case "ignore":
		signal.Ignore(syscall.SIGTERM)
		time.Sleep(time.Hour)
	case "unsubscribe":
		_, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
		stop()
		request("127.0.0.1:9092", "PRODUCE")
		time.Sleep(time.Hour)
	case "slow-group":
		const assertion = `odradek assertion {"kind":"eventually","name":"rebalanced","ok":%t}` + "\n"
		fmt.Printf(assertion, false)
		request("127.0.0.1:9092", "JOIN")
		time.Sleep(50 * time.Second)
		fmt.Printf(assertion, true)
		time.Sleep(time.Hour)
	}
}

func serve() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	name := must(os.Hostname())
	noon := time.Date(2030, time.July, 1, 12, 0, 0, 0, time.UTC)
	fmt.Println("zones:", noon.Local().Format("15:04 MST"), noon.In(tokyo).Format("15:04 MST"))
	check(must(os.CreateTemp("", "service")).Close())
	fmt.Println(name, "has temporary files:", len(must(os.ReadDir(os.TempDir()))))

	server := &http.Server{Addr: ":8080", Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		caller, _, _ := net.SplitHostPort(r.RemoteAddr)
		fmt.Fprint(w, name, " greets ", caller)
	})}
	go server.ListenAndServe()
	time.Sleep(100 * time.Millisecond)
	for _, peer := range []string{"app-1", "localhost"} {
		response := must(http.Get("http://" + peer + ":8080/"))
		fmt.Println(string(must(io.ReadAll(response.Body))))
		response.Body.Close()
	}

	fmt.Println("app-2 is at", must(net.LookupHost("app-2")))
	_, err := net.Dial("tcp", "database:5432")
	var lookup *net.DNSError
	fmt.Println("unknown name:", errors.As(err, &lookup) && lookup.IsNotFound)
	_, err = net.Dial("tcp", "app-1:5432")
	fmt.Println("closed port:", errors.Is(err, syscall.ECONNREFUSED))
	_, err = net.DialTimeout("tcp", "app-1:8080", 5*time.Microsecond)
	fmt.Println("dial timeout:", os.IsTimeout(err))

	request("127.0.0.1:9092", "PRODUCE")
	request("localhost:9092", "PRODUCE")
	<-ctx.Done()
	check(server.Shutdown(context.Background()))
	fmt.Println(name, "stops:", context.Cause(ctx))
}

// request sends the request in an environment variable, and waits for the response.
func request(address, variable string) {
	conn := must(net.Dial("tcp", address))
	defer conn.Close()
	check(conn.(*net.TCPConn).SetKeepAlive(true))
	must(conn.Write(must(hex.DecodeString(os.Getenv(variable)))))
	var size uint32
	check(binary.Read(conn, binary.BigEndian, &size))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
