//go:build unix

package main

import (
	"os"
	"path/filepath"
	"testing"

	"odradek/broker/base/testutil"
)

func TestImportedServicesFileIsPrivate(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "services.yaml")
	mustRun(t, "", "import-compose", writeTemp(t, "name: shop\nservices: {db: {image: postgres, environment: {PASSWORD: secret}}}\n"), "--services", name)
	info, err := os.Stat(name)
	testutil.Must(t, err)
	if mode := info.Mode().Perm(); mode != 0o600 {
		t.Errorf("got the mode %o, want 600", mode)
	}
}
