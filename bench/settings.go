package bench

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// ProducerKeys are the keys of Kafka's producer that have an equivalent in a workload.
var ProducerKeys = []string{"acks", "batch.size", "compression.type", "linger.ms"}

// SettingKeys are all keys that [Workload.Set] accepts.
var SettingKeys = append(slices.Clip(ProducerKeys), "partitions", "record.size")

// Set changes the field that one of SettingKeys stands for. [Workload.Checked] validates names of codecs
// and values of acks.
func (w *Workload) Set(key, text string) error {
	value := strings.ToLower(strings.TrimSpace(text))
	n, err := strconv.ParseUint(value, 10, 31)
	switch {
	case !slices.Contains(SettingKeys, key):
		return fmt.Errorf("unknown setting %q: must be one of %s", key, strings.Join(SettingKeys, ", "))
	case value == "":
		return fmt.Errorf("%s has no value", key)
	case key == "acks" && value == "-1":
		w.Acks = "all"
	case key == "acks":
		w.Acks = value
	case key == "compression.type":
		w.Compression = value
	case err != nil:
		return fmt.Errorf("%s must be a non-negative number, got %q", key, text)
	case key == "linger.ms":
		w.LingerMs = int(n)
	case key == "batch.size":
		w.BatchBytes = max(int32(n), batchOverhead)
	case key == "partitions" && n == 0:
		return fmt.Errorf("%s must be positive, got %q", key, text)
	case key == "partitions":
		w.Partitions = int32(n)
	case w.Sample != nil:
		return fmt.Errorf("%s can't be set for a sample, whose records have their own sizes", key)
	default:
		w.RecordBytes, w.RecordBytesMax, w.RecordSizes = int(n), 0, nil
	}
	return nil
}

// Setting returns the value of one of SettingKeys.
func (w Workload) Setting(key string) string {
	return fmt.Sprint(map[string]any{
		"acks": w.Acks, "batch.size": w.BatchBytes, "compression.type": w.Compression, "linger.ms": w.LingerMs,
		"partitions": w.Partitions, "record.size": w.MeanBytes(),
	}[key])
}

// batchOverhead exceeds the bytes of a batch with one record, apart from its value. It is also the client's
// smallest limit for a batch.
const batchOverhead = 512

// FitBatch raises the batch size so that the largest record fits, and reports whether it had to. Kafka's
// producer sends a larger record in a batch of its own, whereas franz-go would reject it.
func (w *Workload) FitBatch() (raised bool) {
	largest := max(w.RecordBytes, w.RecordBytesMax)
	for _, size := range w.RecordSizes {
		largest = max(largest, size.Bytes)
	}
	if w.Sample != nil {
		largest = w.Sample.LargestBytes
	}
	before := w.BatchBytes
	w.BatchBytes = max(before, int32(largest+batchOverhead))
	return w.BatchBytes > before
}
