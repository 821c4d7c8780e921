package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/tier/format"
)

// withGroups returns a backup in which each group has an offset in each partition of one topic.
func withGroups(partitions int32, groups ...string) *Backup {
	topic := Topic{ID: TopicID{1}, Name: "orders", Partitions: make([]Partition, partitions), Settings: map[string]string{"retention.ms": "-1"}}
	for _, group := range groups {
		for p := range partitions {
			topic.Offsets = append(topic.Offsets, Offset{Group: group, Partition: p, Offset: 7})
		}
	}
	return &Backup{Topics: []Topic{topic}}
}

var longID = strings.Repeat("<", 32000)

func TestLongGroupIDIsStoredOnce(t *testing.T) {
	b := withGroups(1000, longID, "billing")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	content, err := b.encodeWithin(1<<20, 1)
	testutil.Must(t, err)
	got, err := Decode(content)
	runtime.ReadMemStats(&after)
	if testutil.Must(t, err); len(got.Gaps) > 0 || !reflect.DeepEqual(got.Topics, withGroups(1000, longID, "billing").Topics) {
		t.Errorf("the decoded backup has %d offsets and the gaps %v, want the original", len(got.Topics[0].Offsets), got.Gaps)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 24<<20 {
		t.Errorf("encoding and decoding allocated %d bytes, want less than a copy of the ID for each offset", allocated)
	}
	var earlier Backup
	if testutil.Must(t, format.DecodeDocument(documentKind, content, &earlier)); len(earlier.Gaps) != 1 || len(earlier.Topics[0].Offsets) != 1000 {
		t.Errorf("an earlier release reads %d offsets and the gaps %v, want those of billing, and one gap", len(earlier.Topics[0].Offsets), earlier.Gaps)
	}
}

func TestBinaryGroupIDsStayDistinct(t *testing.T) {
	content, err := withGroups(1, "g\xfe", "g\xff").Encode()
	testutil.Must(t, err)
	got, err := Decode(content)
	if testutil.Must(t, err); !reflect.DeepEqual(got.Topics, withGroups(1, "g\xfe", "g\xff").Topics) {
		t.Errorf("got the offsets %+v, want the original IDs", got.Topics[0].Offsets)
	}
}

func TestOffsetsTravelPacked(t *testing.T) {
	want := []TopicOffset{{"a", Offset{Group: "billing"}}, {"b", Offset{Group: "billing"}}}
	s := NewService(Config{Offsets: func(context.Context, int32) ([]TopicOffset, error) { return want, nil }}, nil)
	defer s.Close()
	body, err := s.Handle(t.Context(), backuprpc.Offsets, []byte(`[{"index":0,"packed":true}]`))
	testutil.Must(t, err)
	var got []shardOffsets
	testutil.Must(t, json.Unmarshal(body, &got))
	const billingInBase64 = "YmlsbGluZw=="
	if bytes.Count(body, []byte("billing"))+bytes.Count(body, []byte(billingInBase64)) != 1 || !reflect.DeepEqual(unpack(got[0].Packed), want) {
		t.Errorf("the response is %s, want both offsets with one copy of the ID", body)
	}
}

func TestOnlyLargestItemsAreLeftOut(t *testing.T) {
	settings := map[string]string{"retention.ms": "-1", "list": strings.Repeat("x", 30000)}
	schemas := []Record{{Key: []byte("large"), Value: make([]byte, 7000)}, {Key: []byte("small")}}
	build := func() *Backup {
		b := withGroups(2, "billing", "eve")
		b.Topics[0].Offsets[2].Metadata = make([]byte, 40000)
		b.Topics[0].Settings, b.Schemas = settings, schemas
		b.Settings = []Settings{{metadata.ResourceGroup, "eve", map[string]string{"key": strings.Repeat("x", 20000)}}}
		return b
	}
	content, err := build().Encode()
	testutil.Must(t, err)
	if got, err := build().encodeWithin(len(content), 1); err != nil || !bytes.Equal(got, content) {
		t.Errorf("a backup of exactly the limit has %d of %d bytes (error %v), want it complete", len(got), len(content), err)
	}
	var b *Backup
	for i, want := range []string{`offsets of group "eve"`, `setting list of topic "orders"`, `settings of group "eve"`, `schema record "large"`} {
		limit := len(content) - 1
		content, err = build().encodeWithin(limit, 1)
		testutil.Must(t, err)
		b, err = Decode(content)
		if testutil.Must(t, err); len(content) > limit || len(b.Gaps) != i+1 || !strings.Contains(b.Gaps[i].String(), want) {
			t.Fatalf("with the limit %d, the backup has %d bytes and the gaps %v, want %d gaps, the last for the %s", limit, len(content), b.Gaps, i+1, want)
		}
	}
	if !reflect.DeepEqual(b.Topics, withGroups(2, "billing").Topics) || len(b.Schemas) != 1 {
		t.Errorf("the backup is %+v, want all small items", b)
	}
	if len(settings) != 2 || string(schemas[0].Key) != "large" {
		t.Error("the settings or schemas that the backup shares were changed")
	}
	next := &Backup{}
	if next.addGap(metadata.GroupTopic, 0, "no leader", b); len(next.Gaps) != 2 || next.Gaps[0] != b.Gaps[0] {
		t.Errorf("a backup that copies the shard has the gaps %v, want it to name the missing group too", next.Gaps)
	}
	if _, err := build().encodeWithin(100, 1); err == nil {
		t.Error("a backup fits into 100 bytes, want an error")
	}
}
