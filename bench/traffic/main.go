// Command traffic measures three brokers under everyday traffic: many clients, small requests and
// three replicas. It needs Linux, and runs from the root of the repository.
//
// "traffic compare" (make bench-traffic) measures each workload, called a row, on each broker, called
// a side. The sides alternate for several rounds of each row. All clusters keep running, so that
// Kafka stays warm. Each result is saved immediately, and is not measured again unless it failed,
// other load disturbed it, or -again names its side.
//
// "traffic soak" (make bench-soak) checks that odradek's resource usage and latency stay level while
// clients and topics come and go.
//
// "traffic volume" (make bench-volume) measures restarts, elections and cold reads with large logs on
// slow volumes. It needs root, cgroup v1, strace and 42 GB of disk space.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// The sides of the comparison. The baseline is another build of odradek.
const odradek, kafka, baseline = "odradek", "kafka", "baseline"

var allSides = []string{odradek, kafka, baseline}

// options are the command's flags.
type options struct {
	program, baseline, peer, keep, publish, command string
	rows, sides, again                              []string
	port, rounds, tries                             int
	scale, warmupSeconds                            float64
	soakTime                                        time.Duration
}

func main() {
	o := options{rows: defaultRows}
	namesFlag(&o.rows, "rows", "measure these rows (default: "+strings.Join(defaultRows, " ")+")", allRows)
	namesFlag(&o.sides, "sides", "measure only these sides", allSides)
	namesFlag(&o.again, "again", "discard the saved results of the selected rows on these sides", allSides)
	flag.StringVar(&o.program, "program", "bin/odradek", "measure this build of odradek")
	flag.StringVar(&o.baseline, "baseline", "", "also measure this build of odradek")
	flag.StringVar(&o.peer, "peer", "compat/kafka", "start Kafka with the scripts in this directory")
	flag.StringVar(&o.keep, "keep", "bin/traffic-results", "save results in this directory, which also holds the brokers' data during a run")
	flag.StringVar(&o.publish, "publish", "", "write the report to this .md file, and its charts next to it (default: in the -keep directory)")
	flag.StringVar(&o.command, "command", strings.Join(os.Args, " "), "state this command in the report")
	flag.IntVar(&o.port, "port", 0, "use 40 ports per side after this multiple of 10 (default 24600, and 24720 for soak)")
	flag.IntVar(&o.rounds, "rounds", 3, "measure each row this many times on each side")
	flag.IntVar(&o.tries, "tries", 3, "try a round at most this many times while other load disturbs it, or the first while Kafka's CPU use has not settled")
	flag.Float64Var(&o.scale, "scale", 1, "multiply all rates and durations of the comparison, or the data of volume, by this factor")
	flag.Float64Var(&o.warmupSeconds, "warmup", 180, "warm up Kafka for this many seconds")
	flag.DurationVar(&o.soakTime, "for", time.Hour, "soak for this long")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := o.run(ctx, strings.Join(flag.Args(), " "))
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "traffic:", err)
		os.Exit(1)
	}
}

// namesFlag defines a flag for a list of names that are separated by spaces.
func namesFlag(list *[]string, name, usage string, valid []string) {
	flag.Func(name, usage+": "+strings.Join(valid, " "), func(text string) error {
		*list = strings.Fields(text)
		if i := slices.IndexFunc(*list, func(s string) bool { return !slices.Contains(valid, s) }); i >= 0 {
			return fmt.Errorf("unknown name %q", (*list)[i])
		}
		return nil
	})
}

func (o *options) run(ctx context.Context, mode string) error {
	switch {
	case mode != "compare" && mode != "soak" && mode != "volume":
		return fmt.Errorf("the argument after the flags must be compare, soak or volume, got %q", mode)
	case o.port%10 != 0:
		return fmt.Errorf("-port must be a multiple of 10, got %d", o.port)
	case !(o.scale > 0 && o.warmupSeconds > 0 && o.rounds > 0 && o.tries > 0 && o.soakTime > 0):
		return errors.New("-scale, -warmup, -rounds, -tries and -for must be positive")
	case o.baseline == "" && slices.Contains(slices.Concat(o.sides, o.again), baseline):
		return errors.New("the side baseline requires -baseline")
	}
	o.publish = cmp.Or(o.publish, filepath.Join(o.keep, mode+".md"))
	if err := errors.Join(os.MkdirAll(o.keep, 0o755), os.MkdirAll(filepath.Dir(o.publish), 0o755)); err != nil {
		return err
	}
	if mode == "soak" {
		o.port = cmp.Or(o.port, 24720)
		return o.soak(ctx)
	}
	o.port = cmp.Or(o.port, 24600)
	if mode == "volume" {
		return o.compareVolumes(ctx)
	}
	return o.compare(ctx)
}
