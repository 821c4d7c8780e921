package findings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func header(name, text string) option {
	return func(a *attempt) {
		a.Records[0].Headers = kbin.AppendVarintString(kbin.AppendVarintString(a.Records[0].Headers, name), text)
	}
}

// orders produces inputs that share a key, and differ in the member "id" of their values.
func (r *run) orders(states ...string) {
	for i, state := range states {
		r.produce(traffic.InputClient, orders0, "customer", idempotent, value(fmt.Sprintf(`{"order":{"id":%d},"state":%q}`, i+1, state)))
	}
	r.fetch("app-1", orders0, 0, int64(len(states)))
}

// pay produces outputs that differ only in a header.
func (r *run) pay(p traffic.Partition, ids ...string) {
	for _, id := range ids {
		r.produce("app-1", p, "", header("order-id", id))
	}
}

func TestInputsThatCannotBeJudgedDoNotPass(t *testing.T) {
	runCases(t, "at-least-once", []checkCase{
		{"all are judged", "", "judged 2 of 2 inputs of pipeline orders:payments:at-least-once", func(r *run) {
			r.consumeAB()
			r.output("app-1", "a", "b")
		}},
		{"one output for a shared key", "unknown", "the key is not unique in 2 of the 3 inputs; the records match if you declare the pipeline as " +
			"{from: {topic: orders, id: value.order.id}, to: {topic: payments, id: value.order.id}, guarantees: [at-least-once]} judged 1 of 3", func(r *run) {
			r.orders("paid", "paid", "paid")
			r.produce("app-1", payments0, "customer", value(`{"order":{"id":1},"state":"paid"}`))
		}},
		{"a shared key with copied values", "", "judged 2 of 2", func(r *run) {
			for _, text := range []string{"1", "2"} {
				r.produce("input", orders0, "a", value(text))
				r.produce("app-1", payments0, "a", value(text))
			}
		}},
		{"an upstream service repeats a record with a new timestamp", "", "judged 2 of 2", func(r *run) {
			r.produce("app-2", orders0, "a", value("at 12:00"))
			r.kill("app-2")
			r.produce("app-2", orders0, "a", value("at 12:01"))
			r.output("app-1", "a")
		}},
		{"inputs without a key", "unknown", "there is no key in 1 of the 2 inputs", func(r *run) {
			r.input("a", "")
			r.output("app-1", "a")
		}},
		{"the ID moves to a header", "unknown", "{from: {topic: orders, id: value.order.id}, to: {topic: payments, id: header.order-id}, guarantees", func(r *run) {
			r.orders("paid", "paid")
			r.pay(payments0, "1", "2")
		}},
		{"an undeclared dead-letter topic", PipelineMissing, "app-1 wrote it to invoices/0@0 instead. If that is intended, as for a dead-letter topic, " +
			"declare the pipeline as {from: orders, to: payments, or: [invoices], guarantees: [at-least-once]}", func(r *run) {
			r.consumeAB()
			r.produce("app-1", invoices0, "a")
			r.output("app-1", "b")
			r.commit("app-1", orders0, 2)
		}},
		{"an audit topic is no dead-letter topic", PipelineMissing, "never sent an output for it", func(r *run) {
			r.consumeAB()
			r.produce("app-1", invoices0, "a")
			r.produce("app-1", invoices0, "b")
			r.output("app-1", "b")
			r.commit("app-1", orders0, 2)
		}},
	})
}

var byFields = chaos.Pipeline{
	From: "orders", FromID: "value.order.id", FromWhere: chaos.Filter{"value.state": "paid"}, To: "payments", ToID: "header.order-id",
	Or: []chaos.End{{Topic: "invoices", ID: "header.order-id"}}, Guarantees: []chaos.Guarantee{chaos.ExactlyOnce, chaos.InOrder},
}

func TestPipelineWithFieldsFilterAndAlternative(t *testing.T) {
	runPipelineCases(t, []chaos.Pipeline{byFields}, true, []checkCase{
		{"correct", "", "judged 3 of 3", func(r *run) {
			r.orders("paid", "void", "paid", "paid")
			r.pay(payments0, "1", "4")
			r.pay(invoices0, "3")
		}},
		{"missing", PipelineMissing, `value.order.id "2" (orders/0@1) never reached payments or invoices`, func(r *run) {
			r.orders("paid", "paid", "paid")
			r.pay(payments0, "1", "3")
		}},
		{"in both alternatives", PipelineDuplicate, "wrote both payments/0@1 and invoices/0@0", func(r *run) {
			r.orders("paid", "paid")
			r.pay(payments0, "1", "2")
			r.pay(invoices0, "2")
		}},
		{"swapped", PipelineReordered, `value.order.id "1" (orders/0@0) precedes value.order.id "2"`, func(r *run) {
			r.orders("paid", "paid")
			r.pay(payments0, "2", "1")
		}},
		{"everything is rejected", "unknown", "none reached payments", func(r *run) {
			r.orders("paid", "paid")
			r.pay(invoices0, "1", "2")
		}},
		{"the filter excludes everything", "unknown", "no record of orders passes the filter", func(r *run) { r.orders("void") }},
	})
}

func TestRunSettlesOnFieldsAndAlternatives(t *testing.T) {
	p := byFields
	p.Guarantees = []chaos.Guarantee{chaos.AtLeastOnce}
	r := newRun()
	r.orders("paid", "void", "paid")
	r.pay(payments0, "1")
	if Settled(&r.Log, []chaos.Pipeline{p}, r.now+QuietTime) {
		t.Error("the run has settled, although an input has no output")
	}
	if r.pay(invoices0, "3"); !Settled(&r.Log, []chaos.Pipeline{p}, r.now+QuietTime) {
		t.Error("the run has not settled, although every selected input has an output")
	}
}

func TestFieldText(t *testing.T) {
	r := traffic.Record{Key: []byte(`{"id":"k"}`), Value: []byte("\x00\x00\x00\x00\x07" + `{"a":{"id":9007199254740993},"s":"\u00e9","none":null}`)}
	for field, want := range map[chaos.Field]string{
		"key": `{"id":"k"}`, "key.id": "k", "value.a.id": "9007199254740993", "value.s": "é", "value.none": "", "value.s.x": "", "header.id": "",
	} {
		if got := FieldText(field, r); got != want {
			t.Errorf("%s: got %q, want %q", field, got, want)
		}
	}
}

// A suggested field must have the same text when it is declared.
func FuzzFields(f *testing.F) {
	f.Add([]byte("k"), []byte(`{"a":{"b":1,"c":"x"},"d.e":2}`), []byte("\x04id\x027\x04id\x028\xff"))
	f.Fuzz(func(t *testing.T, key, value, headers []byte) {
		r := traffic.Record{Key: key, Value: value, Headers: headers}
		for field, want := range allFields(r) {
			if got := FieldText(field, r); got != want {
				t.Errorf("%s: got %q, want %q", field, got, want)
			}
		}
	})
}

func tombstone(a *attempt) { a.Records[0].Value = nil }

func TestOwnTombstonesAreNotInputs(t *testing.T) {
	schedule := func(r *run) {
		r.consumeAB()
		r.output("app-1", "a", "b")
		r.produce("app-1", orders0, "a", tombstone)
	}
	runCases(t, "exactly-once,in-order", []checkCase{
		{"they need no output", "", "judged 2 of 2", schedule},
		{"they may be forwarded", "", "judged 2 of 2", func(r *run) {
			schedule(r)
			r.produce("app-1", payments0, "a", tombstone)
		}},
		{"they hide no duplicate", PipelineDuplicate, "once in orders, but twice", func(r *run) {
			schedule(r)
			r.output("app-1", "a")
		}},
		{"one of the input needs an output", PipelineMissing, `key "c"`, func(r *run) {
			schedule(r)
			r.produce(traffic.InputClient, orders0, "c", tombstone)
		}},
		{"one of an upstream service needs an output", PipelineMissing, `key "c"`, func(r *run) {
			r.Processes[1].Service = "shop"
			schedule(r)
			r.produce("app-2", orders0, "c", tombstone)
		}},
	})
	r := newRun()
	if schedule(r); !Settled(&r.Log, pipeline("orders", "payments", "", chaos.InOrder), r.now+QuietTime) {
		t.Error("the run waits for the output of a tombstone")
	}
}

func TestCoverageReportsAWeakPass(t *testing.T) {
	for _, c := range []struct {
		early, outputs int64
		want           bool
	}{{1, 3, true}, {2, 3, false}, {1, 2, false}} {
		r := newRun()
		r.input("a", "b", "c")
		r.fetch("app-1", orders0, 0, c.early)
		r.kill("app-1")
		r.fetch("app-1", orders0, 0, 3)
		r.output("app-1", []string{"a", "b", "c"}[:c.outputs]...)
		r.commit("app-1", orders0, 3)
		const weak = "; 2 were fetched only after the faults, so a pass is weak"
		if o := check(r.finish(), pipeline("orders", "payments", "", chaos.AtLeastOnce), true); strings.Contains(o.Coverage[0].String(), weak) != c.want || o.Unknown != nil {
			t.Errorf("%+v: got the coverage %q and the reasons %q", c, o.Coverage, o.Unknown)
		}
		if o := check(r.finish(), nil, true); strings.Contains(o.Coverage[0].String(), weak) != (c.early == 1) {
			t.Errorf("%+v without a pipeline: got the coverage %q", c, o.Coverage)
		}
	}
}
