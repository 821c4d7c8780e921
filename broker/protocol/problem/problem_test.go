package problem

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// golden is one entry, with a last byte that a later release might have added.
const golden = "\x1d" + "\x02k" + "\x02t" + "\x00\x00\x00\x03" +
	"\x00\x00\x00\x00\x00\x00\x00\x0a" + "\x00\x00\x00\x00\x00\x00\x00\x14" + "\x03no" + "\xff"

func decode(content []byte) ([]Problem, error) {
	var dir kmsg.DescribeLogDirsResponseDir
	dir.UnknownTags.Set(tag, content)
	return Attached(&dir)
}

func TestAttachedIgnoresUnknownFields(t *testing.T) {
	want := []Problem{{Kind: "k", Topic: "t", Partition: 3, StartOffset: 10, EndOffset: 20, Detail: "no"}}
	if got, err := decode([]byte(golden)); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and error %v, want %v", got, err, want)
	}
	if got, err := decode([]byte(golden + golden[:9])); err == nil || !slices.Equal(got, want) {
		t.Errorf("with a truncated second entry, got %v and error %v, want %v and an error", got, err, want)
	}
}

func FuzzAttached(f *testing.F) {
	f.Add([]byte(golden + golden))
	f.Fuzz(func(t *testing.T, content []byte) {
		want, _ := decode(content) // the entries before a malformed one must round-trip too
		var dir kmsg.DescribeLogDirsResponseDir
		Attach(&dir, want)
		if got, err := Attached(&dir); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v and error %v, want %v", got, err, want)
		}
	})
}
