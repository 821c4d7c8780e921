package faults

import (
	"testing"

	"odradek/broker/base/testutil"
	"odradek/sim/disksim"
)

func TestOnlyAnUnchangedIndexFromTheBackupCountsAsOld(t *testing.T) {
	target := diskTarget(t)
	d := target.node(1).Disk()
	write := func(d *disksim.Disk, name, content string) {
		testutil.Must(t, target.writeSynced(d, "/t-0/"+name, disksim.OpenFlags{Create: true}, content))
	}
	testutil.Must(t, d.Mkdir("/t-0"))
	write(d, "partition.metadata", "topic")
	write(d, "00.txnindex", "current")
	backup := d.Copy(target.diskGenerator())
	for _, name := range []string{"01.txnindex", "02.txnindex", "02.log"} {
		write(backup, name, "old")
	}
	testutil.Must(t, target.addOldFiles(d, backup, "/t-0"))
	write(d, "02.txnindex", "rewritten")
	for name, want := range map[string]bool{"00.txnindex": false, "01.txnindex": true, "02.txnindex": false, "02.log": false} {
		if got := target.HasOldIndex("node-1", "/t-0/"+name); got != want {
			t.Errorf("HasOldIndex(%s) = %t, want %t", name, got, want)
		}
	}
}
