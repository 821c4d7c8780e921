package bench

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestParseStat(t *testing.T) {
	stat := "4711 (a (b) c) S 1 2 3 4 5 6 7 8 9 10 150 50 13 14 20 0 5 0 100 123456 30 18446744073709551615 1 1"
	cpu, rssBytes, err := parseStat([]byte(stat), 4096)
	if cpu != 2*time.Second || rssBytes != 30*4096 || err != nil {
		t.Errorf("got CPU %v, RSS %d, error %v; want 2s, 30 pages and no error", cpu, rssBytes, err)
	}
	for _, bad := range []string{"", "4711 (a", "4711 (a) S 1 2", "1 (a) S 1 2 3 4 5 6 7 8 9 10 x 50 13 14 20 0 5 0 100 123456 30 1"} {
		if _, _, err := parseStat([]byte(bad), 4096); err == nil {
			t.Errorf("%q was accepted, want an error", bad)
		}
	}
}

func TestParseMachine(t *testing.T) {
	busy, idle := parseMachine([]byte("cpu  100 20 30 400 50 6 7 8 90 10\ncpu0 1 1 1 1 1 1 1 1 1 1\n"))
	if busy != 1710*time.Millisecond || idle != 4500*time.Millisecond {
		t.Errorf("got %v busy and %v idle, want 1.71s and 4.5s", busy, idle)
	}
}

func TestUsageOfThisProcess(t *testing.T) {
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		t.Skip("no /proc here")
	}
	before, err := UsageOf([]int{os.Getpid()})
	if err != nil {
		t.Fatal(err)
	}
	// spin until a whole tick is used, which takes longer on a busy machine
	for used := before; used.CPUSeconds == before.CPUSeconds; {
		if used, err = UsageOf([]int{os.Getpid()}); err != nil {
			t.Fatal(err)
		}
	}
	for range 10 {
		if _, err := os.ReadFile("/proc/self/stat"); err != nil {
			t.Fatal(err)
		}
	}
	after, err := UsageOf([]int{os.Getpid(), os.Getpid()})
	if err != nil || before.RSSBytes < 1<<20 || after.CPUSeconds <= 2*before.CPUSeconds || after.RSSBytes < before.RSSBytes*3/2 || after.ReadCalls < 2*before.ReadCalls+20 {
		t.Errorf("usage was %+v, and later %+v with the PID listed twice (error %v); want about double", before, after, err)
	}
	if _, err := UsageOf([]int{1 << 30}); err == nil {
		t.Error("got no error for a process that does not exist")
	}
}

func TestBound(t *testing.T) {
	for _, each := range []struct {
		want string
		rate int
		part Part
	}{
		{"rate", 100, Part{Records: 1000, Seconds: 10, Busy: 1, Cores: 2}},
		{"waiting", 200, Part{Records: 1000, Seconds: 10, Busy: 0.5, Cores: 2}},
		{"client", 0, Part{Seconds: 10, Busy: 0.95, Cores: 2, Client: 10, Broker: Usage{CPUSeconds: 8}}},
		{"client", 0, Part{Seconds: 10, Busy: 0.7, Cores: 2, Client: 9, Threads: 1, Broker: Usage{CPUSeconds: 4}}},
		{"waiting", 0, Part{Seconds: 10, Busy: 0.7, Cores: 2, Client: 9, Threads: 2, Broker: Usage{CPUSeconds: 4}}},
		{"client", 0, Part{Seconds: 10, Busy: 0.84, Cores: 2, Client: 17, Threads: 16}},
		{"broker", 0, Part{Seconds: 10, Busy: 0.95, Cores: 2, Client: 8, Broker: Usage{CPUSeconds: 10}}},
		{"others", 0, Part{Seconds: 10, Busy: 0.95, Cores: 2, Client: 5, Broker: Usage{CPUSeconds: 2}}},
	} {
		if got := each.part.bound(each.rate); got != each.want {
			t.Errorf("%+v: %s, want %s", each.part, got, each.want)
		}
	}
}

func TestLine(t *testing.T) {
	produced := newRecorder()
	for ms := range 1000 {
		produced.timed(512<<20/1000, time.Duration(ms+1)*time.Millisecond, time.Now())
	}
	r := &Result{Produce: Part{Bytes: 512 << 20, Records: 1000, Seconds: 2}, Consume: Part{Bytes: 512 << 20, Records: 1000, Seconds: 1}}
	r.latencies(produced, newRecorder())
	want := "produced_per_s=500 produced_mib_per_s=256.0 consumed_mib_per_s=512.0 p50_ms=500.2 p99_ms=990.2 p999_ms=999.4"
	if got := r.Line(); got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
	r.Broker = Usage{CPUSeconds: 3, RSSBytes: 100 << 20}
	if got := r.Line(); got != want+" broker_cpu_s_per_gib=6.00 broker_rss_mib=100" {
		t.Errorf("Line() = %q, want the brokers' CPU time and memory after %q", got, want)
	}
	var text bytes.Buffer
	if err := r.Histograms(func(string) (io.WriteCloser, error) { return nopCloser{&text}, nil }); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(text.String(), "#[Max     =") || strings.Count(text.String(), "1/(1-Percentile)") != 1 {
		t.Errorf("want one histogram in HdrHistogram's text format, got: %s", text.String())
	}
}

type nopCloser struct{ io.Writer }

func (nopCloser) Close() error { return nil }

func TestPresets(t *testing.T) {
	if len(Presets()) < 5 {
		t.Fatalf("got presets %v, want at least 5", Presets())
	}
	for _, name := range Presets() {
		if w, err := Preset(name); err != nil || w.Name != name {
			t.Errorf("preset %s: got name %q and error %v, want its own name and no error", name, w.Name, err)
		}
	}
	if _, err := Preset("nothing"); err == nil || !strings.Contains(err.Error(), "default") {
		t.Errorf("unknown preset: got error %v, want one that lists the presets", err)
	}
}

func TestManualListsEveryFieldOfAWorkload(t *testing.T) {
	page, err := os.ReadFile("../docs/benchmarks.md")
	if err != nil {
		t.Fatal(err)
	}
	for field := range reflect.TypeFor[Workload]().Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "-" && !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("docs/benchmarks.md lacks the field %s", name)
		}
	}
}

func TestInvalidWorkloadsAreRejected(t *testing.T) {
	for _, text := range []string{
		"", "{}", `{"records": 1, "rekords": 2}`, `{"records": 1, "acks": "2"}`, `{"records": -1}`, `{"seconds": 1, "client": "raw"}`,
		`{"records": 1, "compressible": 1.5}`, `{"records": 1, "record_bytes": 10, "record_bytes_max": 5}`,
		`{"records": 1, "client": "batches", "rate": 5}`, `{"records": 1, "record_bytes": 5, "record_sizes": [{"bytes": 1, "share": 1}]}`,
		`{"records": 1, "record_sizes": [{"bytes": 1}]}`, `{"records": 1, "record_sizes": [{"bytes": -1, "share": 1}]}`, `{"records": 1, "key_skew": 1}`,
		`{"records": 1, "transaction_records": 5, "acks": "1"}`, `{"records": 1, "backlog_seconds": 1}`, `{"seconds": 1, "read": "beside", "backlog_seconds": 1}`, `{"records": 1, "rate": -5}`,
		`{"records": 1, "cold_backlog": true, "read": "no"}`, `{"records": 1, "cold_backlog": true, "read": "beside"}`,
		`{"records": 1, "topics": -1}`, `{"records": 1, "partitions": -1}`, `{"records": 1, "producers": -1}`, `{"records": 1, "consumers": -1}`, `{"records": 1, "seconds": -1}`,
		`{"records": 1, "max_fetch_bytes": -1}`, `{"records": 1, "batch_bytes": -1}`, `{"records": 1, "replication_factor": -2}`, `{"records": 1} {"records": 2}`, `{"records": 1} and more`,
	} {
		if _, err := ParseWorkload([]byte(text)); err == nil {
			t.Errorf("%s was accepted, want an error", text)
		}
	}
}

// Values carry their intended send time, and any corruption is detected.
func TestPayload(t *testing.T) {
	for _, w := range []Workload{{RecordBytes: 100}, {RecordBytes: 5}, {RecordBytes: 0}, {RecordBytes: 50, RecordBytesMax: 500, Keys: 7, Compressible: 0.5}, {RecordSizes: []SizeShare{{20, 3}, {300, 1}}}, {RecordBytes: 5, RecordBytesMax: 50}} {
		p := newPayload(w)
		for sequence := range uint64(1000) {
			intended := p.began.Add(time.Duration(sequence) * time.Millisecond)
			value := p.value(nil, sequence, intended)
			number, got, stamped, err := p.stamp(value, true)
			if err != nil || stamped != (p.sizeMin >= stampBytes) || stamped && (!got.Equal(intended) || number != sequence) || len(value) != p.size(sequence) {
				t.Fatalf("workload %+v, value %d: got time %v, stamped %v, error %v; want the stamp that was written", w, sequence, got, stamped, err)
			}
			if len(value) <= stampBytes {
				continue
			}
			value[stampBytes+rand.IntN(len(value)-stampBytes)] ^= 1
			if _, _, _, err := p.stamp(value, true); err == nil {
				t.Fatalf("workload %+v: value %d with a flipped bit was accepted", w, sequence)
			}
			if _, _, _, err := p.stamp(value[:len(value)-1], false); err == nil && w.RecordBytesMax == 0 {
				t.Fatalf("workload %+v: truncated value %d was accepted", w, sequence)
			}
		}
	}
}

// Sizes and keys follow the requested distributions.
func TestSizeAndKeyDistributions(t *testing.T) {
	const n = 100_000
	p := newPayload(Workload{RecordSizes: []SizeShare{{1000, 1}, {100, 9}}, Keys: 100, KeySkew: 1})
	sizes, keys := map[int]int{}, map[string]int{}
	for sequence := range uint64(n) {
		sizes[p.size(sequence)]++
		keys[string(p.key(nil, sequence))]++
	}
	if p.sizeMin != 100 || p.sizeMax != 1000 || len(sizes) != 2 || sizes[1000] < n*9/100 || sizes[1000] > n*11/100 {
		t.Errorf("got sizes %v in the range %d to %d, want 100 and 1000, with a tenth at 1000", sizes, p.sizeMin, p.sizeMax)
	}
	// The 100th harmonic number is 5.19, so the first key has a share of 0.193, and the tenth a
	// tenth of that.
	if len(keys) != 100 || keys["key-0"] < n*18/100 || keys["key-0"] > n*21/100 || keys["key-9"] < n*15/1000 || keys["key-9"] > n*24/1000 {
		t.Errorf("got %d keys, the first %d times and the tenth %d times; want 100 keys with shares of 0.193 and 0.019", len(keys), keys["key-0"], keys["key-9"])
	}
}

// A late consumer has caught up when it has read everything that was written before the previous
// sample.
func TestCatchUpTime(t *testing.T) {
	var c catchUp
	at := func(s int) time.Time { return time.Unix(int64(s), 0) }
	c.sample(500, 0, at(1))
	if backlog, took := c.result(at(2)); backlog != 0 || took != 0 {
		t.Errorf("without a backlog: got %d records and %v s, want zeros", backlog, took)
	}
	c.start(1000, 2000, at(10))
	c.sample(2200, 1500, at(11))
	c.sample(2400, 2199, at(12))
	c.sample(2600, 2400, at(13))
	c.sample(2800, 2500, at(14)) // falls behind again
	if backlog, took := c.result(at(20)); backlog != 1000 || took != 3 {
		t.Errorf("got a backlog of %d and %v s, want 1000 and 3 s", backlog, took)
	}
	c.caughtUpAt = time.Time{}
	if _, took := c.result(at(20)); took != 10 {
		t.Errorf("caught up only at the end: got %v s, want 10 s", took)
	}
}

func TestMakeBatchAndCountRecords(t *testing.T) {
	p := newPayload(Workload{RecordBytes: 100})
	batch, records, err := makeBatch(p, 10_000)
	if err != nil || records < 80 || len(batch) > 10_000 {
		t.Fatalf("got %d records in %d bytes (error %v), want at least 80 in at most 10000", records, len(batch), err)
	}
	var decoded kmsg.RecordBatch
	if err := decoded.ReadFrom(batch); err != nil || int(decoded.NumRecords) != records || int(decoded.LastOffsetDelta) != records-1 {
		t.Fatalf("decoded %+v (error %v), want counts that match the records", decoded, err)
	}
	rest := decoded.Records
	for i := range records {
		var record kmsg.Record
		if err := record.ReadFrom(rest); err != nil || int(record.OffsetDelta) != i || len(record.Value) != 100 {
			t.Fatalf("record %d: got %+v (error %v), want that offset delta and a value of 100 bytes", i, record, err)
		}
		rest = rest[len(record.AppendTo(nil)):]
	}
	if len(rest) > 0 {
		t.Errorf("got %d trailing bytes after the records, want none", len(rest))
	}
	two := append(bytes.Clone(batch), batch...)
	got, next, err := countRecords(append(two, batch[:100]...), 0, batchCRC(batch), true)
	if err != nil || got != int64(2*records) || next != int64(records) {
		t.Errorf("got %d records and next offset %d (error %v), want %d and %d", got, next, err, 2*records, records)
	}
	two[len(two)-1] ^= 1
	if _, _, err := countRecords(two, 0, batchCRC(batch), true); err == nil {
		t.Error("a batch with a flipped bit was accepted")
	}
	if _, _, err := countRecords(batch, 0, batchCRC(batch)+1, true); err == nil {
		t.Error("a batch with an unexpected CRC was accepted")
	}
}
