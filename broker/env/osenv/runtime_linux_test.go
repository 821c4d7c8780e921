package osenv

import (
	"os"
	"path/filepath"
	"testing"
	"time"
	"uuid"

	"odradek/broker/base/testutil"
)

func TestRuntimeValueIsReplacedAndDeleted(t *testing.T) {
	key := uuid.New().String()
	for _, value := range []string{"a long value", "short", ""} {
		testutil.Must(t, disk{}.SetRuntimeValue(key, value))
		if got := (disk{}).RuntimeValue(key); got != value {
			t.Errorf("RuntimeValue = %q, want %q", got, value)
		}
	}
	if _, err := os.Lstat(runtimeFile(key)); !os.IsNotExist(err) {
		t.Errorf("the file of a deleted value: %v, want that it does not exist", err)
	}
}

func TestRuntimeValueDoesNotFollowALink(t *testing.T) {
	key, target := uuid.New().String(), filepath.Join(t.TempDir(), "target")
	testutil.Must(t, os.WriteFile(target, []byte("other"), 0o600))
	testutil.Must(t, os.Symlink(target, runtimeFile(key)))
	before := disk{}.RuntimeValue(key)
	if (disk{}).SetRuntimeValue(key, "value") == nil {
		t.Error("SetRuntimeValue succeeded, want an error")
	}
	if content, err := os.ReadFile(target); before != "" || string(content) != "other" {
		t.Errorf("RuntimeValue = %q, and the link's target has %q (error %v); want no value and an unchanged target", before, content, err)
	}
}

func TestRuntimeValueIsThatOfTheLastUser(t *testing.T) {
	key := uuid.New().String()
	other := runtimeFile(key) + "0"
	testutil.Must(t, os.WriteFile(other, []byte("other"), 0o644))
	defer os.Remove(other)
	defer os.Remove(runtimeFile(key))
	testutil.Must(t, disk{}.SetRuntimeValue(key, "own"))
	for want, age := range map[string]time.Duration{"own": time.Hour, "other": -time.Hour} {
		testutil.Must(t, os.Chtimes(other, time.Time{}, time.Now().Add(-age)))
		if got := (disk{}).RuntimeValue(key); got != want {
			t.Errorf("RuntimeValue = %q, want %q", got, want)
		}
	}
}
