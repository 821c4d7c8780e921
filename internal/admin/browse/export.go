package browse

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"odradek/broker/protocol/recordsize"
	"odradek/internal/admin/recordtext"
	"odradek/internal/admin/serde"
)

// exportedMax is the size of the largest record that is exported, in bytes after decoding. JSON
// escaping can make the exported line six times as long.
const exportedMax = 8 << 20

// largeExportBatch is the equivalent of the largeBatch semaphore for exports. It is separate
// because an export holds it while waiting for the browser to read, which must not delay searches.
var largeExportBatch = semaphore.NewWeighted(1)

// Export writes the records from a position onward to out, in the format of `odradek consume
// --output json`. If matches is not nil, only matching records are written. Keys and values that
// have a schema are decoded. Each partition's records are in order. Aborted records are left out,
// because an import would commit them. A record that is pending or too large is represented by a
// line with the field "error".
func (t *Topic) Export(ctx context.Context, from *Position, v View, matches func(*kgo.Record) bool, out io.Writer) error {
	var line []byte
	return t.read(ctx, from.Left, func(b batch) error {
		omit := func(offset int64, reason string) error {
			return json.NewEncoder(out).Encode(map[string]any{"topic": b.topic, "partition": b.partition, "offset": offset, "error": reason})
		}
		visit := func(r *kgo.Record, outcome Outcome) (err error) {
			if outcome == Aborted || matches != nil && !matches(r) {
				return nil
			}
			if outcome == Pending {
				return omit(r.Offset, "its transaction, or an earlier one, was still open")
			}
			var messages recordtext.Decoding
			r.Key, messages.KeyMessage, messages.KeySchema = v.exportable(r, serde.Key)
			r.Value, messages.ValueMessage, messages.ValueSchema = v.exportable(r, serde.Value)
			if recordsize.Of(r) > exportedMax {
				return omit(r.Offset, fmt.Sprintf("the record is larger than %d MiB; use odradek consume", exportedMax>>20))
			}
			line = recordtext.AppendJSON(line[:0], r, messages)
			_, err = out.Write(line)
			return err
		}
		return b.each(ctx, largeExportBatch, visit, func(offsets Range) error {
			return omit(offsets.From, tooLarge(b.partition, offsets).Error())
		})
	})
}
