package services

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
)

const identified = `services:
  a: {package: .}
inputs:
  - {topic: orders, count: 2, key: !!binary /wA=, value: "v{n}", headers: {order-id: "o-{n}"}}
  - {topic: users, file: users.jsonl, headers: {source: test, n: "{n}"}}
pipelines:
  - from: {topic: orders, id: header.order-id, match: 'o-(\d+)', where: {value.state: "paid, in full", value.void: "null"}}
    to: [{topic: payments, id: value.order.id, match: '\xff(.+)'}, audit]
    or: {topic: rejected, match: "[0-9]+"}
    guarantees: [at-least-once]
`

const identifiedRecords = `{"key":"a","value_base64":"AP97bn0=","headers":{"source":"file"}}
{"key_base64":"/w==","value_base64":""}
`

func TestIDsFiltersAndBinaryInputsSurviveASavedPlan(t *testing.T) {
	file, err := readFiles(identified, identifiedRecords)
	testutil.Must(t, err)
	plan, err := file.Plan(chaos.DrawUnfocused(1, chaos.RunDefault), Overrides{})
	testutil.Must(t, err)
	var saved bytes.Buffer
	testutil.Must(t, chaos.WritePlan(&saved, plan))
	plan, err = chaos.ReadPlan(&saved)
	testutil.Must(t, err)

	var records []string
	for _, in := range plan.App.Inputs {
		for i := range in.Len() {
			key, value := in.Record(i)
			records = append(records, fmt.Sprintf("%x %x tombstone=%t %v", key, value, value == nil, in.RecordHeaders(i)))
		}
	}
	if want := []string{
		"ff00 7631 tombstone=false map[order-id:o-1]", "ff00 7632 tombstone=false map[order-id:o-2]",
		"61 00ff7b6e7d tombstone=false map[n:1 source:file]", "ff  tombstone=false map[n:2 source:test]",
	}; !reflect.DeepEqual(records, want) {
		t.Errorf("got the records %q, want %q", records, want)
	}

	payments := chaos.Pipeline{
		From: "orders", FromID: "header.order-id", FromWhere: chaos.Filter{"value.state": "paid, in full", "value.void": "null"},
		To: "payments", ToID: "value.order.id", Or: []chaos.End{{Topic: "rejected", Match: "[0-9]+"}}, Guarantees: []chaos.Guarantee{chaos.AtLeastOnce},
		FromMatch: `o-(\d+)`, ToMatch: `\xff(.+)`,
	}
	audit := payments
	audit.To, audit.ToID, audit.ToMatch = "audit", "", ""
	if want := []chaos.Pipeline{payments, audit}; !reflect.DeepEqual(plan.App.Pipelines, want) || len(plan.App.Topics) != 5 {
		t.Errorf("got the pipelines %v and the topics %v, want %v and five topics", plan.App.Pipelines, plan.App.Topics, want)
	}
	if again, err := ParsePipelines(payments.String()); err != nil || !reflect.DeepEqual(again, []chaos.Pipeline{payments}) {
		t.Errorf("%s was parsed as %v with the error %v, want the same pipeline", payments, again, err)
	}
}

func TestInvalidMatchIsRejected(t *testing.T) {
	for match, want := range map[string]string{`'('`: "match must be a regular expression", `"\xff"`: "match must be ASCII"} {
		_, err := readFiles(strings.Replace(identified, `"[0-9]+"`, match, 1), identifiedRecords)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", match, err, want)
		}
	}
}

// Advice and replay commands print pipelines, so each must be accepted as it is printed.
func FuzzParsePipelines(f *testing.F) {
	f.Add("orders:payments:at-least-once")
	f.Add(`{from: {topic: "null", where: {"header.a b": "é\t"}}, to: [b, {topic: "-", id: key.id}], or: [c], guarantees: [in-order]}`)
	f.Add("{")
	f.Fuzz(func(t *testing.T, text string) {
		pipelines, err := ParsePipelines(text)
		if err != nil {
			return
		}
		for _, p := range pipelines {
			if again, err := ParsePipelines(p.Entry()); err != nil || len(again) != 1 || again[0].Entry() != p.Entry() {
				t.Errorf("%s was parsed as %v with the error %v, want the same pipeline", p.Entry(), again, err)
			}
		}
	})
}
