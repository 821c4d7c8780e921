package exporter

import (
	"os"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// diskCounters are the metrics of diskCollector, by their field in /proc/self/io.
var diskCounters = map[string]*prometheus.Desc{
	"read_bytes":  prometheus.NewDesc("process_disk_read_bytes_total", "Bytes that the process has read from storage devices, without hits in the page cache.", nil, nil),
	"write_bytes": prometheus.NewDesc("process_disk_written_bytes_total", "Bytes that the process has caused to be written to storage devices.", nil, nil),
}

// diskCollector reports the process's disk I/O as Linux accounts for it. It reports nothing on a
// system that has no such file.
type diskCollector struct{ path string }

func (c diskCollector) Describe(to chan<- *prometheus.Desc) {
	for _, description := range diskCounters {
		to <- description
	}
}

func (c diskCollector) Collect(to chan<- prometheus.Metric) {
	text, err := os.ReadFile(c.path)
	if err != nil {
		return
	}
	for line := range strings.Lines(string(text)) {
		field, number, _ := strings.Cut(line, ":")
		bytes, err := strconv.ParseUint(strings.TrimSpace(number), 10, 64)
		if description := diskCounters[field]; description != nil && err == nil {
			to <- prometheus.MustNewConstMetric(description, prometheus.CounterValue, float64(bytes))
		}
	}
}
