//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"odradek/bench"
)

func measureIdle(r *run) {
	r.startCluster(spec{nodes: 1})
	r.sleep(3 * time.Second)
	r.report("idle_rss", "MiB", r.memoryMiB("VmRSS"))
}

func measureStart(r *run) {
	r.startCluster(spec{nodes: 1})
	r.stop(1, syscall.SIGTERM)
	r.timedStart(func(ms float64) { r.report("start", "ms", ms) })
}

// timedStart starts node 1. As soon as that responds, it calls then with the milliseconds until then.
func (r *run) timedStart(then func(ms float64)) {
	r.concurrently(func() { r.launch(1) }, func() {
		then(1000 * timed(func() { r.must(bench.Await(r.ctx, r.address(1, plainListener))) }))
	})
	r.connect()
}

// measureFirstRecord uses the clients in bench/firstrecord, which describes their input and output.
func measureFirstRecord(r *run) {
	const source = "bench/firstrecord/"
	goClient, venv := filepath.Join(r.workDir, "franz-go"), filepath.Join(r.workDir, "venv")
	if _, err := os.Stat(goClient); err != nil {
		requirements, err := os.ReadFile("compat/checks/requirements.txt")
		r.must(err)
		r.command("python3", "-m", "venv", venv)
		r.command(venv+"/bin/pip", "install", "-q", submatch(`(?m)^(confluent-kafka==\S+)`, string(requirements)))
		r.command("go", "build", "-o", goClient, "./"+source)
	}
	for _, client := range [][]string{
		{"franz-go", goClient},
		{"librdkafka", venv + "/bin/python", source + "first_record.py"},
		{"java", "java", "-Dlog4j2.configurationFile=" + r.peerFile("log4j2-tool.properties"), "-cp", r.kafkaClassPath(), source + "FirstRecord.java"},
	} {
		cmd := exec.CommandContext(r.ctx, client[1], client[2:]...)
		cmd.Stderr = os.Stderr
		in, err := cmd.StdinPipe()
		r.must(err)
		out, err := cmd.StdoutPipe()
		r.must(err)
		r.must(cmd.Start())
		var ms float64
		for _, on := range []*run{r.as(odradek), r} { // The first start only loads the client's code.
			defer on.discardCluster()
			on.startCluster(spec{nodes: 1, settings: []string{"offsets.topic.num.partitions=50"}})
			on.stop(1, syscall.SIGTERM)
			if !on.side.isKafka() { // Kafka needs its formatted directory.
				r.must(os.RemoveAll(on.file(1, "data")))
			}
			on.timedStart(func(startMs float64) {
				fmt.Fprintf(in, "%s %.1f\n", on.address(1, plainListener), startMs)
				if _, err := fmt.Fscan(out, &ms); err != nil {
					r.failf("the client %s gave no figure: %w", client[0], err)
				}
			})
			on.discardCluster()
		}
		r.must(in.Close())
		r.must(cmd.Wait())
		r.report("first-record_"+client[0], "ms", ms)
	}
}
