package inspect

import (
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/env"
)

// A stray log is included and labelled. A partially deleted log and lost+found are skipped.
func TestStrayLogsAreListedAndDeletedLogsSkipped(t *testing.T) {
	disk := sampleLog(t)
	stray, err := commitlog.SetAside(disk, testDir, commitlog.DirStray)
	testutil.Must(t, err)
	doomed := "data/" + commitlog.DirName(commitlog.DirDeleted, "t", 1)
	for _, name := range []string{doomed + "/00000000000000000000.log", "data/lost+found/00000000000000000000.log", "data/backup-2024/notes.txt"} {
		testutil.Must(t, disk.MkdirAll(name[:strings.LastIndexByte(name, '/')]))
		testutil.Must(t, env.WriteFileAtomic(disk, name, []byte("half a log")))
	}
	var stats []LogStat
	testutil.Must(t, Stat(disk, "data", func(item Item) error {
		stats = append(stats, item.(LogStat))
		return nil
	}))
	if len(stats) != 1 || stats[0].Dir != stray || stats[0].State != "stray" || stats[0].Batches != 14 || !strings.Contains(stats[0].String(), " state=stray") {
		t.Errorf("stats = %+v, want one stray log with 14 batches", stats)
	}
	report, err := Verify(disk, "data")
	testutil.Must(t, err)
	noted := false
	for _, note := range report.Notes {
		noted = noted || note.File == stray && strings.Contains(note.What, "a stray log")
	}
	if !noted || report.Batches != 14 {
		t.Errorf("report = %+v, want 14 batches and a note about the stray log", report)
	}
	if len(report.Problems) > 0 {
		t.Errorf("got problems %v, want none", report.Problems)
	}
}
