// Command oldlogs builds logs with a past, and has other projects' clients read them. It prints one
// line per check, `ok WHAT` or `not ok WHAT@@reason`.
//
//	oldlogs -odradek bin/odradek -port 19400 CLIENT...
//	oldlogs -kafka BOOTSTRAP CLIENT...
//
// The logs are compacted across restarts of producers and nodes, and across leader changes. They have
// expired tombstones, aborted transactions and all codecs, and one starts inside a batch. Others were
// repaired, tiered, mirrored or restored. With -kafka, a running cluster gets the part of this history
// that needs only requests.
//
// Each client reads all logs from the start and from the middle, with default and with small fetches.
// The script compat/checks/read.sh runs the clients.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

var (
	program = flag.String("odradek", "bin/odradek", "run this broker")
	port    = flag.Int("port", 19400, "use six ports from this one")
	kafka   = flag.String("kafka", "", "use the nodes 1 and 2 of this running cluster instead")
	script  = flag.String("read", "compat/checks/read.sh", "run the clients with this script")
)

func main() {
	flag.Parse()
	if err := run(flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "oldlogs:", err)
		os.Exit(1)
	}
}

func run(clients []string) error {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	dir, err := os.MkdirTemp("", "oldlogs")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	f := &fixture{dir: dir}
	defer f.close()
	if err := f.build(ctx); err != nil {
		return err
	}
	for _, client := range clients {
		if err := f.readWith(ctx, client); err != nil {
			fmt.Printf("not ok %s reads logs with a past@@%s\n", client, strings.Join(strings.Fields(err.Error()), " "))
		} else {
			fmt.Printf("ok %s reads logs with a past\n", client)
		}
	}
	return nil
}
