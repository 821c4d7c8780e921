package controller

import (
	"errors"
	"path"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/controller/internal/datadir"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

func TestOpenRejectsCopiedDirectory(t *testing.T) {
	disk := memenv.NewDisk()
	a := OpenDataDir(disk, 1, "a")
	content, err := env.ReadFile(disk, "a/meta.properties", 1<<10)
	if err == nil {
		err = errors.Join(disk.MkdirAll("b"), env.WriteFileAtomic(disk, "b/meta.properties", content))
	}
	if err != nil {
		t.Fatal(err)
	}
	_, err = Open(Config{NodeID: 1, Disk: disk, Net: memenv.NewNet(), Dir: "a", DataDirs: []DataDir{a, OpenDataDir(disk, 1, "b")}, Listen: "h:1"})
	if !errors.Is(err, ErrWrongDisk) || !strings.Contains(err.Error(), "a and b") {
		t.Errorf("Open = %v, want ErrWrongDisk that names both directories", err)
	}
}

// A directory with an unknown version must stay untouched, because its other files may have unknown
// formats too.
func TestOpenRejectsUnknownDirectoryVersion(t *testing.T) {
	disk := memenv.NewDisk()
	testutil.Must(t, env.WriteFileAtomic(disk, "meta.properties", []byte("version=2\nnode.id=1\n")))
	if _, err := Open(Config{NodeID: 1, Disk: disk, Net: memenv.NewNet(), Dir: ".", Listen: "h:1"}); !errors.Is(err, ErrWrongDisk) || !strings.Contains(err.Error(), `version "2"`) {
		t.Errorf("Open = %v, want ErrWrongDisk that names the version", err)
	}
	if names, err := disk.List("."); err != nil || len(names) != 1 {
		t.Errorf("directory contains %v (error %v), want only meta.properties", names, err)
	}
}

func TestOpenRejectsClusterIDWithoutMetadataLog(t *testing.T) {
	disk := memenv.NewDisk()
	testutil.Must(t, datadir.Join(OpenDataDir(disk, 1, "."), "cluster", false))
	if _, err := Open(Config{NodeID: 1, Disk: disk, Net: memenv.NewNet(), Dir: ".", Listen: "h:1"}); !errors.Is(err, ErrWrongDisk) {
		t.Errorf("Open = %v, want ErrWrongDisk", err)
	}
}

func TestOpenNamesMetadataLogWithoutValidEntries(t *testing.T) {
	const segment = quorumDir + "/" + logDir + "/00000000000000000001.log"
	disk := memenv.NewDisk()
	testutil.Must(t, datadir.Join(OpenDataDir(disk, 1, "."), "cluster", false))
	testutil.Must(t, disk.MkdirAll(path.Dir(segment)))
	testutil.Must(t, env.WriteFileAtomic(disk, segment, []byte("a block of another file")))
	if _, err := Open(Config{NodeID: 1, Disk: disk, Net: memenv.NewNet(), Dir: ".", Listen: "h:1"}); err == nil || !strings.Contains(err.Error(), segment) {
		t.Errorf("Open = %v, want an error that names %s", err, segment)
	}
}
