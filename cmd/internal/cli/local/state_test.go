package local

import (
	"os"
	"path/filepath"
	"testing"
)

func TestLastLine(t *testing.T) {
	name := filepath.Join(t.TempDir(), "log")
	for content, want := range map[string]string{"": "", "one": "one", "one\ntwo\n": "two", "one\ntwo\n\n": "two"} {
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		if got := lastLine(name); got != want {
			t.Errorf("lastLine(%q) = %q, want %q", content, got, want)
		}
	}
}
