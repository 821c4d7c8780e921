package disksim_test

import (
	"bytes"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/sim/disksim"
)

func TestFilesCountUnsyncedBytes(t *testing.T) {
	d := newDisk(1, disksim.Params{})
	f := create(t, d, "/f")
	expect := func(step string, bytes int64, nameSynced bool) {
		t.Helper()
		if got := d.Files()[0]; got.Path != "/f" || got.Unsynced() != bytes || got.NameSynced != nameSynced {
			t.Errorf("after %s: %s has %d unsynced bytes and NameSynced=%t, want %d and %t", step, got.Path, got.Unsynced(), got.NameSynced, bytes, nameSynced)
		}
	}
	write(t, f, bytes.Repeat([]byte{1}, 5000), 0)
	expect("a write", 5000, false)
	testutil.Must(t, f.BeginSync(0).Complete())
	expect("a sync", 0, false)
	root, err := d.Open("/", disksim.OpenFlags{Directory: true})
	testutil.Must(t, err)
	testutil.Must(t, root.BeginSync(0).Complete())
	expect("a sync of the directory", 0, true)
	write(t, f, []byte{2, 2, 2}, 10)
	write(t, f, []byte{0, 0}, 5000)
	expect("an overwrite and an append of zeros", 5, true)
	if got, want := d.Files()[0].Content(), content(t, d, "/f"); !bytes.Equal(got, want) {
		t.Errorf("Content returns %d bytes that differ from the file's %d", len(got), len(want))
	}
}
