package benchmark

import (
	"fmt"
	"io"
	"strings"

	"odradek/bench"
)

// unsupportedProducerKeys affect a producer's performance, and have no equivalent in a workload.
var unsupportedProducerKeys = []string{
	"buffer.memory", "compression.gzip.level", "compression.lz4.level", "compression.zstd.level", "enable.idempotence",
	"max.in.flight.requests.per.connection", "max.request.size", "partitioner.class", "transactional.id",
}

// applyProducerSettings overrides a workload with the producer keys of a client configuration, and reports
// each to out.
func applyProducerSettings(w *bench.Workload, settings map[string]string, out io.Writer) error {
	var used []string
	for _, key := range bench.ProducerKeys {
		text, set := settings[key]
		if !set {
			continue
		}
		if err := w.Set(key, text); err != nil {
			return fmt.Errorf("client configuration: %w", err)
		}
		value := w.Setting(key)
		if key == "batch.size" && w.FitBatch() {
			value = w.Setting(key) + " (raised for the largest record)"
		}
		used = append(used, key+"="+value)
	}
	if len(used) > 0 {
		fmt.Fprintln(out, "from the client configuration:", strings.Join(used, ", "))
	}
	for _, key := range unsupportedProducerKeys {
		if _, set := settings[key]; set {
			note := key + " of the client configuration is not honoured"
			w.Notes = append(w.Notes, note)
			fmt.Fprintln(out, "warning:", note)
		}
	}
	return nil
}
