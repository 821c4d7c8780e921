package compose

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/sim/services"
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

func TestImportReadsTheFilesOfDotEnvAndKeepsLogins(t *testing.T) {
	t.Setenv("COMPOSE_FILE", "")
	testutil.Must(t, os.Unsetenv("COMPOSE_FILE"))
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		".env":         "COMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=compose.yaml,more.yaml",
		"compose.yaml": "services: {store: {image: mysql}}",
		"more.yaml":    `services: {web: {build: ., environment: {A: "store:42@tcp(store:3306)/x", B: "mysql://web:77-x@store:3306", BASIC_AUTH: "web:99"}}}`,
	} {
		testutil.Must(t, os.WriteFile(name, []byte(text), 0o644))
	}
	got, _, err := Convert(t.Context(), nil, ".")
	for _, want := range []string{"store:42@tcp({address:store})/x", "//web:77-x@{address:store}", "web:99", "port: 3306"} {
		if !strings.Contains(string(got), want) {
			t.Errorf("got the error %v and a text without %q:\n%s", err, want, got)
		}
	}
}
