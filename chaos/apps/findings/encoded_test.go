package findings

import (
	"errors"
	"testing"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// encoded gives a record a binary value that decodes to text. An empty text is an error.
func encoded(text string) option {
	return func(a *attempt) {
		r := &a.Records[0]
		r.Value = []byte("\x00\x00\x00\x00\x01\xfe" + text)
		if r.MarkEncoded(); text == "" {
			r.Decoded.Value.Err = errors.New("schema 1 not found")
		} else {
			*r.Decoded.Value = traffic.Decoding{JSON: []byte(text), Done: true}
		}
	}
}

func TestPipelineWithEncodedValues(t *testing.T) {
	deliver := func(outputs ...option) func(*run) {
		return func(r *run) {
			r.input("a", "b")
			r.fetch("app-1", orders0, 0, 2)
			for _, output := range outputs {
				r.produce("app-1", payments0, "", output)
			}
		}
	}
	a, b := encoded(`{"order":{"id":"a"}}`), encoded(`{"order":{"id":"b"}}`)
	runPipelineCases(t, pipeline("orders", "payments", "value.order.id", chaos.ExactlyOnce), true, []checkCase{
		{"correct", "", "judged 2 of 2", deliver(a, b)},
		{"a batch", "", "judged 2 of 2", deliver(encoded(`{"order":[{"id":"a"},{"id":"b"}]}`))},
		{"lost", PipelineMissing, `key "b"`, deliver(a)},
		{"an undecodable output is no loss", "unknown", "value.order.id: schema 1 not found", deliver(a, encoded(""))},
		{"an undecodable output may be a duplicate", "unknown", "payments/0@2 cannot be decoded", deliver(a, b, encoded(""))},
		{"JSON needs no registry", "", "judged 2 of 2", deliver(a, func(a *attempt) {
			a.Records[0].Value = []byte("\x00\x00\x00\x00\x09" + `{"order":{"id":"b"}}`)
			a.Records[0].MarkEncoded()
		})},
	})
	runPipelineCases(t, pipeline("orders", "payments", "", chaos.AtLeastOnce), true, []checkCase{{"advice", "unknown", "id: value.order.id", deliver(a, b)}})
}

func TestUndecodedInputIsAwaited(t *testing.T) {
	r := newRun()
	r.produce(traffic.InputClient, orders0, "a", encoded(`{"id":"a"}`))
	r.output("app-1", "a")
	byField := pipeline("orders", "payments", "", chaos.AtLeastOnce)
	byField[0].FromID = "value.id"
	if !Settled(&r.Log, byField, r.now+QuietTime) {
		t.Error("the run is not settled although its input has an output")
	}
	r.produce(traffic.InputClient, orders0, "a", encoded(""))
	if Settled(&r.Log, byField, r.now+QuietTime) {
		t.Error("the run is settled although the ID of an input is not known")
	}
}
