package commitlog

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

func TestParseDirName(t *testing.T) {
	id := strings.Repeat("0f", 16)
	for _, test := range []struct {
		name  string
		kind  DirKind
		topic string
		index int32
	}{
		{"t-0", DirCurrent, "t", 0},
		{"a-b.c_d-12", DirCurrent, "a-b.c_d", 12},
		{"t--1", DirCurrent, "t-", 1},
		{"backup-2024", DirCurrent, "backup", 2024}, // only its contents show that it is not a log
		{"t-3." + id + "-future", DirFuture, "t", 3},
		{"t-3." + id + "-stray", DirStray, "t", 3},
		{"t-3." + id + "-delete", DirDeleted, "t", 3},
		{name: "t"}, {name: "-1"}, {name: "t-"}, {name: "t-x"}, {name: "t-01"}, {name: "t-4294967296"}, {name: "t-0.deleted"}, {name: ""},
		{name: "lost+found"}, {name: "__cluster_metadata"}, {name: "t-0-delete"}, {name: "to-delete"}, {name: "t-0.1-future"},
		{name: "t-0." + id[1:] + "x-stray"}, {name: "." + id + "-stray"}, {name: "-stray"},
	} {
		if kind, topic, index := ParseDirName(test.name); kind != test.kind || topic != test.topic || index != test.index {
			t.Errorf("%s: got unexpected kind %d, topic %q, index %d", test.name, kind, topic, index)
		}
	}
}

// A name fits common file systems for any topic, is unique, and parses back.
func TestDirName(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topic := rapid.StringMatching(`[a-zA-Z0-9._-]{1,249}`).Draw(t, "topic")
		index := rapid.Int32Min(0).Draw(t, "index")
		for kind := range asideSuffixes {
			name := DirName(kind, topic, index)
			back, cut, number := ParseDirName(name)
			if len(name) > 255 || back != kind || number != index || !strings.HasPrefix(topic, cut) || len(name) < 255 && cut != topic {
				t.Fatalf("%s (%d bytes) is kind %d of topic %q, index %d", name, len(name), back, cut, number)
			}
			if name == DirName(kind, topic, index) {
				t.Fatalf("DirName returned %s twice", name)
			}
		}
	})
}

func FuzzParseDirName(f *testing.F) {
	f.Add("t-0")
	f.Add("t-0." + strings.Repeat("a", 32) + "-stray")
	f.Fuzz(func(t *testing.T, name string) {
		if kind, topic, _ := ParseDirName(name); (kind == DirOther) != (topic == "") {
			t.Errorf("%q is of kind %d and topic %q", name, kind, topic)
		}
	})
}

// Interrupted deletions are completed, including those of release 0.1.0. Unrelated directories
// with similar names stay.
func TestRemoveDeleted(t *testing.T) {
	disk := memenv.NewDisk()
	gone := DirName(DirDeleted, "b", 1)
	for name, content := range map[string]string{
		"a-0/" + recoveryFile:             "",
		gone + "/x":                       "",
		"c-2-delete/" + recoveryFile:      "",
		"c-3-delete/" + OwnerFile:         "",
		"backup-2024-delete/notes.txt":    "mine",
		"backup-2025-delete/" + epochFile: "",
		"backup-2025-delete/notes.txt":    "mine",
		"to-delete/x":                     "mine",
	} {
		dir, _, _ := strings.Cut(name, "/")
		must(t, disk.MkdirAll(dir))
		must(t, env.WriteFileAtomic(disk, name, []byte(content)))
	}
	must(t, RemoveDeleted(disk, "."))
	list, err := disk.List(".")
	must(t, err)
	if got := strings.Join(list, " "); got != "a-0 backup-2024-delete backup-2025-delete to-delete" {
		t.Errorf("remaining directories are %v, want a-0 and the three unrelated ones", got)
	}
}
