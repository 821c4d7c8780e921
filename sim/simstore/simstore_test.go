package simstore

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/storetest"
	"odradek/chaos"
)

// connect returns a client on a node, whose connections are pipes to the server.
func connect(s *Server, node int) *Client {
	return &Client{Node: node, Dial: func(context.Context) (net.Conn, error) {
		client, server := net.Pipe()
		go s.handle(server)
		return client, nil
	}}
}

func TestConformance(t *testing.T) {
	storetest.Run(t, func(*testing.T) store.Store { return connect(NewServer(1, io.Discard), 1) })
}

func TestFaultsAffectOnlyTheirNodes(t *testing.T) {
	const content = "content"
	second := &chaos.Delay{Distribution: "constant", Mean: chaos.Duration(time.Second)}
	type outcome struct {
		putFails, stored, storedLater, intact, listed bool
	}
	healthy := outcome{stored: true, storedLater: true, intact: true, listed: true}
	for _, c := range []struct {
		kind   chaos.Kind
		params chaos.Params
		want   outcome
	}{
		{chaos.StoreError, chaos.Params{Status: 403}, outcome{putFails: true}},
		{chaos.StoreError, chaos.Params{Status: 503, Op: "get"}, outcome{stored: true, storedLater: true, listed: true}},
		{chaos.StoreHang, chaos.Params{Op: "put"}, outcome{putFails: true}},
		{chaos.StoreSlow, chaos.Params{Op: "put", Delay: second}, outcome{putFails: true, storedLater: true, intact: true, listed: true}},
		{chaos.StoreLate, chaos.Params{Delay: second}, outcome{putFails: true, storedLater: true, intact: true, listed: true}},
		{chaos.StoreLostReply, chaos.Params{}, outcome{putFails: true, stored: true, storedLater: true, intact: true, listed: true}},
		{chaos.StoreCorrupt, chaos.Params{}, outcome{stored: true, storedLater: true, listed: true}},
		{chaos.StoreStaleList, chaos.Params{}, outcome{stored: true, storedLater: true, intact: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := NewServer(1, io.Discard)
			line, err := FaultsLine(chaos.InForce{{Nodes: []int{1}, Fault: chaos.Fault{Kind: c.kind, Params: c.params}}})
			testutil.Must(t, errors.Join(err, server.FollowFaults(strings.NewReader(line))))
			for i, want := range []outcome{c.want, healthy} {
				client, key := store.WithTimeout(connect(server, i+1), 100*time.Millisecond), string(rune('a'+i))+"/object"
				exists := func() bool {
					_, err := store.GetBytes(t.Context(), connect(server, 0), key, 100)
					return err == nil
				}
				got := outcome{putFails: store.PutBytes(t.Context(), client, key, []byte(content)) != nil, stored: exists()}
				time.Sleep(2 * time.Second)
				read, _ := store.GetBytes(t.Context(), client, key, 100)
				sizes, _ := store.Sizes(t.Context(), client, key[:2])
				if got.storedLater, got.intact, got.listed = exists(), string(read) == content, len(sizes) == 1; got != want {
					t.Errorf("%s %+v on node 1: node %d got %+v, want %+v", c.kind, c.params, i+1, got, want)
				}
			}
		})
	}
}

func FuzzJournal(f *testing.F) {
	f.Add([]byte("part AAAA"))
	f.Add(bytes.Repeat([]byte{7}, 2*partBytes+1))
	f.Fuzz(func(t *testing.T, content []byte) {
		_, _ = new(JournalReader).Read(content) // must not panic
		var journal bytes.Buffer
		testutil.Must(t, errors.Join(writeChange(&journal, Change{Key: "a b", Content: content}), writeChange(&journal, Change{Key: "c", Deleted: true})))
		var reader JournalReader
		var got []*Change
		for line := range bytes.Lines(journal.Bytes()) {
			change, err := reader.Read(bytes.TrimSuffix(line, []byte("\n")))
			if testutil.Must(t, err); change != nil {
				got = append(got, change)
			}
		}
		if len(got) != 2 || got[0].Key != "a b" || got[0].Deleted || !bytes.Equal(got[0].Content, content) || got[1].Key != "c" || !got[1].Deleted {
			t.Errorf("got the changes %+v, want a creation with %d bytes and a deletion", got, len(content))
		}
	})
}

// slowReader pauses for two seconds before each read.
type slowReader struct{ io.Reader }

func (r slowReader) Read(p []byte) (int, error) {
	time.Sleep(2 * time.Second)
	return r.Reader.Read(p)
}

func TestFaultsThatDependOnTime(t *testing.T) {
	put := func(s store.Store) error { return store.PutBytes(context.Background(), s, "key", []byte("a")) }
	remove := func(s store.Store) error { return s.Delete(context.Background(), "key") }
	for kind, c := range map[chaos.Kind]struct{ rejected, accepted func(store.Store) error }{
		chaos.StoreRetain:   {remove, remove},
		chaos.StoreThrottle: {put, put},
		chaos.StoreImpatient: {func(s store.Store) error {
			return s.Put(context.Background(), "slow", slowReader{strings.NewReader("a")}, 1)
		}, put},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := NewServer(1, io.Discard)
			second := chaos.Params{Delay: &chaos.Delay{Distribution: "constant", Mean: chaos.Duration(time.Second)}}
			server.setFaults(chaos.InForce{{Nodes: []int{1}, Fault: chaos.Fault{Kind: kind, Params: second}}})
			client := connect(server, 1)
			testutil.Must(t, put(client))
			first := c.rejected(client)
			time.Sleep(time.Second)
			if later := c.accepted(client); first == nil || later != nil {
				t.Errorf("%s: got the errors %v and %v, want only the first", kind, first, later)
			}
		})
	}
}

func TestDestructionSparesOtherPrefixes(t *testing.T) {
	for _, kind := range []chaos.Kind{chaos.StoreLose, chaos.StoreDamage, chaos.StoreReplace} {
		var journal strings.Builder
		server := NewServer(1, &journal)
		line, err := DestructionLine(Destruction{Kind: kind, Prefixes: []string{"a/"}})
		testutil.Must(t, errors.Join(err, server.put("a/key", []byte("intact")), server.put("b/key", []byte("intact"))))
		journal.Reset()
		testutil.Must(t, server.FollowFaults(strings.NewReader(line)))
		a, _ := server.read("a/key", 0, -1)
		b, _ := server.read("b/key", 0, -1)
		change, err := new(JournalReader).Read([]byte(strings.TrimSpace(journal.String())))
		testutil.Must(t, err)
		if string(a) == "intact" || string(b) != "intact" || change.Key != "a/key" || !change.Destroyed || change.Deleted == (kind == chaos.StoreDamage) {
			t.Errorf("%s left %q and %q with the change %+v, want only the first destroyed", kind, a, b, change)
		}
	}
}
