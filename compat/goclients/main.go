// Command goclients tests third-party Go clients against a cluster: sarama and kafka-go. It prints one line per check, `ok
// WHAT` or `not ok WHAT@@reason`.
//
//	goclients sarama|kafka-go BOOTSTRAP [FETCH_BYTES TOPIC:FIRST:LAST...]
//
// With further arguments, it only reads records: see compat/checks/read.sh.
// For a secured cluster, KCAT_CONFIG names a librdkafka configuration file.
package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

const timeout = 30 * time.Second

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: goclients sarama|kafka-go BOOTSTRAP [FETCH_BYTES TOPIC:FIRST:LAST...]")
		os.Exit(2)
	}
	servers := strings.Split(os.Args[2], ",")
	if len(os.Args) > 3 {
		if err := read(os.Args[1], servers, os.Args[3], os.Args[4:]); err != nil {
			fmt.Fprintln(os.Stderr, "goclients:", err)
			os.Exit(1)
		}
		return
	}
	if file := os.Getenv("KCAT_CONFIG"); file != "" {
		var err error
		if secured, err = readSecurity(file); err != nil {
			fmt.Fprintln(os.Stderr, "goclients:", err)
			os.Exit(1)
		}
	}
	switch os.Args[1] {
	case "sarama":
		testSarama(servers)
	case "kafka-go":
		testKafkaGo(servers)
	default:
		fmt.Fprintln(os.Stderr, "goclients: unknown client", os.Args[1])
		os.Exit(2)
	}
}

// check runs fn and prints its result.
func check(what string, fn func(ctx context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*timeout)
	defer cancel()
	if err := fn(ctx); err != nil {
		fmt.Printf("not ok %s@@%s\n", what, strings.Join(strings.Fields(err.Error()), " "))
		return
	}
	fmt.Println("ok", what)
}

// eventually retries fn until it succeeds, because a change takes a moment to reach all brokers.
func eventually(fn func() error) error {
	for end := time.Now().Add(timeout); ; time.Sleep(50 * time.Millisecond) {
		if err := fn(); err == nil || time.Now().After(end) {
			return err
		}
	}
}

// uniqueName returns a unique name with the given prefix.
func uniqueName(name string) string {
	random := make([]byte, 4)
	rand.Read(random)
	return name + "-" + hex.EncodeToString(random)
}

func values(n int) []string {
	all := make([]string, n)
	for i := range all {
		all[i] = fmt.Sprintf("%06d-xxxxxxxxxxxxx", i)
	}
	return all
}

// compareValues compares the consumed values with the produced ones, ignoring order.
func compareValues(got, want []string) error {
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	if !slices.Equal(got, want) {
		return fmt.Errorf("the %d consumed values differ from the %d produced: got %.60q, want %.60q", len(got), len(want), got, want)
	}
	return nil
}
