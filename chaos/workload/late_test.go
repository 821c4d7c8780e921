package workload_test

import (
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/linearizability/historytest"
)

// healing returns a plan whose heal phase lasts from 5s to 15s.
func healing() chaos.Plan {
	second := chaos.Duration(time.Second)
	return chaos.Plan{
		Phases:    chaos.Phases{Calm: 2 * second, Faults: 3 * second, Heal: 10 * second, Read: second},
		Cluster:   chaos.Cluster{Nodes: 1, Topics: []chaos.Topic{{Name: "t", Partitions: 1, ReplicationFactor: 1}}},
		Consumers: []chaos.Consumer{{Topics: []string{"t"}}},
		Side:      chaos.SideClients{Waiters: []chaos.Waiter{{Topic: "t", Wait: 5 * second}}},
	}
}

func at(s float64) int64 { return int64(s * 1e9) }

// acked returns a table with one acknowledged record at the given offset.
func acked(t *testing.T, offset int64, done float64, reads ...history.ReadStep) *history.Table {
	t.Helper()
	s := historytest.New()
	s.Put("p", "a", offset)
	table := s.Table(t)
	table.Sends[0].Done, table.Reads = at(done), reads
	return table
}

func read(process string, from, to float64, offset, after int64) history.ReadStep {
	return history.ReadStep{Process: process, Invoked: at(from), Done: at(to), Partition: history.Partition{Topic: "t"}, Offset: offset, After: after}
}

func TestReportsLongPollThatMissesARecord(t *testing.T) {
	plan := healing()
	for _, c := range []struct {
		name  string
		table *history.Table
		found bool
	}{
		{"in time", acked(t, 3, 10, read("waiter-1.1", 9, 10.1, 3, 4)), false},
		{"nothing came, and nothing was there", acked(t, 3, 14, read("waiter-1.1", 9, 14, 3, 3)), false},
		{"nothing came, though something was there", acked(t, 3, 10, read("waiter-1.1", 9, 14, 3, 3)), true},
		{"it came late", acked(t, 3, 10, read("waiter-1.1", 9, 14, 3, 4)), true},
		{"it was there before", acked(t, 3, 1, read("waiter-1.1", 9, 14, 3, 3)), true},
		{"the cluster has just healed", acked(t, 3, 4, read("waiter-1.1", 4, 9, 3, 4)), false},
		{"it is before what the poll waits for", acked(t, 2, 10, read("waiter-1.1", 9, 14, 3, 3)), false},
		{"another reader", acked(t, 3, 10, read("consumer-1", 9, 14, 3, 3)), false},
	} {
		if found := oracle.Details(oracle.LatePolls(&plan, c.table)); (found != nil) != c.found {
			t.Errorf("%s: got %q, want a violation: %v", c.name, found, c.found)
		}
	}
}

func TestConsumersThatHaveNotCaughtUpArePending(t *testing.T) {
	plan := healing()
	others := []history.ReadStep{read("waiter-1.1", 1, 2, 0, 4)}
	for _, c := range []struct {
		name  string
		table *history.Table
		words string
	}{
		{"read", acked(t, 3, 1, append(others, read("consumer-1", 1, 2, 0, 4))...), ""},
		{"still reading", acked(t, 3, 1, append(others, read("consumer-1", 6, 7, 0, 2))...), "consumer-1 read t-0 up to offset 2"},
		{"stuck", acked(t, 3, 1, append(others, read("consumer-1", 1, 2, 0, 2), read("consumer-1", 6, 7, 2, 2))...), "consumer-1 read t-0 up to offset 2"},
		{"acknowledged as the consumer stopped", acked(t, 3, 14, others...), ""},
		{"a waiter", acked(t, 3, 1, read("consumer-1", 1, 2, 0, 4)), "waiter-1.1 read t-0 up to offset 0"},
	} {
		found := strings.Join(oracle.Details(oracle.FinalReading(&plan, c.table).PendingConsumers()), "; ")
		if (found == "") != (c.words == "") || !strings.Contains(found, c.words) {
			t.Errorf("%s: got %q, want %q", c.name, found, c.words)
		}
	}
}

func TestPendingConsumerRequiresARecordThatWasNotDeleted(t *testing.T) {
	plan := healing()
	plan.Side.Waiters = nil
	for _, c := range []struct {
		name      string
		start     int64
		laterDone float64
		want      bool
	}{
		{"the missed record remains", 3, 14.9, true},
		{"a later record remains", 4, 8, true},
		{"the remaining record was written as the consumer stopped", 4, 14.9, false},
		{"all records were deleted", 5, 8, false},
	} {
		s := historytest.New()
		s.Put("p", "missed", 3)
		s.Put("p", "later", 4)
		table := s.Table(t)
		table.Sends[0].Done, table.Sends[1].Done = at(3), at(c.laterDone)
		table.Reads = []history.ReadStep{read("consumer-1", 1, 2, 0, 3)}
		table.Ends = []history.OffsetsOp{{Partition: history.Partition{Topic: "t"}, Done: at(15), Start: c.start, End: 5}}
		if found := oracle.Details(oracle.FinalReading(&plan, table).PendingConsumers()); (found != nil) != c.want {
			t.Errorf("%s: got %q, want a violation: %v", c.name, found, c.want)
		}
	}
}
