package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/tier/format"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// golden has every field of the first release set.
var golden = &Backup{
	ClusterID: "cluster", Gaps: []Gap{{metadata.GroupTopic, 7, 1700000000000, "the partition has no leader", false}},
	Topics: []Topic{{
		ID: TopicID{1, 2}, Name: "orders", DeletedAtMs: 1700000001000, ReplicationFactor: 3, Settings: map[string]string{"retention.ms": "-1"},
		Partitions: []Partition{{4, true, 9, 10, 20, 300, "name.manifest", 0}},
		Offsets:    []Offset{{"billing", true, 0, 15, 3, []byte{0xff}}},
	}},
	TopicDefaults: map[string]string{"cleanup.policy": "delete"},
	Settings:      []Settings{{metadata.ResourceGroup, "billing", map[string]string{"share.auto.offset.reset": "earliest"}}},
	Omitted:       []string{"listener.name.public.ssl.key.password"},
	ACLs:          []ACL{{2, 3, "orders", "User:ann", "*", 3, 3}},
	Users:         []User{{"ann", 1, 4096, []byte{1}, []byte{2}, []byte{3}}},
	Quotas:        []Quota{{map[string]*string{"user": new("ann"), "client-id": nil}, map[string]string{"producer_byte_rate": "1e+06"}}},
	Schemas:       []Record{{[]byte("key"), []byte("value"), 1700000002000}}, NextProducerID: 2000,
}

const goldenFile = "testdata/version-1.backup"

func TestGoldenBackup(t *testing.T) {
	content, err := golden.Encode()
	if testutil.Must(t, err); *update {
		testutil.Must(t, os.WriteFile(goldenFile, content, 0o644))
	}
	stored, err := os.ReadFile(goldenFile)
	if testutil.Must(t, err); !bytes.Equal(content, stored) {
		t.Errorf("Encode = %s\nwant %s", content, stored)
	}
	if got, err := Decode(stored); err != nil || !reflect.DeepEqual(got, golden) {
		t.Errorf("Decode = %+v, %v; want %+v", got, err, golden)
	}
	if _, err := Decode(bytes.Replace(stored, []byte("orders"), []byte("orderz"), 1)); !errors.Is(err, format.ErrCorrupt) {
		t.Errorf("Decode of a changed backup = %v, want ErrCorrupt", err)
	}
	// A newer backup must not be skipped like a corrupt one.
	if _, err := Decode(bytes.Replace(stored, []byte("backup 1 "), []byte("backup 2 0 "), 1)); err == nil || format.IsDamage(err) {
		t.Errorf("Decode of version 2 = %v, want an error that is not damage", err)
	}
}

func FuzzDecode(f *testing.F) {
	content, err := golden.Encode()
	testutil.Must(f, err)
	_, body, _ := bytes.Cut(content, []byte("\n"))
	f.Add(body)
	f.Add([]byte(`{"topics":[{"name":"t","offsets":[{"partition":1}]}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		_, _ = Decode(body)
		document, err := format.EncodeDocument(documentKind, json.RawMessage(body))
		if err != nil {
			return
		}
		b, err := Decode(document)
		if err != nil {
			return
		}
		for _, topic := range b.Topics {
			for _, o := range topic.Offsets {
				_ = topic.Partitions[o.Partition] // a restore relies on this
			}
		}
		if !sameContent(b, b) {
			t.Errorf("%+v can't be encoded again", b)
		}
	})
}

func TestRotationKeepsManualAndCompleteBackups(t *testing.T) {
	const periodicKept, manualKept = 5, 2
	var names []Name // oldest first
	add := func(n int, manual, partial bool) []Name {
		for range n {
			names = append(names, newName(1, int64(len(names)), manual, partial))
		}
		return names[len(names)-n:]
	}
	manual, complete, partial := add(manualKept+1, true, false), add(2, false, false), add(periodicKept+1, false, true)
	want := []Name{partial[0], complete[0], manual[0]}
	newestFirst := slices.Clone(names)
	slices.Reverse(newestFirst)
	if got := expired(newestFirst, periodicKept, manualKept); !slices.Equal(got, want) {
		t.Errorf("expired = %v, want %v", got, want)
	}
}

func TestSecretsAreNotSaved(t *testing.T) {
	const secretKey = "listener.name.public.plain.sasl.jaas.config"
	cluster := metadata.ConfigResource{Type: metadata.ResourceBroker}
	img, _, err := metadata.NewImage().Apply(metadata.Batch{Records: []metadata.Record{
		&metadata.ConfigRecord{Resource: cluster, Key: secretKey, Value: "hidden"},
		&metadata.ConfigRecord{Resource: cluster, Key: config.PinnedNodes, Value: "hidden"},
		&metadata.ConfigRecord{Resource: cluster, Key: "log.retention.ms", Value: "5"},
		&metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.ResourceBroker, Name: "1"}, Key: "ssl.key.password", Value: "hidden"},
		metadata.Token{ID: "hidden"}.Record(false),
	}})
	testutil.Must(t, err)
	b := fromImage(img, config.Layers{}, config.Tiering{})
	content, err := b.Encode()
	if testutil.Must(t, err); strings.Contains(string(content), "hidden") || !slices.Equal(b.Omitted, []string{secretKey}) || b.Summary().Settings != 1 {
		t.Errorf("the backup is %s, want one setting, and only the name of %s", content, secretKey)
	}
}

// scriptedLeader reports a sequence of last stable offsets and high watermarks. The last pair stays.
type scriptedLeader [][2]int64

func (l *scriptedLeader) Offsets() (lastStable, highWatermark int64, err error) {
	now := (*l)[0]
	if len(*l) > 1 {
		*l = (*l)[1:]
	}
	return now[0], now[1], nil
}

func (l *scriptedLeader) Flush(context.Context) (int64, error) { return (*l)[0][0], nil }

func (l *scriptedLeader) VerifyAndFlush(ctx context.Context) (int64, error) { return l.Flush(ctx) }

func TestUploadWaitsForMarkersOfEarlierTransactions(t *testing.T) {
	for name, test := range map[string]struct {
		script scriptedLeader
		want   int64
	}{
		"no transaction":               {scriptedLeader{{5, 5}, {9, 9}}, 5},
		"it stays open":                {scriptedLeader{{2, 5}, {2, 9}}, 5},
		"its marker follows a new one": {scriptedLeader{{2, 5}, {5, 7}, {5, 8}, {8, 20}}, 7},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got, err := awaitTransactions(t.Context(), &test.script, time.Second); got != test.want || err != nil {
				t.Errorf("%s: awaitTransactions = %d, %v; want %d", name, got, err, test.want)
			}
		})
	}
}

// fixedController has only an image.
type fixedController struct {
	Controller
	img *metadata.Image
}

func (c fixedController) Image() *metadata.Image { return c.img }

func TestLeaderWithAnotherStoreIsRecognized(t *testing.T) {
	img := metadata.NewImage()
	for id, url := range []string{"file:///a", "file:///a", "file:///b"} {
		img.Brokers[int32(id)] = &metadata.Broker{Features: []metadata.FeatureRange{{Name: metadata.StoreMark(url)}}}
	}
	s := &Service{cfg: Config{Controller: fixedController{img: img}}}
	if same, other := s.sharesStore(1), s.sharesStore(2); !same || other {
		t.Errorf("sharesStore is %v for the same URL and %v for another, want true and false", same, other)
	}
}
