//go:build !wasip1

package app

import (
	"flag"
	"fmt"
	"net"
	"os"
	"time"

	"odradek/broker/base/bootstrap"
)

// newInstance configures the app from its command line, for a run against a real cluster. It is the
// only instance, there are no faults to wait for, and the run has no end.
func newInstance(func()) (*App, error) {
	servers := flag.String("bootstrap-server", "127.0.0.1:9092", "comma-separated bootstrap servers, as host:port")
	flag.Parse()
	return &App{
		Instance: 1, Instances: 1, Args: flag.Args(), Seeds: bootstrap.Servers(*servers), healed: time.Now(),
		dial: (&net.Dialer{}).DialContext,
		report: func(line Line) {
			if !line.OK && line.Kind != Sometimes {
				fmt.Fprintf(os.Stderr, "%s: %s: %s\n", line.Kind, line.Name, line.Detail)
			}
		},
	}, nil
}
