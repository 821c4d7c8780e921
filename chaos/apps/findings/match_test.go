package findings

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func TestMatchReadsBytes(t *testing.T) {
	r := traffic.Record{Value: []byte("\x00\xc3\xa9\xff\n\x80order-12\x02")}
	for match, want := range map[string]string{
		`order-\d+`: "order-12", `order-(\d)(\d)`: "1", `\xff(..)`: "\n\x80", `^.{2}(.)`: "\xa9", `[\x80-\xff]+`: "\xc3\xa9\xff", `(x)?order`: "", `x`: "",
	} {
		if got := recordID(chaos.End{ID: chaos.ValueField, Match: match}, r); got != want {
			t.Errorf("%s: got %q, want %q", match, got, want)
		}
	}
}

// Every expression that a plan accepts must work on any data.
func FuzzMatch(f *testing.F) {
	f.Add(`(a)|\Qb`, "\xffb")
	f.Fuzz(func(t *testing.T, match, text string) {
		p := chaos.Pipeline{From: "a", To: "b", FromMatch: match, Guarantees: []chaos.Guarantee{chaos.AtLeastOnce}}
		if p.Validate() != nil {
			return
		}
		if from, to := locateID(p.Source(), text); from < 0 || from > to || to > len(text) {
			t.Errorf("got the range from %d to %d in %d bytes", from, to, len(text))
		}
	})
}

func TestPipelineWithMatch(t *testing.T) {
	encode := func(r *run, p traffic.Partition, ids ...string) {
		for _, id := range ids {
			r.produce("app-1", p, "", value("\x00\x00\x00\x00\x01\xfe"+id+"\x02"))
		}
	}
	deliver := func(ids ...string) func(*run) {
		return func(r *run) {
			r.input("order-1", "order-12")
			r.fetch("app-1", orders0, 0, 2)
			encode(r, payments0, ids...)
		}
	}
	matching := func(from string, toID chaos.Field, to string) []chaos.Pipeline {
		p := pipeline("orders", "payments", toID, chaos.AtLeastOnce)
		p[0].FromMatch, p[0].ToMatch = from, to
		return p
	}
	runPipelineCases(t, matching("", "value", `order-\d+`), true, []checkCase{
		{"correct", "", "judged 2 of 2", deliver("order-1", "order-12")},
		{"an ID that is a part of another is lost", PipelineMissing, `key "order-1" `, deliver("order-12")},
		{"an undeclared dead-letter topic", PipelineMissing, `or: [{topic: invoices, id: value, match: "order-\\d+"}]`, func(r *run) {
			deliver("order-1")(r)
			encode(r, invoices0, "order-12")
		}},
	})
	runPipelineCases(t, matching("", "", ""), true, []checkCase{
		{"advice", "unknown", "contains an input's ID; extract it with a regular expression, as in {topic: payments, id: value, match: REGEXP}", deliver("order-1", "order-12")},
	})
	runPipelineCases(t, matching("", "value", `order-\d+`), true, []checkCase{{"two IDs in one output", "unknown", "match finds only the first", deliver("order-1 order-12")}})
	once := matching("", "value", `order-\d+`)
	once[0].Guarantees = []chaos.Guarantee{chaos.ExactlyOnce}
	runPipelineCases(t, once, true, []checkCase{{"a duplicate later in an output", "unknown", "a further match", deliver("order-1", "order-12 order-1")}})
	batch := func(text string) func(*run) {
		return func(r *run) {
			deliver()(r)
			r.produce("app-1", payments0, "", value(text))
		}
	}
	runPipelineCases(t, matching("", "value.id", ""), true, []checkCase{
		{"a batch", "", "judged 2 of 2", batch(`[{"id":"order-1"},{"id":"order-12"}]`)},
		{"a batch that lacks an input", PipelineMissing, `key "order-12" `, batch(`[{"id":"order-1"}]`)},
	})
	runPipelineCases(t, pipeline("orders", "payments", "value.id", chaos.InOrder), true, []checkCase{
		{"a batch in order", "", "judged 2 of 2", batch(`[{"id":"order-1"},{"id":"order-12"},{"id":"order-1"}]`)},
		{"a batch that replays", "", "judged 2 of 2", batch(`[{"id":"order-12"},{"id":"order-1"},{"id":"order-12"}]`)},
		{"a batch out of order", PipelineReordered, "precedes", batch(`[{"id":"order-12"},{"id":"order-1"}]`)},
	})
	short := matching("", "value", `order-\d`)
	runPipelineCases(t, short, true, []checkCase{{"a short pattern", "unknown", `only a part of the ID "order-12"`, deliver("order-1", "order-12")}})
	short[0].FromWhere = chaos.Filter{"key": "order-1"}
	runPipelineCases(t, short, true, []checkCase{{"a short pattern and a filter", "unknown", `only a part of the ID "order-12"`, deliver("order-12")}})
	runPipelineCases(t, matching("order", "", "order"), true, []checkCase{
		{"one ID for all inputs", "unknown", "the match in key is not unique in 2 of the 2 inputs", func(r *run) {
			deliver()(r)
			r.output("app-1", "order-1", "order-1")
		}},
	})
	runPipelineCases(t, matching("x*", "", "x*"), true, []checkCase{{"an empty match", "unknown", "have no match in key", deliver()}})
}

func TestFilterAppliesToEachElementOfABatch(t *testing.T) {
	end := chaos.End{ID: "value.items.id", Where: chaos.Filter{"value.items.kind": "debit", "value.tags": "x"}}
	batch := `{"tags":["x","y","x"],"items":[{"id":"a","kind":"debit"},{"id":"b","kind":"credit"},{"id":"c<","kind":"debit"}]}`
	if got, _ := batchIDs(end, traffic.Record{Value: []byte(batch)}); !slices.Equal(got, []string{"a", "c<"}) {
		t.Errorf("got the IDs %q, want those of the debits", got)
	}
}

func FuzzBatchIDs(f *testing.F) {
	f.Add(`[{"a":[{"b":1}]}] {"a":{"b":[]}}`)
	f.Fuzz(func(t *testing.T, text string) {
		end, r := chaos.End{ID: "value.a.b"}, traffic.Record{Value: []byte(text)}
		if ids, _ := batchIDs(end, r); len(ids) > len(text)+1 {
			t.Errorf("got %d IDs from %d bytes", len(ids), len(text))
		}
	})
}

func TestSourcesWithTheSameIDsAndTargetAreNotJudged(t *testing.T) {
	both := append(pipeline("orders", "payments", "", chaos.AtLeastOnce), pipeline("invoices", "payments", "", chaos.AtLeastOnce)...)
	for key, want := range map[string]int{"a": 2, "b": 0} {
		r := newRun()
		r.input("a")
		r.produce(traffic.InputClient, invoices0, key)
		r.fetch("app-1", orders0, 0, 1)
		r.fetch("app-1", invoices0, 0, 1)
		r.output("app-1", slices.Compact([]string{"a", key})...)
		log := r.finish()
		if o := check(log, both, false); len(o.Unknown) != want || len(o.Findings) > 0 {
			t.Errorf("with the key %s, got the reasons %q and the findings %v, want %d reasons", key, o.Unknown, o.Findings, want)
		}
		if o := check(log, both[:1], false); len(o.Unknown) != want/2 {
			t.Errorf("with the key %s and one pipeline, got the reasons %q, want %d", key, o.Unknown, want/2)
		}
	}
}

func TestPipelineHidesNoBacklogOfRecordsThatNeedNoOutput(t *testing.T) {
	filtered := pipeline("orders", "payments", "", chaos.AtLeastOnce)
	filtered[0].FromWhere = chaos.Filter{"key": "a"}
	for _, pipelines := range [][]chaos.Pipeline{filtered, pipeline("orders", "payments", "", chaos.InOrder)} {
		for committed, want := range map[int64]int{2: 1, 3: 0} {
			r := newRun()
			r.input("a", "b", "c")
			r.fetch("app-1", orders0, 0, 3)
			r.output("app-1", "a", "b")
			r.commit("app-1", orders0, committed)
			if o := check(r.finish(), pipelines, true); len(o.Unknown) != want || len(o.Findings) > 0 {
				t.Errorf("%v with %d records committed: got the reasons %q and the findings %v, want %d reasons", pipelines, committed, o.Unknown, o.Findings, want)
			}
		}
	}
}

func TestOutputOfAnExcludedRecordHidesNoLoss(t *testing.T) {
	p := pipeline("orders", "payments", "", chaos.AtLeastOnce)
	p[0].FromWhere = chaos.Filter{"value": "paid"}
	script := func(r *run) {
		r.produce(traffic.InputClient, orders0, "a", value("new"))
		r.produce(traffic.InputClient, orders0, "a", value("paid"))
		r.fetch("app-1", orders0, 0, 2)
		r.produce("app-1", payments0, "a", value("new"))
	}
	runPipelineCases(t, p, false, []checkCase{{"one ID", "unknown", "may be the output of either", script}})
	p[0].ToWhere = chaos.Filter{"key": "a"}
	runPipelineCases(t, p, false, []checkCase{{"a filter that excludes no output", "unknown", "may be the output of either", script}})
	p[0].ToWhere = chaos.Filter{"value": "paid"}
	runPipelineCases(t, p, false, []checkCase{{"a filter that tells them apart", "", "judged 1 of 1", func(r *run) {
		script(r)
		r.produce("app-1", payments0, "a", value("paid"))
	}}})
	p = pipeline("orders", "payments", "", chaos.AtLeastOnce)
	p[0].FromID, p[0].FromWhere = "value.id", chaos.Filter{"value.op": "create"}
	runPipelineCases(t, p, false, []checkCase{
		{"only a copy has the ID", "unknown", "may be the output of either", func(r *run) {
			r.produce(traffic.InputClient, orders0, "a", value(`{"id":"a","op":"create"}`))
			r.produce(traffic.InputClient, orders0, "a", value("deleted"))
			r.fetch("app-1", orders0, 0, 2)
			r.produce("app-1", payments0, "a", value("deleted"))
		}},
		{"invalid JSON", "unknown", "cannot be decoded for value.op: invalid character", func(r *run) {
			r.produce(traffic.InputClient, orders0, "a", value(`{"id":"a","op":"create"}`))
			r.produce(traffic.InputClient, orders0, "b", value(`{"id":"b","op":"create","score":NaN}`))
			r.fetch("app-1", orders0, 0, 2)
			r.output("app-1", "a")
		}},
	})
}

func TestCallThatAnEndpointCannotReadIsNotJudged(t *testing.T) {
	batch := traffic.Call{Record: traffic.Record{Value: []byte(`{"items":[{"id":1}]}`)}}
	compressed := traffic.Call{Record: traffic.Record{Headers: kbin.AppendVarintString(kbin.AppendVarintString(nil, "content-encoding"), "br")}}
	for want, call := range map[string]traffic.Call{"within a batch": batch, `Content-Encoding "br"`: compressed} {
		if got := unreadableCall(&traffic.Sink{IdempotencyKey: "value.items.id", Calls: []traffic.Call{call}}); !strings.Contains(got, want) {
			t.Errorf("got the reason %q, want %q", got, want)
		}
	}
}

func TestEachElementOfABatchIsAnOutput(t *testing.T) {
	for batch, want := range map[string][]string{
		`{"items":[{"id":"a"},{"id":7},{"id":"a"}]}`:       {"a", "7", "a"},
		`[{"items":{"id":["a","b"]}}]`:                     {"a", "b"},
		`{"items":{"id":"a"}}`:                             {"a"},
		`{"items":{"id":1}}` + "\n" + `{"items":{"id":2}}`: {"1", "2"},
		`{"items":[]}`:                                     nil,
	} {
		if got, _ := batchIDs(chaos.End{ID: "value.items.id"}, traffic.Record{Value: []byte(batch)}); !slices.Equal(got, want) {
			t.Errorf("%s: got the IDs %q, want %q", batch, got, want)
		}
	}
}
