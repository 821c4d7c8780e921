package store

import (
	"fmt"
	"math"
	"testing"

	"odradek/broker/base/testutil"
)

// mustWrite writes the records of a change that is expected to succeed.
func (p *topic) mustWrite(records []Record, err error) {
	p.t.Helper()
	testutil.Must(p.t, err)
	p.write(records)
}

func (p *topic) purge(subject string) {
	p.t.Helper()
	for _, permanent := range []bool{false, true} {
		_, records, err := p.state.DeleteSubject(subject, permanent)
		p.mustWrite(records, err)
	}
}

// foreignVersion returns the record that another registry implementation would write.
func foreignVersion(subject string, number, id int) Record {
	value := schemaValue{Subject: subject, Version: number, ID: id, Schema: withField(fmt.Sprint("f", id), true)}
	return Record{schemaKey(subject, number).encode(), mustMarshal(value)}
}

func (p *topic) expectID(subject string, r Registration, want int) {
	p.t.Helper()
	if v, err := p.register(subject, r); err != nil || v.ID != want {
		p.t.Fatalf("registering under %s returned %+v and error %v, want ID %d", subject, v, err, want)
	}
}

func TestHighIDsAreSkippedAndNeverReused(t *testing.T) {
	p := newTopic(t)
	p.write([]Record{foreignVersion("top", 1, math.MaxInt32), foreignVersion("high", 1, countedIDMax+2)})
	p.expectID("a", text(`"int"`), 1)
	p.write([]Record{foreignVersion("edge", 1, countedIDMax)})
	p.expectID("b", text(`"long"`), countedIDMax+1)
	for _, subject := range []string{"high", "edge", "b"} {
		p.purge(subject)
	}
	p.compacted().expectID("c", text(`"string"`), countedIDMax+3)
}

func TestIDsDeletedByOtherRegistriesAreRetired(t *testing.T) {
	p := newTopic(t)
	last := foreignVersion("s", 2, 9)
	p.write([]Record{foreignVersion("s", 1, 1), last, {Key: last.Key}})
	p.write(p.state.RetireLostIDs())
	if again := p.state.RetireLostIDs(); len(again) != 0 {
		t.Errorf("got %d more records after the IDs were retired, want none", len(again))
	}
	p.compacted().expectID("t", text(`"int"`), 10)
}

func TestSchemasWithTheSameGUIDGetDifferentIDs(t *testing.T) {
	p := newTopic(t)
	with := func(name, value string) Registration {
		return Registration{Schema: `"int"`, Metadata: &Metadata{Properties: map[string]string{name: value}}}
	}
	crafted, genuine := with("own", "erpayroll"), with("owner", "payroll")
	if crafted.content().GUID() != genuine.content().GUID() {
		t.Fatal("the GUIDs differ, so the test proves nothing")
	}
	p.expectID("eve", crafted, 1)
	p.expectID("payroll", genuine, 2)
	p.expectID("again", genuine, 2)
}

func TestDeletionDoesNotGrowWithOtherContexts(t *testing.T) {
	p := newTopic(t)
	for i := range 100 {
		p.expectID(fmt.Sprintf(":.c%d:eve", i), text(`"int"`), 1)
	}
	p.expectID("s", text(`"int"`), 1)
	p.purge("s")
	if got, want := string(p.records[len(p.records)-1].Value), `{"maxIds":{".":1}}`; got != want {
		t.Errorf("the last record is %s, want %s", got, want)
	}
}

func TestEmptyValuesAreDeletions(t *testing.T) {
	p := newTopic(t)
	for _, r := range []Record{
		foreignVersion("s", 1, 1),
		{[]byte(`{"subject":"s","magic":0,"keytype":"CONFIG"}`), []byte(`{"compatibilityLevel":"NONE"}`)},
		{settingKey(kindMode, "s").encode(), []byte(`{"mode":"READONLY"}`)},
	} {
		p.write([]Record{r, {r.Key, []byte{}}})
	}
	_, hasConfig := p.state.Config("s")
	_, hasMode := p.state.Mode("s")
	if hasVersion := p.state.Has("s", WithDeleted); hasVersion || hasConfig || hasMode {
		t.Errorf("version: %t, configuration: %t, mode: %t; want all deleted", hasVersion, hasConfig, hasMode)
	}
}

func TestImportDoesNotReplaceAReferencedVersion(t *testing.T) {
	p := newTopic(t)
	p.expectID("part", text(withField("x", true)), 1)
	p.expectID("whole", Registration{Schema: `["R"]`, References: []Reference{{"R", "part", 1}}}, 2)
	p.mustWrite(p.state.SetMode("part", Import, true))
	if _, err := p.register("part", Registration{Schema: `"int"`, ID: number(7), Version: 1}); code(err) != CodeReferenceExists {
		t.Errorf("got %v, want error %d", err, CodeReferenceExists)
	}
}

// TestVerdictIsReusedOnlyForTheSameInputs evaluates one request on three states.
func TestVerdictIsReusedOnlyForTheSameInputs(t *testing.T) {
	p := newTopic(t)
	r := Registration{Schema: `"int"`, Work: &Work{}}
	decide := func() (*Version, *verdict, error) {
		v, _, err := p.state.Register("s", r, false, false)
		return v, r.Work.verdict, err
	}
	_, first, _ := decide()
	p.expectID("other", text(`"long"`), 1)
	if v, second, err := decide(); err != nil || second != first || v.ID != 2 {
		t.Errorf("got %+v, error %v, reused: %t; want ID 2 from the first verdict", v, err, second == first)
	}
	p.expectID("s", text(`"string"`), 2)
	if _, _, err := decide(); code(err) != CodeIncompatible {
		t.Errorf("after the subject changed, got %v, want an incompatibility", err)
	}
}

// fill writes a subject "long" of 2,000 versions and 48,000 other subjects, and deletes some of those.
func fill(b *testing.B, deleted int) *topic {
	p := newTopic(b)
	for id := 1; id <= 50_000; id++ {
		if id <= 2000 {
			p.write([]Record{foreignVersion("long", id, id)})
		} else {
			p.write([]Record{foreignVersion(fmt.Sprint("s", id), 1, id)})
		}
	}
	for i := range deleted {
		p.purge(fmt.Sprint("s", 2001+i))
	}
	return p
}

func BenchmarkDeleteLongSubject(b *testing.B) {
	full := fill(b, 0).state
	for b.Loop() {
		(&topic{t: b, state: full.Snapshot()}).purge("long")
	}
}

func BenchmarkReplay(b *testing.B) {
	for _, deleted := range []int{0, 10_000} {
		b.Run(fmt.Sprint("deleted=", deleted), func(b *testing.B) {
			records := fill(b, deleted).records
			for b.Loop() {
				newTopic(b).write(records)
			}
		})
	}
}

// TestRetriedRegistrationFindsItsOwnVersion evaluates a request again after a write whose response
// was lost.
func TestRetriedRegistrationFindsItsOwnVersion(t *testing.T) {
	p := newTopic(t)
	r := Registration{Schema: `"int"`, Version: 1, Work: &Work{}}
	p.expectID("s", r, 1)
	if v, records, err := p.state.Register("s", r, false, false); err != nil || len(records) != 0 || v.Number != 1 {
		t.Errorf("got %+v, %d records and error %v, want version 1 and no records", v, len(records), err)
	}
}
