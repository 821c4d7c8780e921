package datadir

import (
	"errors"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

// golden compares a file on disk with testdata/file, and returns the expected text. If REWRITE is
// set, it updates the golden file first.
func golden(t *testing.T, disk env.Disk, name, file string) string {
	t.Helper()
	got, err := env.ReadFile(disk, name, FileBytesMax)
	if err != nil {
		t.Fatal(err)
	}
	if os.Getenv("REWRITE") != "" {
		if err := os.WriteFile("testdata/"+file, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile("testdata/" + file)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != string(want) {
		t.Errorf("%s is\n%s\nwant\n%s", name, got, want)
	}
	return string(want)
}

func diskWithFile(t *testing.T, name, content string) *memenv.Disk {
	t.Helper()
	disk := memenv.NewDisk()
	if err := env.WriteFileAtomic(disk, name, []byte(content)); err != nil {
		t.Fatal(err)
	}
	return disk
}

var directory = metadata.UUID{1, 2, 3, 15: 255}

func TestMetaPropertiesGolden(t *testing.T) {
	disk := memenv.NewDisk()
	id := &Identity{disk: disk, File: metaPropertiesName, NodeID: 7, DirectoryID: directory}
	if err := id.Join("cluster", false); err != nil {
		t.Fatal(err)
	}
	text := golden(t, disk, metaPropertiesName, "meta.properties_v1")
	back, err := OpenIdentity(diskWithFile(t, metaPropertiesName, text), ".", 7, "cluster")
	if err != nil || back.NodeID != 7 || back.clusterID != "cluster" || back.DirectoryID != directory {
		t.Errorf("OpenIdentity = %+v, %v; want the identity that was saved", back, err)
	}
	if err := id.Join("cluster", true); err != nil {
		t.Fatal(err)
	}
	short := golden(t, disk, metaPropertiesName, "meta.properties_kafka")
	if back, err := OpenIdentity(diskWithFile(t, metaPropertiesName, short), ".", 7, "cluster"); err != nil || back.DirectoryID != directory || !back.short {
		t.Errorf("OpenIdentity = %+v, %v; want the saved directory ID in short form", back, err)
	}
	edited := "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") // as saved by a Windows editor
	if back, err := OpenIdentity(diskWithFile(t, metaPropertiesName, edited), ".", 7, "cluster"); err != nil || back.DirectoryID != directory {
		t.Errorf("OpenIdentity with BOM and CRLF = %+v, %v; want the saved directory ID", back, err)
	}
	for what, bad := range map[string]string{
		"another version": strings.Replace(text, "version=1", "version=2", 1), "no version": strings.Replace(text, "version=1", "", 1),
		"no node": strings.Replace(text, "node.id=7", "", 1), "no directory": strings.Replace(text, "directory.id=", "directory.id=x", 1), "empty": "",
	} {
		if _, err := OpenIdentity(diskWithFile(t, metaPropertiesName, bad), ".", 7, ""); !errors.Is(err, ErrWrongDisk) {
			t.Errorf("%s: OpenIdentity = %v, want ErrWrongDisk", what, err)
		}
	}
}

func TestBrokerStateGolden(t *testing.T) {
	disk := memenv.NewDisk()
	s, err := OpenState(identityOn(disk), metadata.UUID{9}, dataDirs(directory))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Registered(12), s.NoteRecovered(func(metadata.UUID) bool { return true }), s.StoppedCleanly()); err != nil {
		t.Fatal(err)
	}
	text := golden(t, disk, StateName, "broker.state_v1_gaps")
	third, err := os.ReadFile("testdata/broker.state_v1_recent")
	if err != nil {
		t.Fatal(err)
	}
	second, err := os.ReadFile("testdata/broker.state_v1_seen")
	if err != nil {
		t.Fatal(err)
	}
	first, err := os.ReadFile("testdata/broker.state_v1") // as written by release 0.1.0
	if err != nil {
		t.Fatal(err)
	}
	for what, text := range map[string]string{"this release": text, "the first release": string(first), "the second release": string(second), "the third release": string(third)} {
		killed := diskWithFile(t, StateName, strings.Replace(text, `"clean":true`, `"clean":false`, 1))
		for range 2 {
			if s, err := OpenState(identityOn(killed), metadata.UUID{10}, dataDirs(directory)); err != nil || s.GapsRecorded != (what == "this release") {
				t.Errorf("after a crash of %s: state = %+v, %v; only this release records gaps", what, s, err)
			}
		}
		back, err := OpenState(identityOn(diskWithFile(t, StateName, text)), metadata.UUID{10}, dataDirs(directory))
		if err != nil || !back.GapsRecorded || !back.intact || back.BrokerEpoch != 12 || back.LastEpoch != 12 || !reflect.DeepEqual(back.Incarnations, []metadata.UUID{{9}, {10}}) {
			t.Errorf("file of %s: state = %+v, %v; want intact logs, epoch 12 and both incarnations", what, back, err)
		}
		// A file with an unknown version is ignored, so the node may have lost data.
		other := strings.Replace(text, `"version":1`, `"version":2`, 1)
		back, err = OpenState(identityOn(diskWithFile(t, StateName, other)), metadata.UUID{10}, dataDirs(directory))
		if err != nil || back.intact || back.BrokerEpoch != -1 {
			t.Errorf("file of %s with version 2: state = %+v, %v; want no intact logs and epoch -1", what, back, err)
		}
	}
}

// Release 0.1.0 recorded no mounts. A node that was killed before its upgrade still has all its
// writes, unless the machine has rebooted.
func TestNodeKilledBeforeUpgradeKeepsIntactLogs(t *testing.T) {
	first, err := os.ReadFile("testdata/broker.state_v1")
	if err != nil {
		t.Fatal(err)
	}
	killed := strings.Replace(string(first), `"clean":true`, `"clean":false`, 1)
	for boot, intact := range map[string]bool{memenv.NewDisk().BootID(): true, "another": false} {
		text := regexp.MustCompile(`"boot_id":"[^"]*"`).ReplaceAllString(killed, `"boot_id":"`+boot+`"`)
		if s, err := OpenState(identityOn(diskWithFile(t, StateName, text)), metadata.UUID{10}, dataDirs(directory)); err != nil || s.intact != intact {
			t.Errorf("boot ID %q: state = %+v, %v; want intact logs only for the current boot ID", boot, s, err)
		}
	}
}

func TestRestoredNodeClaimsNoEarlierRegistration(t *testing.T) {
	for _, c := range []struct {
		declared, clean bool
		want            int64
	}{{false, false, 12}, {false, true, 12}, {true, false, -1}, {true, true, -1}} {
		disk := memenv.NewDisk()
		s, err := OpenState(identityOn(disk), metadata.UUID{9}, nil)
		testutil.Must(t, err)
		if testutil.Must(t, s.Registered(12)); c.clean {
			testutil.Must(t, s.StoppedCleanly())
		}
		if c.declared {
			testutil.Must(t, EditState(disk, ".", func(s *State) { s.Restored = true }))
		}
		for start := range 2 {
			s, err = OpenState(identityOn(disk), metadata.UUID{10}, nil)
			testutil.Must(t, err)
			if epoch, incarnations := s.Claims(); epoch != c.want || slices.Contains(incarnations, metadata.UUID{9}) == c.declared || s.Restored != c.declared {
				t.Errorf("%+v, start %d: the node claims epoch %d and the incarnations %v; restored: %t", c, start, epoch, incarnations, s.Restored)
			}
			if c.declared && !s.Unverified {
				t.Errorf("%+v, start %d: the logs count as verified", c, start)
			}
		}
	}
}

func FuzzMetaProperties(f *testing.F) {
	f.Add("version=1\nnode.id=7\ndirectory.id=01020300-0000-0000-0000-0000000000ff\ncluster.id=cluster\n")
	f.Fuzz(func(t *testing.T, text string) {
		id := &Identity{File: metaPropertiesName}
		if id.parse(text) != nil {
			return
		}
		disk := memenv.NewDisk()
		id.disk = disk
		if err := id.save(); err != nil {
			t.Fatal(err)
		}
		back, err := OpenIdentity(disk, ".", id.NodeID, id.clusterID)
		if err != nil || back.clusterID != id.clusterID || back.DirectoryID != id.DirectoryID {
			t.Errorf("round trip of %+v = %+v (error %v), want the same IDs", id, back, err)
		}
	})
}

func FuzzBrokerState(f *testing.F) {
	f.Add([]byte(`{"version":1,"broker_epoch":12,"incarnations":["09000000-0000-0000-0000-000000000000"],"boot_id":"","clean":true,"directories":null}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		s, err := OpenState(identityOn(diskWithFile(t, StateName, string(content))), metadata.UUID{10}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if n := len(s.Incarnations); n == 0 || s.Incarnations[n-1] != (metadata.UUID{10}) || s.Version != 1 {
			t.Errorf("state = %+v, want version 1 with this process as the last incarnation", s)
		}
	})
}
