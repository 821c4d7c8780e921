package benchmark

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"odradek/bench"
)

// batchOverhead exceeds the bytes of a batch with one record, apart from its value. It is also the client's
// smallest limit for a batch.
const batchOverhead = 512

// unsupportedProducerKeys affect a producer's performance, and have no equivalent in a workload.
var unsupportedProducerKeys = []string{
	"buffer.memory", "compression.gzip.level", "compression.lz4.level", "compression.zstd.level", "enable.idempotence",
	"max.in.flight.requests.per.connection", "max.request.size", "partitioner.class", "transactional.id",
}

// applyProducerSettings overrides a workload with the producer keys of a client configuration, and reports
// each to out.
func applyProducerSettings(w *bench.Workload, settings map[string]string, out io.Writer) error {
	var used []string
	for _, key := range []string{"acks", "batch.size", "compression.type", "linger.ms"} {
		text, set := settings[key]
		if !set {
			continue
		}
		value := strings.ToLower(strings.TrimSpace(text))
		n, err := strconv.ParseUint(value, 10, 31)
		switch {
		case key == "acks" && value == "-1":
			w.Acks = "all"
		case key == "acks":
			w.Acks = value
		case key == "compression.type":
			w.Compression = value
		case err != nil:
			return fmt.Errorf("client configuration: %s must be a non-negative number, got %q", key, text)
		case key == "linger.ms":
			w.LingerMs = int(n)
		default:
			// Kafka's producer sends a larger record in a batch of its own, whereas franz-go would reject it.
			if w.BatchBytes = max(int32(n), int32(largestRecord(w)+batchOverhead)); w.BatchBytes > int32(n) {
				value = fmt.Sprintf("%d (raised for the largest record)", w.BatchBytes)
			}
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

func largestRecord(w *bench.Workload) int {
	largest := max(w.RecordBytes, w.RecordBytesMax)
	for _, size := range w.RecordSizes {
		largest = max(largest, size.Bytes)
	}
	return largest
}
