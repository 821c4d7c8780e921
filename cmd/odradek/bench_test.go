package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"odradek/bench/compare"
	"odradek/broker/base/ports"
)

func TestBenchPrintsResultsAndRejectsBadFlags(t *testing.T) {
	s := startServer(t, "--data", t.TempDir(), "--listen", "127.0.0.1:0")
	defer s.stop(t)
	at := []string{"bench", "--bootstrap-server", s.address}
	r := mustRun(t, "", append(at, "--records", "5000", "--record-size", "100", "--pid", strconv.Itoa(s.process.Process.Pid))...)
	number := `\d+(\.\d+)?`
	line := regexp.MustCompile(`^produced_per_s=` + number + ` produced_mib_per_s=` + number + ` consumed_mib_per_s=` + number + ` p50_ms=` + number +
		` p99_ms=` + number + ` p999_ms=` + number + ` broker_cpu_s_per_gib=` + number + ` broker_rss_mib=` + number + `$`)
	if !line.MatchString(r.lastLine()) {
		t.Errorf("got the last line %q, want a match of %s", r.lastLine(), line)
	}
	benchFiles(t, at)
	if r := mustRun(t, "", "topic", "--bootstrap-server", s.address, "--list"); strings.Contains(r.stdout, "bench-") {
		t.Errorf("topics left behind: %q", r.stdout)
	}
	for name, arguments := range map[string][]string{
		"no records":        {"--records", "0"},
		"too many replicas": {"--replication-factor", "2"},
		"too large":         {"--record-size", "2000000", "--records", "2"},
		"no such process":   {"--pid", "999999999"},
		"no such workload":  {"--workload", "nothing"},
		"no such file":      {"--workload", "./nothing.json"},
		"fewer than none":   {"--partitions", "-3"},
	} {
		if r := odradek(t, "", append(at, arguments...)...); r.code != 2 || r.stderr == "" {
			t.Errorf("%s: got %+v, want exit code 2 and an error message", name, r)
		}
	}
}

// benchFiles runs a workload file for each kind of client, and checks the output files and their
// comparison.
func benchFiles(t *testing.T, at []string) {
	t.Helper()
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	for name, text := range map[string]string{
		"backlog.json": `{"partitions": 2, "record_sizes": [{"bytes": 30, "share": 1}, {"bytes": 300, "share": 1}], "rate": 2000, "seconds": 0.8, "read": "beside",
			"backlog_seconds": 0.4, "groups": 2}`,
		"records.json": `{"topics": 2, "partitions": 2, "record_bytes": 50, "record_bytes_max": 90, "keys": 5, "compression": "lz4", "rate": 4000, "seconds": 0.5,
			"warmup_seconds": 0.1, "producers": 2, "consumers": 2, "groups": 2, "transaction_records": 100, "key_skew": 1, "read": "beside"}`,
		"batches.json": `{"partitions": 2, "record_bytes": 200, "client": "batches", "batch_bytes": 4096, "producers": 2, "in_flight": 3, "consumers": 2, "records": 20000}`,
	} {
		if err := os.WriteFile(file(name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	r := mustRun(t, "", append(at, "--workload", file("records.json"), "--json", file("r.json"), "--hgrm", file("latency"), "--report", file("r.html"))...)
	if !strings.Contains(r.stdout, "end to end ms: p50 ") {
		t.Errorf("records: got %+v, want %q", r, "end to end ms: p50 ")
	}
	if !strings.Contains(r.stdout, "commit ms: p50 ") {
		t.Errorf("got %+v, want %q", r, "commit ms: p50 ")
	}
	if r := mustRun(t, "", append(at, "--workload", file("backlog.json"))...); !strings.Contains(r.stdout, "caught up with after ") {
		t.Errorf("got %+v, want %q", r, "caught up with after ")
	}
	if page, err := os.ReadFile(file("r.html")); err != nil || !strings.Contains(string(page), " bench --bootstrap-server") {
		t.Errorf("the report does not contain the command line (read error: %v)", err)
	}
	for _, name := range []string{"latency-produce.hgrm", "latency-end-to-end.hgrm"} {
		if text, err := os.ReadFile(file(name)); err != nil || !strings.Contains(string(text), "TotalCount") {
			t.Errorf("%s: got %q and error %v, want a histogram", name, text, err)
		}
	}
	mustRun(t, "", append(at, "--workload", file("batches.json"), "--json", file("b.json"))...)
	mustRun(t, "", "bench", "limit", "--workload", file("batches.json"), "--dir", dir, "--json", file("l.json"))
	if r := mustRun(t, "", "bench", "limit", "--workload", file("records.json"), "--dir", dir); !strings.Contains(r.stdout, "produce: 2000 records in ") || !strings.Contains(r.stdout, "produce ms: p50 ") {
		t.Errorf("the limit of a rate: got %+v, want %q and %q", r, "produce: 2000 records in ", "produce ms: p50 ")
	}
	benchLimits(t, dir)
	r = mustRun(t, "", "bench", "rows", "--name", "x", file("b.json"), file("l.json"))
	if !strings.Contains(r.stdout, "row=produce_x ours=") || !strings.Contains(r.stdout, "row=consume_x ours=") {
		t.Errorf("rows: got %+v, want %q and %q", r, "row=produce_x ours=", "row=consume_x ours=")
	}
	r = mustRun(t, "", "bench", "diff", file("b.json"), file("b.json"))
	if !strings.Contains(r.stdout, "~ (p=1.000") {
		t.Errorf("diff: got %+v, want %q", r, "~ (p=1.000")
	}
	if r := odradek(t, "", "bench", "rows", file("none*"), file("b.json")); r.code != 2 {
		t.Errorf("rows of nothing: got %+v, want exit code 2", r)
	}
}

// benchLimits runs `bench limit` with time-bounded workloads and mixed record sizes.
func benchLimits(t *testing.T, dir string) {
	t.Helper()
	if r := mustRun(t, "", "bench", "limit", "--dir", dir, "--workload", "mixed-sizes", "--record-size", "70", "--rate", "0", "--records", "3000"); !strings.Contains(r.stdout, "produce: 3000 records in ") {
		t.Errorf("one size in place of several: got %+v, want %q", r, "produce: 3000 records in ")
	}
	name := filepath.Join(dir, "limit.json")
	for rate, read := range map[string]string{"0": "no", "1000": "beside"} {
		workload := `{"record_sizes": [{"bytes": 100, "share": 1}, {"bytes": 500, "share": 3}], "seconds": 0.1, "read": "` + read + `", "rate": ` + rate + `}`
		if err := os.WriteFile(name, []byte(workload), 0o644); err != nil {
			t.Fatal(err)
		}
		mustRun(t, "", "bench", "limit", "--workload", name, "--dir", dir, "--json", name+".json")
		result, err := compare.ReadResult(name + ".json")
		if err != nil {
			t.Fatal(err)
		}
		if p := result.Produce; p.Records == 0 || p.Bytes/p.Records != 400 || result.Consume.Records != 0 {
			t.Errorf("rate %s: got %d records with %d bytes and %d read, want an average of 400 bytes and none read", rate, p.Records, p.Bytes, result.Consume.Records)
		}
	}
}

// An unwritable output file is reported before the benchmark connects.
func TestBenchChecksOutputFilesFirst(t *testing.T) {
	dir := t.TempDir()
	nowhere, at := filepath.Join(dir, "none", "r"), []string{"bench", "--bootstrap-server", "127.0.0.1:1"}
	for _, arguments := range [][]string{append(at, "--json", nowhere), append(at, "--report", nowhere), append(at, "--hgrm", nowhere), {"bench", "limit", "--workload", "durable-1KB", "--json", nowhere}} {
		if r := odradek(t, "", arguments...); r.code != 2 || !strings.Contains(r.stderr, nowhere) || r.stdout != "" {
			t.Errorf("%v: got %+v, want exit code 2, %q and no output", arguments, r, nowhere)
		}
	}
	odradek(t, "", "bench", "--bootstrap-server", "127.0.0.1:1", "--json", filepath.Join(dir, "r.json"))
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("got the files %v and error %v, want an empty directory", left, err)
	}
}

func TestBenchAwait(t *testing.T) {
	address := ports.Address(t)
	r := mustRun(t, "", "bench", "await", "--stop", "--bootstrap-server", address, "--", os.Args[0], "serve", "--data", t.TempDir(), "--listen", address)
	if ms, err := strconv.ParseFloat(r.lastLine(), 64); err != nil || ms <= 0 {
		t.Errorf("got %q (%v), want a positive number of milliseconds", r.stdout, err)
	}
	if r := odradek(t, "", "bench", "await", "--within", "100ms", "--bootstrap-server", address, "--", "sleep", "60"); r.code != 2 || !strings.Contains(r.stderr, "deadline") {
		t.Errorf("got %+v, want exit code 2 and %q", r, "deadline")
	}
}
