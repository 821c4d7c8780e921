package exporter

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestDiskCountersComeFromTheKernelsFile(t *testing.T) {
	path, registry := filepath.Join(t.TempDir(), "io"), prometheus.NewPedanticRegistry()
	registry.MustRegister(diskCollector{path})
	check := func(want map[string]float64) {
		t.Helper()
		families, err := registry.Gather()
		got := map[string]float64{}
		for _, family := range families {
			got[family.GetName()] = family.GetMetric()[0].GetCounter().GetValue()
		}
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("got %v and error %v, want %v", got, err, want)
		}
	}
	check(nil)
	if err := os.WriteFile(path, []byte("rchar: 1\nread_bytes: 4096\nwrite_bytes: 8192\ncancelled_write_bytes: 2\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	check(map[string]float64{"process_disk_read_bytes_total": 4096, "process_disk_written_bytes_total": 8192})
}
