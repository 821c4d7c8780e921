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

// startAt returns the position that one of Topic's methods selects.
func startAt(t *testing.T, start func(context.Context) (*Position, error)) *Position {
	t.Helper()
	position, err := start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return position
}

// searchAll returns a search without a filter that appends its results to rows.
func searchAll(limit int, newest bool, rows *[]*Row) Search {
	view := View{Length: 100}
	return Search{Newest: newest, Limit: limit, All: true, Row: view.Row, Found: func(found []*Row) error { *rows = append(*rows, found...); return nil }}
}

// Paging in either direction returns each record once, in pages of about the requested size, and in
// timestamp order across all partitions, even if many records have the same timestamp.
func TestPagesAreOrderedByTimestamp(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 5))
	kafka := client(t, c)
	draw := rand.New(rand.NewPCG(1, 2))
	const total, began = 3000, int64(1_700_000_000_000)
	var records []*kgo.Record
	at := began
	for i := range total {
		if i < 1000 || i > 1800 { // The others share one timestamp.
			at += draw.Int64N(100_000)
		}
		// Partition 4 stays empty.
		records = append(records, &kgo.Record{Topic: "t", Partition: draw.Int32N(4), Value: fmt.Append(nil, i), Timestamp: time.UnixMilli(at)})
	}
	produce(t, kafka, records...)
	topic := open(t, kafka)
	for _, newest := range []bool{true, false} {
		start := topic.Oldest
		if newest {
			start = topic.Newest
		}
		position := startAt(t, start)
		var seen []*Row
		for pages := 0; len(position.Left) > 0; pages++ {
			var page []*Row
			next, err := topic.Run(t.Context(), position, searchAll(100, newest, &page))
			if err != nil {
				t.Fatal(err)
			}
			position = next
			if len(page) > 200 || len(page) < 100 && len(position.Left) > 0 || pages > total {
				t.Fatalf("page %d has %d records, want 100 to 200", pages, len(page))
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
			t.Errorf("newest=%v: got %d rows, %d distinct, ordered=%v; want %d distinct rows in order", newest, len(seen), len(values), ordered, total)
		}
	}
}

// The cases include positions beyond both ends, and a single partition.
func TestSearchStartsAtOffsetOrTimestamp(t *testing.T) {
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
		if _, err := topic.Run(t.Context(), position, searchAll(100, false, &rows)); err != nil {
			t.Fatal(err)
		}
		if len(rows) != test.count || test.count > 0 && rows[0].Value.Text != test.first {
			t.Errorf("%s: got %d rows from %+v, want %d from %q", test.name, len(rows), rows[:min(len(rows), 1)], test.count, test.first)
		}
	}
	if _, err := Open(t.Context(), kafka, "t", []int32{2}); err == nil {
		t.Error("Open succeeded for a partition that does not exist")
	}
}

func TestSearchScansWholeTopicWithProgressAndCanBeStopped(t *testing.T) {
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
	from := startAt(t, topic.Newest)
	rest, err := topic.Run(t.Context(), from, search)
	if want := "a Needle 15007,a Needle 10007,a Needle 5007,a Needle 7"; err != nil || strings.Join(found, ",") != want {
		t.Errorf("found %v, %v, want %s", found, err, want)
	}
	if len(rest.Left) > 0 || last.Read != total || last.Of != total || last.Bytes == 0 {
		t.Errorf("unread ranges %v and progress %+v, want everything read", rest.Left, last)
	}
	enough := errors.New("enough")
	search.Progress = func(Progress) error { return enough }
	if _, err := topic.Run(t.Context(), from, search); !errors.Is(err, enough) {
		t.Errorf("Run returned %v, want the callback's error", err)
	}
}

// The ranges end with transaction markers, which must be neither shown nor waited for.
func TestTransactionMarkersAreSkipped(t *testing.T) {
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
	position := startAt(t, topic.Newest)
	var rows []*Row
	if _, err := topic.Run(t.Context(), position, searchAll(10, true, &rows)); err != nil || len(rows) != 2 {
		t.Errorf("got %d rows, %v, want 2", len(rows), err)
	}
	for offset, there := range []bool{true, false, true, false} { // the others are markers
		if r, err := topic.Record(t.Context(), 0, int64(offset)); (r != nil) != there || err != nil {
			t.Errorf("Record at offset %d = %v, %v, want a record: %t", offset, r, err, there)
		}
	}
}

func TestFollowDeliversOnlyNewRecords(t *testing.T) {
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
	for first := ""; first == ""; { // It is unknown when Follow starts, so produce until a record arrives.
		produce(t, kafka, &kgo.Record{Topic: "t", Partition: 1, Value: []byte("new")})
		select {
		case first = <-came:
			if first != "new" {
				t.Errorf("first live record = %q, want \"new\"", first)
			}
		case <-time.After(10 * time.Millisecond):
		}
	}
	stop()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// Each partition fills a response, so the leader returns them one at a time.
func TestReadsMorePartitionsThanFitInOneResponse(t *testing.T) {
	const partitions = 12
	c := brokertest.Start(t, brokertest.Topic("t", partitions))
	kafka, large := client(t, c), make([]byte, 900_000)
	for i := range int32(partitions) {
		for at := range int64(3) {
			produce(t, kafka, &kgo.Record{Topic: "t", Partition: i, Value: large, Timestamp: time.UnixMilli(int64(i) + 1000*at)})
		}
	}
	topic := open(t, kafka)
	from := startAt(t, topic.Oldest)
	var rows []*Row
	if _, err := topic.Run(t.Context(), from, searchAll(100, false, &rows)); err != nil || len(rows) != 3*partitions {
		t.Errorf("got %d rows, %v, want %d", len(rows), err, 3*partitions)
	}
}

func TestChunkWithTooManyMatchesIsRereadWithoutLoss(t *testing.T) {
	c := brokertest.Start(t, brokertest.Topic("t", 2))
	kafka := client(t, c)
	const total = 1500
	var records []*kgo.Record
	for i := range total {
		records = append(records, &kgo.Record{Topic: "t", Partition: int32(i % 2), Value: fmt.Appendf(nil, "x%d", i), Timestamp: time.UnixMilli(int64(1e12) + int64(i))})
	}
	produce(t, kafka, records...)
	topic := open(t, kafka)
	position := startAt(t, topic.Oldest)
	var rows []*Row
	search := searchAll(50, false, &rows)
	search.All = false
	for pages := 0; len(position.Left) > 0 && pages < total; pages++ {
		next, err := topic.Run(t.Context(), position, search)
		if err != nil {
			t.Fatal(err)
		}
		position = next
	}
	if len(rows) != total || rows[0].Value.Text != "x0" || rows[total-1].Value.Text != fmt.Sprint("x", total-1) {
		t.Errorf("got %d rows, want all %d in order", len(rows), total)
	}
}

func TestFollowCountsEachMatchOnce(t *testing.T) {
	kafka := client(t, brokertest.Start(t, brokertest.Topic("t", 1)))
	burst := make([]*kgo.Record, 1000)
	for i := range burst {
		burst[i] = &kgo.Record{Topic: "t", Value: []byte("miss")}
		if i%4 == 3 {
			burst[i].Value = []byte("hit")
		}
	}
	s, err := NewSearch(Filter{Text: "hit"}, View{Length: 10})
	if err != nil {
		t.Fatal(err)
	}
	shown, skipped, errComplete := 0, 0, errors.New("complete")
	count := func(counter *int, n int) error {
		if *counter += n; shown+skipped >= len(burst)/4 {
			return errComplete
		}
		return nil
	}
	s.Progress = func(Progress) error { produce(t, kafka, burst...); return nil } // called once, at the start
	s.Found = func(rows []*Row) error { return count(&shown, len(rows)) }
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err = open(t, kafka).Follow(ctx, s, func(n int) error { return count(&skipped, n) })
	if !errors.Is(err, errComplete) || shown < followedMax || shown+skipped != len(burst)/4 {
		t.Errorf("%d rows were shown and %d skipped (%v), want at least %d shown, and 250 in total", shown, skipped, err, followedMax)
	}
}
