// Tiering is the client of `make bench-tiering`, which the script run in this directory implements.
// Unlike `odradek bench`, it works on an existing topic, so that records can be tiered between
// writing and reading them.
//
//	tiering fill ADDRESS TOPIC PARTITIONS BYTES   writes BYTES of values to each partition
//	tiering read ADDRESS TOPIC END                reads partition 0 up to the offset END, and prints the bytes
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "tiering:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	var numbers []int64
	for _, arg := range args[min(3, len(args)):] {
		n, err := strconv.ParseInt(arg, 10, 64)
		if err != nil {
			return err
		}
		numbers = append(numbers, n)
	}
	switch {
	case len(numbers) == 2 && args[0] == "fill":
		return fill(ctx, args[1], args[2], int32(numbers[0]), numbers[1])
	case len(numbers) == 1 && args[0] == "read":
		bytes, err := read(args[1], args[2], numbers[0])
		if err == nil {
			fmt.Println(bytes)
		}
		return err
	}
	return errors.New("usage: tiering fill ADDRESS TOPIC PARTITIONS BYTES | tiering read ADDRESS TOPIC END")
}
