package history

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
)

func add(b *metadata.Builder, c changes.Change) {
	for _, r := range AppendRecords(b.Image(), c) {
		_ = b.Apply(r) // config records always apply
	}
}

func all(b *metadata.Builder) []changes.Change {
	return Select(b.Image(), changes.Query{}, func(*changes.Change) bool { return true }).Changes
}

var large = changes.Change{Action: changes.DeleteRecords, Items: slices.Repeat([]changes.Item{{Old: new(strings.Repeat("x", 8000))}}, 50)}

func TestStoredFormat(t *testing.T) {
	b := metadata.NewBuilder(metadata.NewImage())
	add(b, changes.Change{Action: changes.ResetOffsets})
	_ = b.Apply(ReceiptRecord(b.Image(), &Report{Node: 2, ID: "r"}))
	want := map[metadata.ConfigResource]map[string]string{
		{Type: 73}:                       {"last": "1", "bytes/74": "79", "node/2": "r"},
		{Type: 74, Name: "000000000001"}: {"change": `{"id":1,"timeMs":0,"principal":"","action":"reset-offsets","kind":"","name":""}`},
	}
	if got := maps.Collect(b.Image().AllConfigs()); !maps.EqualFunc(got, want, maps.Equal) {
		t.Errorf("stored %v, want %v", got, want)
	}
}

func TestFrequentChangesDisplaceOnlyTheirOwnKind(t *testing.T) {
	b := metadata.NewBuilder(metadata.NewImage())
	add(b, changes.Change{Action: changes.Delete})
	for range 9 {
		add(b, large)
	}
	var ids []int64
	for _, c := range all(b) {
		ids = append(ids, c.ID)
	}
	if want := []int64{10, 9, 8, 7, 6, 1}; !slices.Equal(ids, want) {
		t.Errorf("the history has the changes %v, want %v", ids, want)
	}
}

// silentController executes reports, but does not respond until a time.
type silentController struct {
	*metadata.Builder
	until time.Time
	added int
}

func (c *silentController) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if receipt := ReceiptRecord(c.Image(), req.(*Request).Report); receipt != nil {
		_ = c.Apply(receipt)
		c.added += len(req.(*Request).Report.Changes)
	}
	if time.Now().Before(c.until) {
		<-ctx.Done()
	}
	return &Response{}, ctx.Err()
}

func TestRecorderReportsAnOutageAndAddsNothingTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		img := &metadata.Image{Features: map[string]int16{metadata.MetadataVersion: metadata.Level45}}
		c := &silentController{Builder: metadata.NewBuilder(metadata.NewImage()), until: time.Now().Add(time.Minute)}
		var senders sync.WaitGroup
		r := &Recorder{
			Controller: c, Logger: slog.New(slog.DiscardHandler), Image: func() *metadata.Image { return img },
			Spawn: func(f func(context.Context)) { senders.Go(func() { f(t.Context()) }) },
		}
		for range 13 {
			r.Record(large)
			time.Sleep(time.Second)
		}
		if found := r.Problems(); len(found) != 2 {
			t.Errorf("during the outage, the problems are %v; want a delay and a loss", found)
		}
		senders.Wait()
		if found := r.Problems(); c.added != 11 || len(found) != 1 || !strings.HasPrefix(found[0].Detail, "2 changes") {
			t.Errorf("%d changes were added, with the problems %v; want 11, and 2 dropped", c.added, found)
		}
	})
}

func FuzzRequest(f *testing.F) {
	f.Add([]byte(`{"Report":{"Node":1,"ID":"r","Changes":[{"items":[{}]}]},"Outcome":{"Epoch":1},"RestoreAs":"t"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var req Request
		_ = new(Response).ReadFrom(data)
		if req.ReadFrom(data) == nil && new(Request).ReadFrom(req.AppendTo(nil)) != nil {
			t.Errorf("%q does not survive a round trip", data)
		}
	})
}
