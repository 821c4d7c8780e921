package browse

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/admin/serde"
)

func TestSearchCountsUndecodedRecords(t *testing.T) {
	kafka := client(t, brokertest.Start(t, brokertest.Topic("t", 1)))
	framed, integer := []byte{0, 0, 0, 0, 1, 2}, []byte{0, 0, 0, 0, 1, 2, 3, 4}
	produce(t, kafka, &kgo.Record{Topic: "t", Key: integer, Headers: []kgo.RecordHeader{{Key: "h", Value: framed}}},
		&kgo.Record{Topic: "t", Key: framed, Value: framed}, &kgo.Record{Topic: "t", Value: framed})
	topic := open(t, kafka)
	for problem, decoder := range map[string]Decoder{
		errNoRegistry.Error(): nil,
		"truncated": func(*kgo.Record, serde.Part) (serde.Decoded, error) {
			return serde.Decoded{Language: "Avro"}, errors.New("truncated")
		},
	} {
		for filter, want := range map[Filter]int64{{Text: "x"}: 2, {Field: "x"}: 2, {Text: "x", In: "key"}: 1} {
			s, err := NewSearch(filter, View{Schemas: decoder})
			testutil.Must(t, err)
			var got Progress
			s.Limit, s.Progress = 10, func(p Progress) error { got = p; return nil }
			_, err = topic.Run(t.Context(), startAt(t, topic.Oldest), s)
			if err != nil || got.Undecoded != want || got.Problem != "partition 0, offset 1: "+problem {
				t.Errorf("%+v: got %+v and error %v, want %d undecoded records with the reason %q", filter, got, err, want, problem)
			}
		}
	}
}

func TestExportNamesProtobufMessages(t *testing.T) {
	kafka := client(t, brokertest.Start(t, brokertest.Topic("t", 1)))
	produce(t, kafka, &kgo.Record{Topic: "t", Key: []byte("K"), Value: []byte("V")})
	view := View{Schemas: func(r *kgo.Record, part serde.Part) (serde.Decoded, error) {
		return serde.Decoded{JSON: []byte("{}"), Message: string(part.Of(r))}, nil
	}}
	topic, file := open(t, kafka), new(strings.Builder)
	testutil.Must(t, topic.Export(t.Context(), startAt(t, topic.Oldest), view, nil, file))
	if want := `"key_message":"K","value_message":"V"`; !strings.Contains(file.String(), want) {
		t.Errorf("got the export %s, want it to contain %s", file, want)
	}
}
