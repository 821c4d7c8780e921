package browse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
)

func client(t *testing.T, c *brokertest.Cluster) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func produce(t *testing.T, client *kgo.Client, records ...*kgo.Record) {
	t.Helper()
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, client *kgo.Client, partitions ...int32) *Topic {
	t.Helper()
	topic, err := Open(t.Context(), client, "t", partitions)
	if err != nil {
		t.Fatal(err)
	}
	return topic
}

// begin is where a topic's records are read from, by one of its methods.
func begin(t *testing.T, start func(context.Context) (*Position, error)) *Position {
	t.Helper()
	position, err := start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return position
}

// all is a search for everything, whose rows are appended to rows.
func all(limit int, newest bool, rows *[]*Row) Search {
	view := View{Length: 100}
	return Search{Newest: newest, Limit: limit, All: true, Row: view.Row, Found: func(found []*Row) error { *rows = append(*rows, found...); return nil }}
}

// TestPagesInTheOrderOfTime pages through a topic in both directions: each record comes once, pages have about the size that was asked for, and the order is
// that of time over all partitions, also where many records are of the same millisecond.
func TestPagesInTheOrderOfTime(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 5))
	kafka := client(t, c)
	draw := rand.New(rand.NewPCG(1, 2))
	const total, began = 3000, int64(1_700_000_000_000)
	var records []*kgo.Record
	at := began
	for i := range total {
		if i < 1000 || i > 1800 { // the others are all of one moment
			at += draw.Int64N(100_000)
		}
		records = append(records, &kgo.Record{Topic: "t", Partition: draw.Int32N(4), Value: fmt.Append(nil, i), Timestamp: time.UnixMilli(at)}) // 4 stays empty
	}
	produce(t, kafka, records...)
	topic := open(t, kafka)
	for _, newest := range []bool{true, false} {
		start := topic.Oldest
		if newest {
			start = topic.Newest
		}
		position := begin(t, start)
		var seen []*Row
		for pages := 0; len(position.Left) > 0; pages++ {
			var page []*Row
			next, err := topic.Run(t.Context(), position, all(100, newest, &page))
			if err != nil {
				t.Fatal(err)
			}
			position = next
			if len(page) > 200 || len(page) < 100 && len(position.Left) > 0 || pages > total {
				t.Fatalf("page %d has %d records", pages, len(page))
			}
			seen = append(seen, page...)
		}
		ordered := slices.IsSortedFunc(seen, func(a, b *Row) int {
			if newest {
				a, b = b, a
			}
			return cmp.Compare(a.TimeMs, b.TimeMs)
		})
		values := map[string]bool{}
		for _, row := range seen {
			values[row.Value.Text] = true
		}
		if len(seen) != total || len(values) != total || !ordered {
			t.Errorf("newest %v: %d rows, %d different ones, in order %v", newest, len(seen), len(values), ordered)
		}
	}
}

// TestStarts begins at offsets and times, also beyond both ends, and in one partition.
func TestStarts(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 2))
	kafka := client(t, c)
	for i := range 20 {
		produce(t, kafka, &kgo.Record{Topic: "t", Partition: int32(i % 2), Value: fmt.Append(nil, i), Timestamp: time.UnixMilli(int64(1000 * i))})
	}
	for _, test := range []struct {
		name       string
		partitions []int32
		start      func(*Topic, context.Context) (*Position, error)
		first      string
		count      int
	}{
		{"an offset", nil, func(t *Topic, ctx context.Context) (*Position, error) { return t.AtOffset(ctx, 7) }, "14", 6},
		{"an offset after the end", nil, func(t *Topic, ctx context.Context) (*Position, error) { return t.AtOffset(ctx, 10) }, "", 0},
		{"a time", nil, func(t *Topic, ctx context.Context) (*Position, error) { return t.AtTime(ctx, 4500) }, "5", 15},
		{"a time before all", []int32{1}, func(t *Topic, ctx context.Context) (*Position, error) { return t.AtTime(ctx, -5) }, "1", 10},
		{"a time after all", nil, func(t *Topic, ctx context.Context) (*Position, error) { return t.AtTime(ctx, 1e15) }, "", 0},
	} {
		topic := open(t, kafka, test.partitions...)
		position, err := test.start(topic, t.Context())
		if err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		var rows []*Row
		if _, err := topic.Run(t.Context(), position, all(100, false, &rows)); err != nil {
			t.Fatal(err)
		}
		if len(rows) != test.count || test.count > 0 && rows[0].Value.Text != test.first {
			t.Errorf("%s: %d rows from %+v", test.name, len(rows), rows[:min(len(rows), 1)])
		}
	}
	if _, err := Open(t.Context(), kafka, "t", []int32{2}); err == nil {
		t.Error("a partition that isn't there can be read")
	}
}

// TestSearchOfTheWholeTopic finds few records among many, with progress, and can be ended.
func TestSearchOfTheWholeTopic(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 3))
	kafka := client(t, c)
	const total = 20_000
	var records []*kgo.Record
	for i := range total {
		text := "chaff"
		if i%5000 == 7 {
			text = "a Needle"
		}
		records = append(records, &kgo.Record{Topic: "t", Partition: int32(i % 3), Value: fmt.Appendf(nil, "%s %d", text, i), Timestamp: time.UnixMilli(int64(1e12) + int64(i))})
	}
	produce(t, kafka, records...)
	topic := open(t, kafka)
	view := View{Length: 100}
	matches, err := Filter{Text: "needle"}.Matcher(view)
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	var last Progress
	search := Search{
		Newest: true, Limit: 10,
		Row: func(r *kgo.Record) *Row {
			if !matches(r) {
				return nil
			}
			return view.Row(r)
		},
		Found: func(rows []*Row) error {
			for _, row := range rows {
				found = append(found, row.Value.Text)
			}
			return nil
		},
		Progress: func(p Progress) error { last = p; return nil },
	}
	from := begin(t, topic.Newest)
	rest, err := topic.Run(t.Context(), from, search)
	if want := "a Needle 15007,a Needle 10007,a Needle 5007,a Needle 7"; err != nil || strings.Join(found, ",") != want {
		t.Errorf("%v, %v", found, err)
	}
	if len(rest.Left) > 0 || last.Read != total || last.Of != total || last.Bytes == 0 {
		t.Errorf("left %v, progress %+v", rest.Left, last)
	}
	enough := errors.New("enough")
	search.Progress = func(Progress) error { return enough }
	if _, err := topic.Run(t.Context(), from, search); !errors.Is(err, enough) {
		t.Errorf("the search goes on: %v", err)
	}
}

// TestTransactionMarkersAndRecord reads ranges that end with markers, which nobody is shown and which must not be waited for.
func TestTransactionMarkersAndRecord(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 1), brokertest.Set("transaction.state.log.num.partitions", "1"))
	kafka, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.TransactionalID("x"), kgo.DefaultProduceTopic("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	for _, commit := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		if err := kafka.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		produce(t, kafka, kgo.StringRecord(fmt.Sprint(commit)))
		if err := kafka.EndTransaction(t.Context(), commit); err != nil {
			t.Fatal(err)
		}
	}
	topic := open(t, kafka)
	position := begin(t, topic.Newest)
	var rows []*Row
	if _, err := topic.Run(t.Context(), position, all(10, true, &rows)); err != nil || len(rows) != 2 {
		t.Errorf("%d rows, %v", len(rows), err)
	}
	for offset, there := range []bool{true, false, true, false} { // the others are markers
		if r, err := topic.Record(t.Context(), 0, int64(offset)); (r != nil) != there || err != nil {
			t.Errorf("offset %d: %v, %v", offset, r, err)
		}
	}
}

// TestFollow gets records as they come, and none of those before.
func TestFollow(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 2))
	kafka := client(t, c)
	produce(t, kafka, &kgo.Record{Topic: "t", Value: []byte("old")})
	topic := open(t, kafka)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	came := make(chan string, 100)
	done := make(chan error, 1)
	view := View{Length: 100}
	go func() {
		done <- topic.Follow(ctx, Search{Row: view.Row, Found: func(rows []*Row) error {
			for _, row := range rows {
				came <- row.Value.Text
			}
			return nil
		}}, func(int) error { return nil })
	}()
	for first := ""; first == ""; { // it follows from some moment on
		produce(t, kafka, &kgo.Record{Topic: "t", Partition: 1, Value: []byte("new")})
		select {
		case first = <-came:
			if first != "new" {
				t.Errorf("%q came", first)
			}
		case <-time.After(10 * time.Millisecond):
		}
	}
	stop()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// TestMorePartitionsThanAnAnswerHolds reads partitions that a leader sends one after the other, as each fills an answer.
func TestMorePartitionsThanAnAnswerHolds(t *testing.T) {
	const partitions = 12
	c := brokertest.Start(t, brokertest.Topic("t", partitions))
	kafka, large := client(t, c), make([]byte, 900_000)
	for i := range int32(partitions) {
		for at := range int64(3) {
			produce(t, kafka, &kgo.Record{Topic: "t", Partition: i, Value: large, Timestamp: time.UnixMilli(int64(i) + 1000*at)})
		}
	}
	topic := open(t, kafka)
	from := begin(t, topic.Oldest)
	var rows []*Row
	if _, err := topic.Run(t.Context(), from, all(100, false, &rows)); err != nil || len(rows) != 3*partitions {
		t.Errorf("%d rows, %v", len(rows), err)
	}
}

// TestSearchThatFindsNearlyAll: a piece that has too many rows is read again in smaller ones, and nothing is lost between them.
func TestSearchThatFindsNearlyAll(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 2))
	kafka := client(t, c)
	const total = 1500
	var records []*kgo.Record
	for i := range total {
		records = append(records, &kgo.Record{Topic: "t", Partition: int32(i % 2), Value: fmt.Appendf(nil, "x%d", i), Timestamp: time.UnixMilli(int64(1e12) + int64(i))})
	}
	produce(t, kafka, records...)
	topic := open(t, kafka)
	position := begin(t, topic.Oldest)
	var rows []*Row
	search := all(50, false, &rows)
	search.All = false
	for pages := 0; len(position.Left) > 0 && pages < total; pages++ {
		next, err := topic.Run(t.Context(), position, search)
		if err != nil {
			t.Fatal(err)
		}
		position = next
	}
	if len(rows) != total || rows[0].Value.Text != "x0" || rows[total-1].Value.Text != fmt.Sprint("x", total-1) {
		t.Errorf("%d rows", len(rows))
	}
}
