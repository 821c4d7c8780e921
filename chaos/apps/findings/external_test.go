package findings

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

func (r *run) sink(name string) *traffic.Sink {
	if sinkNamed(&r.Log, name) == nil {
		r.Sinks = append(r.Sinks, traffic.Sink{Name: name, Endpoint: name == "provider"})
	}
	return sinkNamed(&r.Log, name)
}

// read records that the command of the sink ledger has printed some rows.
func (r *run) read(rows ...string) { r.sink("ledger").SetRows(r.tick(), rows) }

// charge records a call to the sink provider.
func (r *run) charge(client, id string, status int, effective bool, idempotencyKey string) {
	sink := r.sink("provider")
	record := traffic.Record{Key: []byte("charges"), Value: fmt.Appendf(nil, `{"order":%q}`, id)}
	record.Headers = kbin.AppendVarintString(kbin.AppendVarintString(nil, "idempotency-key"), idempotencyKey)
	sink.Calls = append(sink.Calls, traffic.Call{Instance: client, Sent: r.tick(), Method: "POST", Path: "/charges", Record: record, Status: status, Effective: effective})
}

// checkout records a request of the source checkouts to app-1.
func (r *run) checkout(id string, status int) {
	if len(r.Sources) == 0 {
		r.Sources = []traffic.Source{{Name: "checkouts"}}
	}
	r.Sources[0].Calls = append(r.Sources[0].Calls, traffic.Call{
		Instance: "app-1", Sent: r.tick(), Answered: r.now, Method: "PUT", Path: "/orders/" + id, Record: traffic.Record{Key: []byte(id)},
		Status: status, Effective: status/100 == 2,
	})
}

func pipeline(from, to string, id chaos.Field, g chaos.Guarantee) []chaos.Pipeline {
	return []chaos.Pipeline{{From: from, To: to, ToID: id, Guarantees: []chaos.Guarantee{g}}}
}

func TestSinkWithACommand(t *testing.T) {
	runPipelineCases(t, pipeline("orders", "ledger", "", chaos.ExactlyOnce), true, []checkCase{
		{"correct, with other rows and without a last commit", "", "judged 2 of 2 inputs of pipeline orders:ledger:exactly-once", func(r *run) {
			r.consumeAB()
			r.commit("app-1", orders0, 1)
			r.read("order_id", "b", "a", "(2 rows)")
		}},
		{"killed after the commit", PipelineMissing, "Likely cause: app-1 committed past orders/0@1 before it was in ledger, and then its process ended (killed)", func(r *run) {
			r.consumeAB()
			r.commit("app-1", orders0, 2)
			r.kill("app-1")
			r.read("a")
		}},
		{"the sink reads a topic that has lost it", AcknowledgedLost + " " + PipelineMissing, "Likely cause: at 1.400s, app-1 produced a record to payments/0 with acks=1", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "", acks1, gone)
			r.commit("app-1", orders0, 2)
			r.kill("app-1")
			r.read("a")
		}},
		{"losses that do not fit", AcknowledgedLost + " " + PipelineMissing, "(killed). Commit an offset only after the record's write has succeeded, not automatically. In sarama: call MarkMessage", func(r *run) {
			r.Software = map[string]string{"app-1": "sarama"}
			r.produce("app-1", payments0, "before the fetch", acks1, gone)
			r.consumeAB()
			r.produce("app-2", payments0, "of another instance", acks1, gone)
			r.produce("app-1", payments0, "a", acks1, gone)
			r.commit("app-1", orders0, 2)
			r.kill("app-1")
			r.now += time.Minute
			r.produce("app-1", payments0, "much later", acks1, gone)
			r.read("a")
		}},
		{"an ignored error, and a kill that is not the cause", PipelineMissing, "Look for a failed write whose error is ignored", func(r *run) {
			r.consumeAB()
			r.commit("app-1", orders0, 2)
			r.kill("app-1")
			r.read("b")
		}},
		{"the story names the fault of the link", PipelineMissing, "reset connections between app-1 and db", func(r *run) {
			r.consumeAB()
			r.Faults = []traffic.Fault{{From: r.tick(), To: r.now, Machines: []string{"app-1"}, Text: "reset connections between app-1 and db", BeyondCluster: true}}
			r.commit("app-1", orders0, 2)
			r.read("b")
		}},
		{"empty", PipelineMissing, "sink ledger is empty", func(r *run) {
			r.consumeAB()
			r.commit("app-1", orders0, 2)
			r.read()
		}},
		{"written again after a kill", PipelineDuplicate, "ended (killed) before it had committed orders/0@0, and app-2 fetched it again. Make the write idempotent", func(r *run) {
			r.consumeAB()
			r.kill("app-1")
			r.fetch("app-2", orders0, 0, 2)
			r.read("a", "a", "b")
		}},
		{"written again by a retry", PipelineDuplicate, "Likely cause: app-1 wrote it again without a restart or rebalance. Look for a retry of a write", func(r *run) {
			r.consumeAB()
			r.read("a", "b", "b")
		}},
		{"the last read fails", "unknown", "sink ledger could not be read: its command exited with code 2 judged 0 of 2", func(r *run) {
			r.consumeAB()
			r.read("a", "b")
			r.sink("ledger").Failure = "its command exited with code 2"
		}},
		{"rows of an earlier run", "unknown", `sink ledger had key "a" before the program started`, func(r *run) {
			r.sink("ledger").SetRows(0, []string{"a"})
			r.consumeAB()
			r.read("a", "b")
		}},
		{"unrelated rows of an earlier run", "", "judged 2 of 2", func(r *run) {
			r.sink("ledger").SetRows(0, []string{"z"})
			r.consumeAB()
			r.read("z", "a", "b")
		}},
		{"the command prints something else", "unknown", `it printed "1|a"`, func(r *run) {
			r.consumeAB()
			r.read("1|a", "2|b")
		}},
		{"a slow program is still writing", "unknown", "had not caught up", func(r *run) {
			r.input("a", "b", "c")
			r.fetch("app-1", orders0, 0, 3)
			r.read("a")
			r.now += time.Minute
			r.read("a", "b")
			r.Stopped = r.tick()
		}},
		{"the sink can be read only after the stop", PipelineMissing, `key "b" (orders/0@1) never reached ledger`, func(r *run) {
			r.consumeAB()
			r.commit("app-1", orders0, 2)
			r.now += time.Minute
			r.Stopped = r.tick()
			r.read("a")
		}},
		{"a topic with the sink's name does not count", PipelineMissing, "never reached ledger", func(r *run) {
			r.consumeAB()
			r.produce("app-1", traffic.Partition{Topic: "ledger"}, "b")
			r.read("a")
		}},
	})
}

func TestSinkWithAnEndpoint(t *testing.T) {
	twice := func(honoured chaos.Field, first, second string) func(*run) {
		return func(r *run) {
			r.sink("provider").IdempotencyKey = honoured
			r.consumeAB()
			r.charge("app-1", "a", 0, true, first)
			r.charge("app-1", "a", http.StatusOK, true, second)
			r.charge("app-1", "b", http.StatusOK, true, "")
		}
	}
	secondCall := func(status int) func(*run) {
		return func(r *run) {
			r.sink("provider").IdempotencyKey = "header.idempotency-key"
			r.consumeAB()
			r.charge("app-1", "a", http.StatusOK, true, "k")
			r.charge("app-1", "b", status, false, "k")
			r.commit("app-1", orders0, 2)
		}
	}
	runPipelineCases(t, pipeline("orders", "provider", "value.order", chaos.ExactlyOnce), true, []checkCase{
		{"calls without an effect are no duplicates", "", "judged 2 of 2", func(r *run) {
			r.consumeAB()
			r.charge("app-1", "a", 0, true, "a")
			r.charge("app-1", "a", http.StatusOK, false, "a")
			r.charge("app-1", "b", http.StatusServiceUnavailable, false, "b")
			r.charge("app-1", "b", http.StatusOK, true, "b")
		}},
		{"a lost response", PipelineDuplicate, "its response was lost, and app-1 called again. Make the call idempotent", twice("", "", "")},
		{"a new key for each attempt", PipelineDuplicate, "The calls differ in header.idempotency-key", twice("header.idempotency-key", "1", "2")},
		{"a key that the sink does not declare", PipelineDuplicate, "{http: {idempotency_key: header.idempotency-key}}", twice("", "1", "1")},
		{"an ignored 503", PipelineMissing, "gave up after provider had responded 503", secondCall(http.StatusServiceUnavailable)},
		{"one key for all orders", PipelineMissing, "header.idempotency-key of another request", secondCall(http.StatusOK)},
	})
	runPipelineCases(t, pipeline("orders", "provider", "", chaos.AtLeastOnce), true, []checkCase{
		{"the ID is in the body", "unknown", "to: {topic: provider, id: value.order}", twice("", "", "")},
	})
}

func TestHTTPRequestsAsInputs(t *testing.T) {
	runPipelineCases(t, pipeline("checkouts", "payments", "", chaos.ExactlyOnce), true, []checkCase{
		{"requests that failed may have an output or none", "", "judged 1 of 4 inputs", func(r *run) {
			r.checkout("a", http.StatusAccepted)
			r.checkout("b", 0)
			r.checkout("c", 0)
			r.checkout("d", http.StatusInternalServerError)
			r.output("app-1", "a", "b")
		}},
		{"killed after the response", PipelineMissing, "app-1 responded before the record was in Kafka, and then its process ended (killed)", func(r *run) {
			r.checkout("a", http.StatusOK)
			r.kill("app-1")
		}},
		{"an ignored produce error", PipelineMissing, "Look for a produce error that is ignored", func(r *run) {
			r.checkout("a", http.StatusOK)
			r.produce("app-1", payments0, "a", notLeader)
		}},
		{"an outbox is relayed twice", PipelineDuplicate, "two records for one request", func(r *run) {
			r.checkout("a", 0)
			r.checkout("b", http.StatusOK)
			r.output("app-1", "b", "a")
			r.kill("app-1")
			r.output("app-1", "a")
		}},
		{"none is accepted", "unknown", "to the last one, PUT /orders/a, app-1 responds 404", func(r *run) { r.checkout("a", http.StatusNotFound) }},
	})
	runPipelineCases(t, pipeline("checkouts", "ledger", "", chaos.AtLeastOnce), true, []checkCase{
		{"equal requests do not hide a loss", "unknown", "is not unique", func(r *run) {
			r.checkout("a", http.StatusOK)
			r.checkout("a", http.StatusOK)
			r.read("a")
		}},
		{"the sink reads a topic that has lost it", AcknowledgedLost + " " + PipelineMissing, "Likely cause: at 1.200s, app-1 produced a record", func(r *run) {
			r.checkout("a", http.StatusOK)
			r.produce("app-1", payments0, "", acks1, gone)
			r.read()
		}},
		{"a later step loses it", PipelineMissing, "app-2 committed past orders/0@0, which is not in ledger", func(r *run) {
			for _, id := range []string{"a", "b"} {
				r.checkout(id, http.StatusOK)
				r.produce("app-1", orders0, id)
			}
			r.fetch("app-2", orders0, 0, 2)
			r.commit("app-2", orders0, 2)
			r.read("b")
		}},
	})
}

func TestRunSettlesOnlyWhenASinkIsComplete(t *testing.T) {
	r := newRun()
	settled := func(g chaos.Guarantee) bool {
		return Settled(&r.Log, pipeline("orders", "ledger", "", g), r.now+QuietTime)
	}
	r.consumeAB()
	r.commit("app-1", orders0, 2)
	if r.read("a"); settled(chaos.AtLeastOnce) {
		t.Error("the run has settled, although a row is missing")
	}
	if r.read("a", "b"); !settled(chaos.AtLeastOnce) || settled(chaos.ExactlyOnce) {
		t.Error("want a complete sink to settle at-least-once, and not exactly-once")
	}
}

func TestFollowIncludesCallsAndRows(t *testing.T) {
	r := newRun()
	r.checkout("a", http.StatusOK)
	r.charge("app-2", "a", 0, true, "")
	r.charge("app-2", "b", http.StatusOK, true, "")
	r.read("a", "b", "a")
	var texts []string
	for _, step := range Follow(r.finish(), Selector{Key: "a"}) {
		texts = append(texts, step.Text)
	}
	const want = "sends PUT /orders/a to app-1|responds 200|sends POST /charges to provider, which executes it; the response is lost|has it twice"
	if got := strings.Join(texts, "|"); got != want {
		t.Errorf("got the story %q, want %q", got, want)
	}
}
