package findings

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// A checkCase is a run with the kinds that it must yield, and a part of the printed result. The kind
// "unknown" stands for a reason for an unknown verdict.
type checkCase struct {
	name, kinds, text string
	build             func(r *run)
}

func runCases(t *testing.T, guarantees string, cases []checkCase) {
	var pipelines []chaos.Pipeline
	if guarantees != "" {
		p, err := chaos.ParsePipeline("orders:payments:" + guarantees)
		testutil.Must(t, err)
		pipelines = append(pipelines, p)
	}
	runPipelineCases(t, pipelines, false, cases)
}

func runPipelineCases(t *testing.T, pipelines []chaos.Pipeline, backlogs bool, cases []checkCase) {
	failing := []string{AcknowledgedLost, CommitSkipped, ConsumerStuck, PipelineMissing, PipelineDuplicate, PipelineReordered}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			r := newRun()
			c.build(r)
			outcome := check(r.finish(), pipelines, backlogs)
			found, unknown := outcome.Findings, outcome.Unknown
			var kinds []string
			for _, f := range found {
				kinds = append(kinds, f.Kind)
				if want := !slices.Contains(failing, f.Kind); f.Warning != want {
					t.Errorf("%s has Warning %t, want %t", f.Kind, f.Warning, want)
				}
				if f.Kind != NotChecked && (f.Advice == "" || len(f.Records) == 0 || len(f.Story) == 0 || len(f.Story) > briefStepsMax) {
					t.Errorf("got %+v, want advice, its records and a story of 1 to %d steps", f, briefStepsMax)
				}
			}
			var out strings.Builder
			Print(&out, found)
			for _, reason := range unknown {
				kinds = append(kinds, "unknown")
				fmt.Fprintln(&out, reason)
			}
			for _, coverage := range outcome.Coverage {
				fmt.Fprintln(&out, coverage)
			}
			if got := strings.Join(kinds, " "); got != c.kinds || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), c.text) {
				t.Errorf("got the kinds %q, want %q and the text %q in:\n%s", got, c.kinds, c.text, &out)
			}
			if again := check(&r.Log, pipelines, backlogs); !reflect.DeepEqual(again, outcome) {
				t.Errorf("a second check found %+v, want %+v", again, outcome)
			}
		})
	}
}

func TestLoss(t *testing.T) {
	runCases(t, "", []checkCase{
		{"the client reuses a sequence number", AcknowledgedLost, `with sequence number 3, which it also used for key "a"`, func(r *run) {
			sequence := func(a *attempt) { a.ProducerID, a.BaseSequence, a.BaseOffset = 7, 3, 0 }
			r.produce("app-1", orders0, "a", sequence)
			r.produce("app-1", orders0, "b", sequence, gone)
		}},
		{"acks=1 and the offset is reused", AcknowledgedLost, `key "a" to app-1 as orders/0@0 with acks=1, and it is no longer in the log (the first of 2`, func(r *run) {
			r.produce("app-1", orders0, "a", acks1, gone)
			r.produce("app-1", orders0, "b", acks1, gone)
			r.produce("app-1", orders0, "c", acks1)
		}},
		{"acks=0", AcknowledgedLost, "with acks=0, and it is not in the log", func(r *run) { r.produce("app-1", orders0, "a", acks0, gone) }},
		{"acks=0 to a former leader", AcknowledgedLost, "node-1 is no longer the leader", func(r *run) {
			r.Leaders = []traffic.Leader{{At: r.tick(), Partition: orders0, Broker: "node-2"}}
			r.produce("app-1", orders0, "a", acks0, gone)
		}},
		{"acks=0 that arrives", "", "", func(r *run) { r.produce("app-1", orders0, "a", acks0) }},
		{"acks=all is not the program's fault", ClusterLost, "not the program's doing", func(r *run) {
			r.produce("app-1", orders0, "a", gone)
			r.produce("app-2", orders0, "b", acks1, gone)
		}},
		{"a failed attempt", "", "", func(r *run) { r.produce("app-1", orders0, "a", acks1, unanswered, gone) }},
		{"produced again after a restart", "", "", func(r *run) {
			r.produce("app-1", orders0, "a", acks1, gone)
			r.kill("app-1")
			r.produce("app-2", orders1, "a", acks1)
		}},
		{"one of several deliberately equal records", AcknowledgedLost, "orders/0@2", func(r *run) {
			r.produce("app-1", orders0, "ping", acks1)
			r.produce("app-1", orders0, "ping", acks1)
			r.produce("app-1", orders0, "ping", acks1, gone)
		}},
		{"retention", "", "", func(r *run) {
			r.produce("app-1", orders0, "a", acks1)
			r.produce("app-1", orders0, "b", acks0)
			r.remove(orders0, 2, false)
		}},
		{"compaction", "", "", func(r *run) {
			r.produce("app-1", orders0, "a", acks1, value("1"))
			r.produce("app-1", orders0, "a", acks0, value("2"))
			r.produce("app-1", orders0, "a", acks1, value("3"))
			r.remove(orders0, 2, true)
		}},
		{"loss in a compacted topic", AcknowledgedLost, `key "a"`, func(r *run) {
			r.produce("app-1", orders0, "a", acks1, gone)
			r.produce("app-1", orders0, "b", acks1)
			r.remove(orders0, 0, true)
		}},
		{"an aborted transaction", "", "", func(r *run) { r.produce("app-1", orders0, "a", aborted) }},
		{"a deleted topic", "", "", func(r *run) {
			r.produce("app-1", orders0, "a", acks1)
			delete(r.Final, orders0)
		}},
		{"an incomplete log", NotChecked, "too many records", func(r *run) {
			r.produce("app-1", orders0, "a", acks1, gone)
			r.Incomplete = []string{"too many records"}
		}},
	})
}

func TestRetries(t *testing.T) {
	runCases(t, "", []checkCase{
		{"after a timeout", RetryDuplicate, "appended as both orders/0@0 and orders/0@1", func(r *run) {
			r.produce("app-1", orders0, "a", timedOut)
			r.produce("app-1", orders0, "a", notLeader)
			r.produce("app-1", orders0, "a")
		}},
		{"after a response that a fault may have lost", RetryDuplicate, "enable.idempotence=true", func(r *run) {
			r.isolate("node-1")
			r.produce("app-1", orders0, "a")
			r.produce("app-1", orders0, "a")
		}},
		{"of an attempt that was not appended", "", "", func(r *run) {
			r.produce("app-1", orders0, "a", notLeader)
			r.produce("app-1", orders0, "a")
		}},
		{"with idempotence", "", "", func(r *run) {
			r.produce("app-1", orders0, "a", idempotent, unanswered, gone)
			r.produce("app-1", orders0, "b", idempotent)
			r.produce("app-1", orders0, "a", idempotent)
		}},
		{"reprocessing after a restart", "", "", func(r *run) {
			r.produce("app-1", orders0, "a", unanswered)
			r.kill("app-1")
			r.produce("app-1", orders0, "a")
		}},
		{"reprocessing after a rebalance", "", "", func(r *run) {
			r.isolate("node-1")
			r.produce("app-1", payments0, "a")
			r.assign("app-1", orders0)
			r.produce("app-1", payments0, "a")
		}},
		{"equal records on purpose", "", "", func(r *run) {
			r.produce("app-1", orders0, "ping")
			r.produce("app-1", orders0, "ping", timedOut)
			r.produce("app-1", orders0, "ping")
		}},
		{"overtaken", RetryReordered, "orders/0@1 follows orders/0@0", func(r *run) {
			r.produce("app-1", orders0, "a", notLeader)
			r.produce("app-1", orders0, "b")
			r.produce("app-1", orders0, "a")
		}},
		{"overtaken by another producer or in another partition", "", "", func(r *run) {
			r.produce("app-1", orders0, "a", notLeader)
			r.produce("app-2", orders0, "b")
			r.produce("app-1", orders1, "c")
			r.produce("app-1", orders0, "a")
		}},
		{"all retried in order", "", "", func(r *run) {
			r.produce("app-1", orders0, "a", notLeader)
			r.produce("app-1", orders0, "b", notLeader)
			r.produce("app-1", orders0, "a")
			r.produce("app-1", orders0, "b")
		}},
	})
}

func TestConsumers(t *testing.T) {
	runCases(t, "", []checkCase{
		{"a commit one too far", CommitSkipped, "Commit only the offset that follows", func(r *run) {
			r.input("a", "b", "c", "d")
			r.fetch("app-1", orders0, 0, 1)
			r.commit("app-1", orders0, 1)
			r.fetch("app-1", orders0, 1, 2)
			r.commit("app-1", orders0, 3)
			r.fetch("node-2", orders0, 0, 4).Follower = true
			r.fetch("audit-1", orders0, 0, 4)
		}},
		{"a restart at the latest offset", CommitSkipped, "auto.offset.reset=earliest. In franz-go: kgo.ConsumeStartOffset(", func(r *run) {
			r.Software = map[string]string{"app-1": "kgo"}
			r.input("a", "b", "c")
			r.fetch("app-1", orders0, 0, 1)
			r.kill("app-1")
			r.fetch("app-1", orders0, 2, 3)
			r.commit("app-1", orders0, 3)
		}},
		{"a group that starts at the latest offset", "", "", func(r *run) {
			r.input("a", "b", "c")
			r.fetch("app-1", orders0, 2, 3)
			r.commit("app-1", orders0, 3)
		}},
		{"fetched by a member that never committed", "", "", func(r *run) {
			r.input("a", "b", "c")
			r.fetch("app-1", orders0, 0, 1)
			r.assign("app-2", orders0)
			r.fetch("app-2", orders0, 1, 3)
			r.commit("app-1", orders0, 3)
		}},
		{"commits that had no effect", "", "", func(r *run) {
			r.input("a", "b")
			r.fetch("app-1", orders0, 0, 1)
			r.commit("app-1", orders0, 2).Error = 22
			r.commit("app-1", orders0, 2).Answered = 0
			r.commit("app-1", orders0, 2).Aborted = true
		}},
		{"offsets that the cluster reused", "", "", func(r *run) {
			r.input("a", "b")
			r.fetch("app-1", orders0, 0, 2).Records[1].Key = []byte("lost")
			r.commit("app-1", orders0, 2)
		}},
		{"an aborted record with read_uncommitted", AbortedRead, "isolation.level=read_committed", func(r *run) {
			r.produce("app-2", orders0, "a", aborted)
			r.fetch("app-1", orders0, 0, 1)
		}},
		{"an aborted record with read_committed", "", "", func(r *run) {
			r.produce("app-2", orders0, "a", aborted)
			r.fetch("app-1", orders0, 0, 1).ReadCommitted = true
			r.fetch("node-2", orders0, 0, 1).Follower = true
		}},
	})
}

// consumeAB produces the inputs a and b, and lets app-1 fetch them.
func (r *run) consumeAB() {
	r.input("a", "b")
	r.fetch("app-1", orders0, 0, 2)
}

func TestAtLeastOnce(t *testing.T) {
	runCases(t, "at-least-once", []checkCase{
		{"duplicates and other keys are allowed", RetryDuplicate, "", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "a", timedOut)
			r.output("app-1", "a", "b", "other")
		}},
		{"committed before processing", PipelineMissing, "app-1 committed past orders/0@1 before it had produced the output, and then its process ended (killed)", func(r *run) {
			r.consumeAB()
			r.commit("app-1", orders0, 2)
			r.output("app-1", "a")
			r.kill("app-1")
		}},
		{"committed before a power loss", PipelineMissing, "sync the file before the commit", func(r *run) {
			r.consumeAB()
			r.commit("app-1", orders0, 2)
			r.kill("app-1")
			r.Processes[0].End = "lost power"
		}},
		{"committed before a failed output and a power loss", PipelineMissing, "sync the file before the commit", func(r *run) {
			r.consumeAB()
			r.commit("app-1", orders0, 2)
			r.produce("app-1", payments0, "a", unanswered, gone)
			r.kill("app-1")
			r.Processes[0].End = "lost power"
		}},
		{"dropped by the program", PipelineMissing, "never sent an output for it", func(r *run) {
			r.consumeAB()
			r.output("app-1", "b")
			r.commit("app-1", orders0, 2)
			r.kill("app-1")
		}},
		{"a produce error is ignored", PipelineMissing, "gave up on its output after NOT_LEADER", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "a", notLeader)
			r.output("app-1", "b")
		}},
		{"the output is lost", AcknowledgedLost + " " + PipelineMissing, "produced its output with acks=1", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "a", acks1, gone)
			r.output("app-1", "b")
		}},
		{"the output is aborted", PipelineMissing, "return to the committed offset after an abort", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "a", aborted)
			r.output("app-1", "b")
		}},
		{"never fetched", PipelineMissing, "No consumer fetched orders/0@0", func(r *run) {
			r.input("a")
			r.assign("app-1", orders0) // at the latest offset
		}},
		{"committed at the latest offset", PipelineMissing, "auto.offset.reset=earliest", func(r *run) {
			r.input("a")
			r.commit("app-1", orders0, 1)
		}},
		{"never started to consume", "unknown", "never started to consume orders; look in its log for an address that it cannot reach, another topic name, or a start that takes longer than the run judged 0 of 1", func(r *run) {
			r.input("a")
			r.fetch("node-2", orders0, 0, 1).Follower = true
		}},
		{"several causes, of which the first is a reset", PipelineMissing, "2 never fetched, and 1 fetched and committed. For the other kind, use --follow orders/0@3", func(r *run) {
			r.input("a", "b", "c", "d")
			r.fetch("app-1", orders0, 2, 4)
			r.output("app-1", "c")
			r.commit("app-1", orders0, 4)
		}},
		{"several causes, of which the first is a drop", PipelineMissing, "1 never fetched, and 2 fetched and committed. For the other kind, use --follow orders/0@2", func(r *run) {
			r.consumeAB()
			r.commit("app-1", orders0, 2)
			r.input("c")
		}},
		{"stuck", PipelineMissing, "neither finished it nor committed past it", func(r *run) { r.consumeAB() }},
		{"lost by the second service", PipelineMissing, "app-2 committed past invoices/0@0", func(r *run) {
			r.input("a")
			r.fetch("app-1", orders0, 0, 1)
			r.produce("app-1", invoices0, "a")
			r.commit("app-1", orders0, 1)
			r.fetch("app-2", invoices0, 0, 1)
			r.commit("app-2", invoices0, 1)
			r.kill("app-2")
		}},
		{"the program changes keys", "unknown", "no key in payments equals a key in orders; give each input a unique ID", func(r *run) {
			r.consumeAB()
			r.output("app-1", "x", "y")
		}},
		{"the cluster loses the output", ClusterLost + " unknown", "which no program can prevent", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "a", gone)
			r.output("app-1", "b")
		}},
		{"a record of the program shortly before the end", "", "", func(r *run) {
			r.input("a")
			r.output("app-1", "a")
			r.now += time.Minute
			r.produce("app-2", orders0, "b")
			r.Stopped = r.now + graceTime - time.Second
		}},
		{"the program exits before the input is complete", "unknown", "with 1 of the records of orders still to do", func(r *run) {
			r.input("a")
			r.output("app-1", "a")
			r.now += time.Minute
			r.input("b")
			r.Stopped = r.now
		}},
		{"only records shortly before the end", "unknown", "less than 10s before the end", func(r *run) {
			r.produce("app-2", orders0, "a")
			r.Stopped = r.now + time.Second
		}},
		{"a backlog", "unknown", "had not caught up", func(r *run) {
			r.consumeAB()
			r.now += time.Minute
			r.output("app-1", "a")
			r.Stopped = r.now + time.Second
		}},
		{"a gap behind a backlog", PipelineMissing, `key "a"`, func(r *run) {
			r.input("a", "b", "c")
			r.output("app-1", "b")
			r.now += time.Minute
			r.output("app-1", "c")
			r.Stopped = r.now + time.Second
		}},
		{"an empty source", "unknown", "orders has no records", func(*run) {}},
		{"a missing source", "unknown", "orders does not exist", func(r *run) { r.Final = map[traffic.Partition]traffic.Contents{} }},
		{"inputs without keys", "unknown", "records of orders have no key", func(r *run) { r.input("") }},
		{"outputs without keys", "unknown", "no key in payments equals", func(r *run) {
			r.input("a")
			r.output("app-1", "")
		}},
		{"retention in the target", "unknown", "retention or DeleteRecords", func(r *run) {
			r.input("a")
			r.output("app-1", "a")
			r.remove(payments0, 1, false)
		}},
		{"compaction of the first batch", "", "", func(r *run) {
			r.input("a")
			r.produce("app-1", payments0, "a", value("1"))
			r.produce("app-1", payments0, "a", value("2"))
			r.remove(payments0, 1, true)
		}},
		{"retention in a compacted target", "unknown", "compaction or retention has removed keys", func(r *run) {
			r.consumeAB()
			r.output("app-1", "a", "b")
			r.remove(payments0, 1, true)
		}},
		{"a run that ended early", NotChecked + " unknown", "could not be read", func(r *run) { r.Final = nil }},
	})
}

func TestExactlyOnce(t *testing.T) {
	runCases(t, "exactly-once", []checkCase{
		{"aborted outputs do not count", "", "", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "a", aborted)
			r.kill("app-1")
			r.output("app-2", "a", "b")
		}},
		{"a key that repeats in the source", "", "", func(r *run) {
			r.input("a", "a")
			r.output("app-1", "a", "a")
		}},
		{"one record of a repeated key is missing", PipelineMissing, "No consumer fetched orders/0@0", func(r *run) {
			r.produce("input", orders0, "a", value("1"))
			r.produce("input", orders0, "a", value("2"))
			r.produce("app-1", payments0, "a", value("2"))
		}},
		{"the program discards a duplicate of the source", RetryDuplicate, "", func(r *run) {
			r.produce("app-2", orders0, "a", timedOut)
			r.produce("app-2", orders0, "a")
			r.output("app-1", "a")
		}},
		{"the program discards what an idempotent producer sent again after a fault", "", "", func(r *run) {
			r.isolate("app-2")
			r.produce("app-2", orders0, "a", idempotent)
			r.produce("app-2", orders0, "a", idempotent)
			r.output("app-1", "a")
		}},
		{"a producer retry", RetryDuplicate + " " + PipelineDuplicate, "retried a batch that the broker had already appended", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "a", timedOut)
			r.output("app-1", "a", "b")
		}},
		{"reprocessed after a kill", PipelineDuplicate, "The process of app-1 ended (killed) after it had produced the output, and app-2 processed orders/0@0 again. Write the output and commit", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "a", value("at 12:00"))
			r.kill("app-1")
			r.fetch("app-2", orders0, 0, 2)
			r.output("app-2", "a", "b")
		}},
		{"reprocessed after a rebalance", PipelineDuplicate, "After a rebalance, app-2 processed orders/0@0", func(r *run) {
			r.consumeAB()
			r.output("app-1", "a")
			r.assign("app-2", orders0)
			r.fetch("app-2", orders0, 0, 2)
			r.output("app-2", "a", "b")
		}},
		{"an aborted input", AbortedRead + " " + PipelineDuplicate, `key "a" is not in orders, but once in payments`, func(r *run) {
			r.produce("app-2", orders0, "a", aborted)
			r.produce("app-2", orders0, "b", inTxn)
			r.fetch("app-1", orders0, 0, 2)
			r.output("app-1", "a", "b")
		}},
		{"an aborted input that kafka-go does not filter", PipelineDuplicate, "returns aborted records even with", func(r *run) {
			r.Software = map[string]string{"app-1": "github.com/segmentio/kafka-go"}
			r.produce("app-2", orders0, "a", aborted)
			r.produce("app-2", orders0, "a", inTxn)
			r.fetch("app-1", orders0, 1, 2).ReadCommitted = true
			r.output("app-1", "a", "a")
		}},
		{"compaction in the target", "unknown", "compaction has removed", func(r *run) {
			r.input("a", "a")
			r.output("app-1", "a", "a")
			r.remove(payments0, 1, true)
		}},
	})
}

func TestInOrder(t *testing.T) {
	runCases(t, "in-order", []checkCase{
		{"swapped", PipelineReordered, `key "a" (orders/0@0) precedes key "b" (orders/0@1), but follows it`, func(r *run) {
			r.consumeAB()
			r.output("app-1", "b", "a")
		}},
		{"swapped by a retry", RetryReordered + " " + PipelineReordered, "overtook a retry", func(r *run) {
			r.consumeAB()
			r.produce("app-1", payments0, "a", notLeader)
			r.output("app-1", "b", "a")
		}},
		{"different partitions are not compared", "", "", func(r *run) {
			r.input("a", "b", "c")
			r.produce("input", orders1, "d")
			r.produce("app-1", payments1, "c")
			r.output("app-1", "d", "a", "b")
		}},
		{"a replay repeats earlier records", "", "", func(r *run) {
			r.consumeAB()
			r.output("app-1", "a", "b")
			r.output("app-2", "a", "b")
		}},
		{"a replay restores the order", "", "", func(r *run) {
			r.consumeAB()
			r.output("app-1", "b")
			r.output("app-2", "a", "b")
		}},
		{"one key with copied values", PipelineReordered, "payments/0@1 and payments/0@0", func(r *run) {
			r.produce("input", orders0, "a", value("1"))
			r.produce("input", orders0, "a", value("2"))
			r.produce("app-1", payments0, "a", value("2"))
			r.produce("app-1", payments0, "a", value("1"))
		}},
		{"one key with changed values", "unknown", "the key is not unique in 1 of the 2 inputs", func(r *run) {
			r.produce("input", orders0, "a", value("1"))
			r.produce("input", orders0, "a", value("2"))
			r.produce("app-1", payments0, "a", value("2"))
			r.produce("app-1", payments0, "a", value("3"))
		}},
	})
}

func TestAdviceNamesTheLibrarysSetting(t *testing.T) {
	var cases []checkCase
	for _, c := range []struct{ software, text string }{
		{"kgo", "In franz-go: kgo.RequiredAcks(kgo.AllISRAcks())"},
		{"sarama", "In sarama: Producer.RequiredAcks = sarama.WaitForAll"},
		{"app@app-1 (github.com/segmentio/kafka-go)", "In kafka-go: Writer.RequiredAcks = kafka.RequireAll"},
		{"confluent-kafka-go", "advice: Produce with acks=all."},
		{"apache-kafka-java", "advice: Produce with acks=all."},
	} {
		cases = append(cases, checkCase{c.software, AcknowledgedLost, c.text, func(r *run) {
			r.Software = map[string]string{"app-1": c.software}
			r.produce("app-1", orders0, "a", acks1, gone)
		}})
	}
	runCases(t, "", cases)
}

func TestDestructivePlanExcusesAPipeline(t *testing.T) {
	r := newRun()
	r.consumeAB()
	pipeline := chaos.Pipeline{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{chaos.AtLeastOnce}}
	plan := chaos.WithAppOf(chaos.DrawUnfocused(1, chaos.RunDefault), chaos.App{Instances: 1, Pipelines: []chaos.Pipeline{pipeline}})
	if o := CheckPlan(r.finish(), &plan, false); len(o.Findings) != 1 || o.Findings[0].Warning || o.Unknown != nil {
		t.Errorf("got %+v, want one failure", o)
	}
	plan.Schedule = chaos.Schedule{{At: plan.Phases.Calm, Kind: chaos.WipeDisk, Target: "all"}}
	if o := CheckPlan(r.finish(), &plan, false); len(o.Findings) != 1 || !o.Findings[0].Warning || len(o.Unknown) != 1 {
		t.Errorf("with all disks wiped: got %+v, want a warning and an unknown verdict", o)
	}
}

func TestUncheckedProgramWithoutAssertionsDoesNotPass(t *testing.T) {
	r := newRun()
	r.produce("app-1", orders0, "a", acks1, gone)
	r.Incomplete = []string{"too many records"}
	for _, unmodified := range []bool{true, false} {
		plan := chaos.Plan{App: &chaos.App{Instances: 1, Unmodified: unmodified}}
		if unknown := CheckPlan(r.finish(), &plan, false).Unknown; (len(unknown) > 0) != unmodified {
			t.Errorf("unmodified=%t: got the reasons %q, want one only for an unmodified program", unmodified, unknown)
		}
	}
}

// The story of all records of a frequent key would take time in proportion to records times commits.
func TestStoryOfAFrequentKeyHasOneRecord(t *testing.T) {
	r := newRun()
	for i := range 50 {
		r.produce("input", orders0, "a", value(fmt.Sprint("in ", i)))
		r.produce("app-1", payments0, "a", value(fmt.Sprint("out ", i)))
	}
	r.output("app-1", "a")
	found := check(r.finish(), []chaos.Pipeline{{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{chaos.ExactlyOnce}}}, false).Findings
	if len(found) != 1 || found[0].Story[len(found[0].Story)-1].Text != "in the log: payments/0@50" {
		t.Errorf("got %+v, want one finding with the story of payments/0@50", found)
	}
}

// BenchmarkCheck has a key that repeats in every record, which is the worst case of most checks.
func BenchmarkCheck(b *testing.B) {
	for _, records := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(records), func(b *testing.B) {
			r := newRun()
			for i := range records {
				r.produce("input", orders0, "a", value(fmt.Sprint(i)))
				r.produce("app-1", payments0, "a", timedOut)
				r.produce("app-1", payments0, "a")
			}
			r.fetch("app-1", orders0, 0, int64(records))
			pipelines := []chaos.Pipeline{{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{chaos.ExactlyOnce, chaos.InOrder}}}
			for b.Loop() {
				check(r.finish(), pipelines, true)
			}
		})
	}
}
