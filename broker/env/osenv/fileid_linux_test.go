package osenv

import (
	"os"
	"path/filepath"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/env"
)

func TestFileIDSurvivesLockingButNotCopying(t *testing.T) {
	disk, name := New().Disk, filepath.Join(t.TempDir(), "lock")
	lockedID := func() string {
		lock, err := disk.Lock(name)
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Close()
		return env.FileID(disk, name)
	}
	original := lockedID()
	if again := lockedID(); original == "" || again != original {
		t.Fatalf("got %q, then %q; want the same ID twice", original, again)
	}
	if err := os.WriteFile(name+".copy", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(name+".copy", name); err != nil {
		t.Fatal(err)
	}
	if copied := lockedID(); copied == original {
		t.Errorf("a copy has the ID of the original, %q", copied)
	}
}

func TestFileOriginSurvivesChmodButNotCopying(t *testing.T) {
	disk, name := New().Disk, filepath.Join(t.TempDir(), "lock")
	testutil.Must(t, os.WriteFile(name, nil, 0o644))
	original := env.FileOrigin(disk, name)
	if original == "" {
		t.Skip("the file system does not record when files are created")
	}
	testutil.Must(t, os.Chmod(name, 0o600))
	if again := env.FileOrigin(disk, name); again != original {
		t.Errorf("got %q, then %q; want the same ID twice", original, again)
	}
	testutil.Must(t, os.WriteFile(name+".copy", nil, 0o644))
	testutil.Must(t, os.Rename(name+".copy", name))
	if env.FileOrigin(disk, name) == original {
		t.Errorf("a copy has the ID of the original, %q", original)
	}
}
