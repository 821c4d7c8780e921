package benchmark

import (
	"io"
	"strings"
	"testing"

	"odradek/bench"
)

func TestProducerSettingsOverrideTheWorkload(t *testing.T) {
	w := bench.Workload{RecordBytes: 100, Acks: "1", LingerMs: 5, Compression: "lz4"}
	var out strings.Builder
	err := applyProducerSettings(&w, map[string]string{"acks": "-1", "linger.ms": "0 ", "batch.size": "65536", "compression.type": "ZSTD", "buffer.memory": "1"}, &out)
	if err != nil || w.Acks != "all" || w.LingerMs != 0 || w.BatchBytes != 65536 || w.Compression != "zstd" {
		t.Errorf("got %+v and error %v", w, err)
	}
	if !strings.Contains(out.String(), "linger.ms=0") || !strings.Contains(out.String(), "warning: buffer.memory") || len(w.Notes) != 1 {
		t.Errorf("got the output %q and the notes %q", out.String(), w.Notes)
	}
}

func TestBatchSizeAdmitsTheLargestRecord(t *testing.T) {
	w := bench.Workload{RecordSizes: []bench.SizeShare{{Bytes: 50_000, Share: 1}}}
	if err := applyProducerSettings(&w, map[string]string{"batch.size": "16384"}, io.Discard); err != nil || w.BatchBytes <= 50_000 {
		t.Errorf("got batches of %d bytes and error %v", w.BatchBytes, err)
	}
}

func TestInvalidProducerSettingIsNamed(t *testing.T) {
	if err := applyProducerSettings(&bench.Workload{}, map[string]string{"linger.ms": "5ms"}, io.Discard); err == nil || !strings.Contains(err.Error(), "linger.ms") {
		t.Errorf("got error %v", err)
	}
}
