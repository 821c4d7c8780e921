package traffic

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRecordsKeepTheirHeaders(t *testing.T) {
	record := kmsg.Record{Headers: []kmsg.Header{{Key: "id", Value: []byte("7")}, {Key: "empty"}}}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	b := &batch{RecordBatch: kmsg.RecordBatch{NumRecords: 1, Records: record.AppendTo(nil)}}
	records, err := NewObserver(Config{}).records(b, func(int) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	got := ""
	for name, value := range records[0].Headers.All() {
		got += fmt.Sprintf("%s=%s;", name, value)
	}
	if want := "id=7;empty=;"; got != want {
		t.Errorf("got the headers %q, want %q", got, want)
	}
}
