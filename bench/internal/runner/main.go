//go:build linux

package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"odradek/bench/internal/results"
)

// A suite is the benchmark of one make target.
type suite struct {
	title  string
	method []string
	growth bool // as in results.Report
	rows   func(*options) []row
	// defaults has the suite's own variables, and those common ones whose defaults differ. Without
	// a default for ROWS, all rows run.
	defaults map[string]string
	// lastLines, if not nil, returns what scripts read after the report.
	lastLines func(*options, *results.Report) string
}

// A row is an experiment.
type row struct {
	name, method string
	// label names the row's figures in the lines for scripts, as in produce_LABEL.
	label string
	// sides replaces the default: odradek, Kafka, and the baseline if there is one.
	sides []string
	// cluster is started before measure, and kept for later rounds and for rows that need the same.
	// If it has no nodes, measure starts what it needs, which lasts until the round ends.
	cluster spec
	// prepare, if not nil, fills a new cluster, which no other row then uses.
	prepare func(*run)
	// measure warms the side up, and reports the figures of one round.
	measure func(*run)
	// once limits a long experiment to one round.
	once bool
	// oneTry is set if a disturbed round is only marked as such: it is too long to repeat, or measure
	// repeats the disturbed part itself.
	oneTry bool
	// cold is set if a warm-up would defeat the measurement, and fromDisk if it reads evicted data
	// on purpose.
	cold, fromDisk bool
	// portable is set if the row needs nothing but the cluster's address.
	portable bool
}

var suites = map[string]suite{
	"bench-peer": peerSuite, "bench-compare": compareSuite, "bench-chaos": chaosSuite, "bench-groups": groupsSuite,
	"bench-traffic": trafficSuite, "bench-soak": soakSuite, "bench-volume": volumeSuite, "bench-mirror": mirrorSuite,
	"bench-tiering": tieringSuite, "growth": growthSuite, "lasting-faults": lastingSuite,
}

func main() {
	// Otherwise a write to a closed output would end the runner, and leave its brokers running.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := dispatch(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "benchmark:", err)
		os.Exit(1)
	}
}

func dispatch(ctx context.Context, args []string) error {
	switch {
	case len(args) >= 4 && args[0] == "control":
		return nodes{args[1], args[2]}.serveControl(ctx, args[3:])
	case len(args) != 1 || suites[args[0]].rows == nil:
		return fmt.Errorf("the argument must be one of: %s", strings.Join(slices.Sorted(maps.Keys(suites)), " "))
	}
	o, err := parseOptions(args[0], suites[args[0]], os.Getenv)
	if err != nil {
		return err
	}
	return o.runSuite(ctx)
}
