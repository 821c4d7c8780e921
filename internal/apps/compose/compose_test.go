package compose

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"odradek/internal/apps/services"
	"odradek/internal/base/testutil"
)

func TestImportIsValidOnceItsMarksAreGone(t *testing.T) {
	t.Setenv("COMPOSE_PROJECT_NAME", "")
	t.Setenv("COMPOSE_PROFILES", "")
	dir := t.TempDir()
	testutil.Must(t, os.CopyFS(dir, os.DirFS("testdata")))
	name := filepath.Join(dir, "services.yaml")
	want, err := os.ReadFile(name)
	testutil.Must(t, err)
	got, marks, err := Convert(t.Context(), []string{filepath.Join(dir, "compose.yaml")}, dir)
	if err != nil || string(got) != string(want) {
		t.Fatalf("got the error %v and this text, want testdata/services.yaml:\n%s", err, got)
	}
	if _, err := services.Read(name); err == nil || strings.Count(err.Error(), services.Mark) != marks {
		t.Errorf("got the error %v, want one that lists %d marks", err, marks)
	}
	testutil.Must(t, os.WriteFile(name, regexp.MustCompile(".*"+services.Mark+".*").ReplaceAll(got, nil), 0o644))
	_, err = services.Read(name)
	testutil.Must(t, err)
}
