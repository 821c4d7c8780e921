package metadata

import (
	"bytes"
	"encoding/hex"
	"errors"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// The test checks these properties for random batches:
//
//   - Apply leaves the old image unchanged, and rejects a batch for another version.
//   - Batches and snapshots survive an encoding round trip.
//   - The delta from Apply lists everything that Diff finds.
//   - Both maps of topics agree.
func TestApplyRandomBatches(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		image := NewImage()
		for range rapid.IntRange(1, 12).Draw(t, "batches") {
			before := AppendSnapshot(nil, image)
			batch := drawBatch(t, image)
			decoded, err := DecodeBatch(AppendBatch(nil, batch))
			if err != nil {
				t.Fatal(err)
			}
			next, delta, err := image.Apply(decoded)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(before, AppendSnapshot(nil, image)) {
				t.Fatal("Apply modified the original image")
			}
			if _, _, err := next.Apply(batch); !errors.Is(err, ErrStale) {
				t.Fatalf("applying a batch twice = %v, want ErrStale", err)
			}
			checkDelta(t, image, next, delta)
			checkSnapshot(t, next)
			image = next
		}
	})
}

// checkDelta verifies that the delta from Apply lists every change that Diff finds. It may also
// list values that were set without changing.
func checkDelta(t *rapid.T, old, new *Image, delta *Delta) {
	if delta.Version != new.Version || delta.Full {
		t.Fatalf("delta = %+v, want an incremental one with the new image's version", delta)
	}
	named := map[UUID]TopicDelta{}
	for _, topic := range delta.Topics {
		named[topic.ID] = topic
	}
	exact := Diff(old, new)
	for _, want := range exact.Topics {
		got := named[want.ID]
		if got.Created != want.Created || got.Deleted != want.Deleted || got.Name != want.Name || !contains(got.Partitions, want.Partitions) {
			t.Fatalf("delta = %+v, want it to include %+v", got, want)
		}
	}
	if !contains(delta.Brokers, exact.Brokers) || !contains(delta.Configs, exact.Configs) || exact.Cluster && !delta.Cluster ||
		!contains(delta.Tiers, exact.Tiers) || exact.DeletedTopics && !delta.DeletedTopics ||
		exact.Features && !delta.Features || exact.Quotas && !delta.Quotas || exact.ACLs != delta.ACLs && !delta.ACLs {
		t.Fatalf("delta = %+v, want it to include %+v", delta, exact)
	}
}

func contains[T comparable](all, some []T) bool {
	in := map[T]bool{}
	for _, v := range all {
		in[v] = true
	}
	for _, v := range some {
		if !in[v] {
			return false
		}
	}
	return true
}

func checkSnapshot(t *rapid.T, image *Image) {
	encoded := AppendSnapshot(nil, image)
	restored, err := DecodeSnapshot(encoded)
	if err != nil {
		t.Fatal(err)
	}
	if !equalImages(restored, image) {
		t.Fatalf("restored image = %+v\nwant %+v", restored, image)
	}
	if d := Diff(image, restored); len(d.Topics)+len(d.Brokers)+len(d.Configs)+len(d.Tiers) > 0 || d.ACLs || d.DeletedTopics {
		t.Fatalf("Diff of equal images = %+v, want it empty", d)
	}
	if image.TopicCount() != image.index.topicsByID.Len() {
		t.Fatal("the indexes by name and by ID have different sizes")
	}
	for name, topic := range image.index.topics.All() {
		if image.TopicByID(topic.ID) != topic || topic.Name != name {
			t.Fatalf("topic %s differs between the indexes by name and by ID", name)
		}
	}
}

func TestApplyRejectsInconsistentRecords(t *testing.T) {
	id := UUID{1}
	base := NewImage()
	base, _, err := base.Apply(Batch{Records: []Record{
		&ClusterRecord{ClusterID: "c"}, &BrokerRecord{Broker: Broker{ID: 1, Epoch: 5}}, &TopicRecord{ID: id, Name: "t"},
		&PartitionRecord{TopicID: id, Partition: Partition{LeaderEpoch: 3, PartitionEpoch: 3}}, &ProducerIDsRecord{Next: 10},
	}})
	if err != nil {
		t.Fatal(err)
	}
	for name, record := range map[string]Record{
		"another cluster":                  &ClusterRecord{ClusterID: "d"},
		"no cluster":                       &ClusterRecord{},
		"broker epoch goes back":           &BrokerRecord{Broker: Broker{ID: 1, Epoch: 4}},
		"state of an older registration":   &BrokerStateRecord{ID: 1, Epoch: 4},
		"state of an unknown broker":       &BrokerStateRecord{ID: 2},
		"removal of an older registration": &RemoveBrokerRecord{ID: 1, Epoch: 4},
		"topic's name is taken":            &TopicRecord{ID: UUID{2}, Name: "t"},
		"topic's id is taken":              &TopicRecord{ID: id, Name: "u"},
		"topic without name":               &TopicRecord{ID: UUID{2}},
		"unknown topic":                    &RemoveTopicRecord{ID: UUID{2}},
		"partition of unknown topic":       &PartitionRecord{TopicID: UUID{2}},
		"partition leaves a gap":           &PartitionRecord{TopicID: id, Index: 2},
		"negative partition":               &PartitionRecord{TopicID: id, Index: -1},
		"leader epoch goes back":           &PartitionRecord{TopicID: id, Partition: Partition{LeaderEpoch: 2, PartitionEpoch: 4}},
		"partition epoch goes back":        &PartitionRecord{TopicID: id, Partition: Partition{LeaderEpoch: 3, PartitionEpoch: 2}},
		"producer ids go back":             &ProducerIDsRecord{Next: 9},
		"feature below zero":               &FeatureRecord{Name: "f", Level: -1},
		"quota without entity":             &QuotaRecord{Key: "producer_byte_rate"},
		"credential without user":          &ScramRecord{},
		"ACL without principal":            &ACLRecord{ACL: ACL{ResourceName: "t"}},
		"no voters":                        &VotersRecord{},
		"a voter twice":                    &VotersRecord{Nodes: []int32{1, 1}},
	} {
		batch := Batch{BaseVersion: base.Version, Records: []Record{&ProducerIDsRecord{Next: 11}, record}}
		if next, _, err := base.Apply(batch); !errors.Is(err, ErrInconsistent) || next != nil {
			t.Errorf("%s: Apply = %v, want ErrInconsistent", name, err)
		}
	}
	if base.NextProducerID != 10 {
		t.Error("a rejected batch modified the image")
	}
}

func TestDeltaOfRecreatedTopic(t *testing.T) {
	old, _, _ := NewImage().Apply(Batch{Records: []Record{&TopicRecord{ID: UUID{9}, Name: "t"}}})
	_, delta, err := old.Apply(Batch{BaseVersion: 1, Records: []Record{
		&RemoveTopicRecord{ID: UUID{9}},
		&TopicRecord{ID: UUID{1}, Name: "t"},
		&PartitionRecord{TopicID: UUID{1}, Partition: Partition{}},
		&TopicRecord{ID: UUID{2}, Name: "gone"}, &RemoveTopicRecord{ID: UUID{2}},
	}})
	want := []TopicDelta{{ID: UUID{9}, Name: "t", Deleted: true}, {ID: UUID{1}, Name: "t", Created: true, Partitions: []int32{0}}}
	if err != nil || !reflect.DeepEqual(delta.Topics, want) {
		t.Errorf("topic deltas = %+v, %v; want %+v", delta.Topics, err, want)
	}
}

// goldenBatch has a record of each kind, with every field set.
var goldenBatch = Batch{BaseVersion: 300, Records: []Record{
	&ClusterRecord{ClusterID: "cluster"},
	&BrokerRecord{Broker: Broker{ID: 1, Epoch: 300, IncarnationID: UUID{1, 2}, DirectoryID: UUID{3, 4}, Host: "host", Port: 9092, Rack: "rack", ControllerAddress: "host:9093", Fenced: true, ShuttingDown: true, Features: []FeatureRange{{"feature", 0, 2}}}},
	&BrokerStateRecord{ID: 1, Epoch: 300, Fenced: false, ShuttingDown: true},
	&RemoveBrokerRecord{ID: 2, Epoch: 7},
	&TopicRecord{ID: UUID{5, 6}, Name: "topic"},
	&RemoveTopicRecord{ID: UUID{7, 8}},
	&PartitionRecord{TopicID: UUID{5, 6}, Index: 2, Partition: Partition{Replicas: []int32{1, 2, 3}, ISR: []int32{2}, ELR: []int32{1}, LastKnownLeader: -1, Leader: 2, LeaderEpoch: 4, PartitionEpoch: 5, Adding: []int32{3}, Removing: []int32{1}}},
	&ConfigRecord{Resource: ConfigResource{Type: ResourceTopic, Name: "topic"}, Key: "retention.ms", Value: "1"},
	&ConfigRecord{Resource: ConfigResource{Type: ResourceBroker, Name: ""}, Key: "min.insync.replicas", Remove: true},
	&ProducerIDsRecord{Next: 1000},
	&FeatureRecord{Name: "feature", Level: 2},
	&QuotaRecord{Entity: QuotaEntity{User: QuotaName{QuotaNamed, "u"}, ClientID: QuotaName{Kind: QuotaDefault}}, Key: "producer_byte_rate", Value: 1024.5},
	&ScramRecord{User: ScramUser{"u", 1}, Credential: ScramCredential{Salt: []byte{1}, StoredKey: []byte{2}, ServerKey: []byte{3}, Iterations: 4096}},
	&CordonRecord{ID: 1, Epoch: 300, Cordoned: true},
	&ACLRecord{ACL: ACL{ResourceType: 2, PatternType: 4, ResourceName: "t", Permission: 3, Principal: "User:u", Host: "10.0.0.0/8", Operation: 3}},
	&VotersRecord{Nodes: []int32{1, 3, 200}},
}}

// The format must stay stable, so that later releases can read today's logs.
func TestGoldenBatch(t *testing.T) {
	golden := goldenFile(t, "testdata/batch.hex", AppendBatch(nil, goldenBatch))
	decoded, err := DecodeBatch(golden)
	if err != nil || !reflect.DeepEqual(decoded, goldenBatch) {
		t.Errorf("DecodeBatch = %+v, %v; want goldenBatch", decoded, err)
	}
}

// TestGoldenSnapshot checks the format of the image that results from most of goldenBatch.
func TestGoldenSnapshot(t *testing.T) {
	records := slices.Clone(goldenBatch.Records)
	partition := *records[6].(*PartitionRecord)
	partition.Index = 0 // a topic's first partition
	records[6] = &partition
	// the topic to remove doesn't exist
	records = append(slices.Delete(records, 5, 6), &TopicRecord{ID: UUID{7, 8}, Name: "empty"})
	records = slices.Delete(records, 3, 4) // neither does the broker to remove
	image, _, err := NewImage().Apply(Batch{Records: records})
	if err != nil {
		t.Fatal(err)
	}
	golden := goldenFile(t, "testdata/snapshot.hex", AppendSnapshot(nil, image))
	decoded, err := DecodeSnapshot(golden)
	if err != nil || !equalImages(decoded, image) {
		t.Errorf("DecodeSnapshot = %+v, %v; want the image that was encoded", decoded, err)
	}
	for name, at := range map[string]int{"another format": 0, "another kind": 3, "another version of a record": 4} {
		b := bytes.Clone(golden)
		b[at] = 99
		if _, err := DecodeSnapshot(b); !errors.Is(err, ErrUnknown) {
			t.Errorf("%s: DecodeSnapshot = %v, want ErrUnknown", name, err)
		}
	}
}

func TestDecodesRecordsInLayoutVersionZero(t *testing.T) {
	old := goldenBatch
	old.Records = slices.Clone(old.Records[:10])
	broker, partition := *old.Records[1].(*BrokerRecord), *old.Records[6].(*PartitionRecord)
	broker.Broker.Features, partition.Partition.Adding, partition.Partition.Removing = nil, nil, nil
	old.Records[1], old.Records[6] = &broker, &partition
	decoded, err := DecodeBatch(goldenFile(t, "testdata/batch-0.hex", nil))
	if err != nil || !reflect.DeepEqual(decoded, old) {
		t.Errorf("DecodeBatch = %+v, %v; want goldenBatch without the newer fields", decoded, err)
	}
}

// goldenFile returns the bytes of a golden file, and compares them with encoded unless that is nil.
// If REWRITE is set, it updates the file first.
func goldenFile(t *testing.T, file string, encoded []byte) []byte {
	t.Helper()
	if encoded != nil && os.Getenv("REWRITE") != "" {
		if err := os.WriteFile(file, []byte(hex.EncodeToString(encoded)+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	golden, err := hex.DecodeString(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	if encoded != nil && !bytes.Equal(golden, encoded) {
		t.Errorf("encoded\n%x\nwant the golden bytes\n%x", encoded, golden)
	}
	return golden
}

func TestDecodeBatchRejectsMalformedInput(t *testing.T) {
	good := AppendBatch(nil, Batch{Records: []Record{&ProducerIDsRecord{Next: 3}}})
	change := func(at int, to byte) []byte {
		b := bytes.Clone(good)
		b[at] = to
		return b
	}
	for name, c := range map[string]struct {
		b    []byte
		want error
	}{
		"nothing":          {nil, ErrCorrupt},
		"short":            {good[:len(good)-1], ErrCorrupt},
		"long":             {append(bytes.Clone(good), 0), ErrCorrupt},
		"format":           {change(0, 3), ErrUnknown},
		"snapshot's":       {change(0, formatSnapshot), ErrUnknown},
		"too many records": {change(2, 100), ErrCorrupt},
		"kind":             {change(3, 99), ErrUnknown},
		"record version":   {change(4, 1), ErrUnknown},
		"record too long":  {change(5, 90), ErrCorrupt},
		"record too short": {change(5, 0), ErrCorrupt},
	} {
		if _, err := DecodeBatch(c.b); !errors.Is(err, c.want) {
			t.Errorf("%s: DecodeBatch = %v, want %v", name, err, c.want)
		}
	}
}

func FuzzDecodeBatch(f *testing.F) {
	f.Add(AppendBatch(nil, goldenBatch))
	f.Add(AppendBatch(nil, goldenTierBatch))
	f.Fuzz(func(t *testing.T, b []byte) {
		batch, err := DecodeBatch(b)
		if err != nil {
			return
		}
		again, err := DecodeBatch(AppendBatch(nil, batch))
		if err != nil || !reflect.DeepEqual(again, batch) {
			t.Fatalf("round trip of %+v\n= %+v (error %v), want the same", batch, again, err)
		}
		NewImage().Apply(batch)
	})
}

func FuzzDecodeSnapshot(f *testing.F) {
	image, _, _ := NewImage().Apply(Batch{Records: []Record{&ClusterRecord{ClusterID: "c"}, &TopicRecord{ID: UUID{1}, Name: "t"}}})
	f.Add(AppendSnapshot(nil, image))
	f.Fuzz(func(t *testing.T, b []byte) {
		if image, err := DecodeSnapshot(b); err == nil {
			if _, err := DecodeSnapshot(AppendSnapshot(nil, image)); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// The test changes each field in turn. After loading a snapshot, subscribers learn only of objects
// that compare as unequal.
func TestEqualComparesAllFields(t *testing.T) {
	eachFieldCounts(t, (*Broker).Equal)
	eachFieldCounts(t, (*Partition).Equal)
}

func eachFieldCounts[T any](t *testing.T, equal func(a, b *T) bool) {
	t.Helper()
	for field := range reflect.TypeFor[T]().Fields() {
		a, b := new(T), new(T)
		if !equal(a, b) {
			t.Fatalf("two empty %T are not equal", a)
		}
		value := reflect.ValueOf(b).Elem().FieldByIndex(field.Index)
		switch value.Kind() {
		case reflect.Bool:
			value.SetBool(true)
		case reflect.String:
			value.SetString("x")
		case reflect.Int32, reflect.Int64:
			value.SetInt(7)
		case reflect.Slice:
			value.Set(reflect.MakeSlice(value.Type(), 1, 1))
		case reflect.Array:
			value.Index(0).SetUint(7)
		default:
			t.Fatalf("%T.%s: the test has no value for this kind of field", b, field.Name)
		}
		if equal(a, b) {
			t.Errorf("Equal ignores %T.%s", b, field.Name)
		}
	}
}
