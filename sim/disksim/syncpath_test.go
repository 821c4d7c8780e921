package disksim_test

import (
	"errors"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/sim/disksim"
)

func TestSyncPathCoversCreationButNotALaterRename(t *testing.T) {
	for _, syncPath := range []bool{false, true} {
		lost, unrenamed := 0, 0
		for seed := range uint64(50) {
			d := newDisk(seed, disksim.Params{SyncPath: syncPath})
			testutil.Must(t, errors.Join(d.Mkdir("a"), d.Mkdir("a/b")))
			testutil.Must(t, create(t, d, "a/b/temp").BeginSync(0).Complete())
			testutil.Must(t, d.Rename("a/b/temp", "a/b/final"))
			d.PowerLoss()
			if _, err := d.Stat("a/b/temp"); err == nil {
				unrenamed++
			} else if _, err := d.Stat("a/b/final"); err != nil {
				lost++
			}
		}
		if (lost == 0) != syncPath || unrenamed == 0 {
			t.Errorf("SyncPath=%t: %d files and %d renames were lost; want lost renames, and lost files only without SyncPath", syncPath, lost, unrenamed)
		}
	}
}
