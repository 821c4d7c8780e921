//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"odradek/bench/internal/results"
)

const lastingPlans = "chaos/scenarios/lasting"

var lastingSuite = suite{
	title: "Faults that last", rows: lastingRows,
	defaults: map[string]string{"BROKERS": "odradek 4.4.0", "ONLY": "", "JOBS": "1", "RUNS": "", "ROUNDS": "1", "SCALE": unsupported, "WARMUP": unsupported},
	method: []string{
		"Each row runs its plan from `" + lastingPlans + "` on real processes: three nodes with default timeouts, three replicas and `min.insync.replicas=2`. " +
			"The fault lasts 45 seconds, or 70 for a slow or flapping node. Plans with `controller` in their name target the active controller, and the others node 3. " +
			"Kafka's node 3 starts last, so that it is not the controller. Kafka runs without a warm-up and without its optimizing compiler, so differences of milliseconds do not rank the brokers.",
		"A gap is the longest time without a success, for the worst partition or client. It includes the timeouts of the clients, which use franz-go and wait 3 to 6 seconds for a response. " +
			"The least affected partition shows the time that the cluster itself needs, if the fault spares its leader. " +
			"`never` means that nothing succeeded in the fault's last 15 seconds, or 10 for the longer faults, which fails the plan. " +
			"The final latency is that of the acknowledged writes that started in those last seconds. It shows whether a slow or flapping node was demoted.",
		"Relays inject the network faults. Unlike a real cut, they complete the TCP handshake, so a client waits for its request timeout instead of its connection timeout.",
	},
}

// lastingFaults describes the plans, by the first word of their names or by the first two.
var lastingFaults = map[string]string{
	"dead":        "All of the node's open connections with other nodes, including those for replication, become silent. New ones work.",
	"flapping":    "The node is cut off from the other nodes for 5 of every 10 seconds.",
	"hung":        "The node's own ext4 file system is frozen.",
	"isolated":    "The node reaches only clients.",
	"slow-name":   "Lookups take 5 seconds on all nodes, as if the first of two name servers were silent, and the connections between nodes are reset. The JVM keeps its default cache of 30 seconds.",
	"slow-node":   "A round trip to the other nodes takes 500 ms.",
	"unreachable": "Other nodes can't reach the node's broker port.",
	"vanished":    "The node reaches neither nodes nor clients. Writes use `acks=all`; with `acks=1`, odradek waits for the session timeout, as Kafka does.",
}

func lastingRows(o *options) (rows []row) {
	sides := o.words("BROKERS")
	for i, broker := range sides {
		if broker != odradek {
			sides[i] = kafka + "-" + broker
		}
	}
	plans, _ := filepath.Glob(lastingPlans + "/*.json") // The pattern is valid.
	for _, plan := range plans {
		name := strings.TrimSuffix(filepath.Base(plan), ".json")
		rows = append(rows, row{name: name, sides: sides, method: lastingFaults[submatch(`^(slow-\w+|\w+)`, name)], measure: func(r *run) { r.measurePlan(plan) }})
	}
	return rows
}

// measurePlan runs `odradek chaos`, and saves its output. A plan may fail on Kafka, but not on odradek.
func (r *run) measurePlan(plan string) {
	text, err := os.ReadFile(plan)
	r.must(err)
	program := r.values["PROGRAM"]
	cmd := exec.CommandContext(r.ctx, program, "chaos", "--plan", plan)
	if r.side.isKafka() {
		cmd.Args = append(cmd.Args, "--control", r.peerFile("driver")+" "+strings.TrimPrefix(r.side.name, kafka+"-"))
	} else if strings.Contains(string(text), `"hung-disk"`) { // Through a driver, it gets a frozen file system like Kafka.
		cmd.Args = append(cmd.Args, "--control", "examples/driver "+program)
	}
	cmd.Env = append(os.Environ(), "PEER_LATE_NODE=3")
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // It stops its nodes itself.
	out, runErr := cmd.CombinedOutput()
	log := filepath.Join(r.resultsDir, fmt.Sprintf("%s-%s-%d.txt", r.row.name, r.side.name, r.result.Round))
	r.must(os.WriteFile(log, out, 0o644))
	r.reportGaps(string(out))
	switch verdict := submatch(`(?m)^seed=.* verdict=([a-z]+)`, string(out)); {
	case verdict == "":
		r.failf("the plan could not run (%v); see %s", runErr, log)
	case verdict != "pass" && !r.side.isKafka():
		r.failf("verdict: %s; see %s", verdict, log)
	case verdict != "pass":
		r.note("verdict: %s", verdict)
	}
}

func (r *run) reportGaps(out string) {
	report := func(name, unit, prefix string) {
		text := submatch(prefix+`=(never|[0-9.]+)`, out)
		if value, _ := strconv.ParseFloat(text, 64); text != "" {
			r.add(results.Figure{Name: name, Unit: unit, Value: value, Never: text == "never"})
		}
	}
	for _, activity := range []string{"writes", "reads", "commits", "transactions"} {
		report("gap in "+activity, "s", "longest gaps:.* "+activity)
	}
	report("gap in the least affected partition's writes", "s", "least affected partition: writes")
	report("final latency, median", "ms", "write latency after.* median")
	report("final latency, maximum", "ms", "write latency after.* max")
}
