package remote

import (
	"os"
	"path/filepath"
	"testing"
)

// The environment variable takes precedence over the user's configuration directory.
func TestDefaultConfigFile(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", "")
	t.Setenv(ConfigVariable, "x.properties")
	if got := defaultConfigFile(); got != "x.properties" {
		t.Errorf("with the variable: got %q, want %q", got, "x.properties")
	}
	t.Setenv(ConfigVariable, "")
	if got := defaultConfigFile(); got != "" {
		t.Errorf("with an empty variable: got %q, want %q", got, "")
	}
	os.Unsetenv(ConfigVariable) // t.Setenv restores it
	if got := defaultConfigFile(); got != "" {
		t.Errorf("without a file: got %q, want %q", got, "")
	}
	config, err := os.UserConfigDir()
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(config, "odradek", "client.properties")
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := defaultConfigFile(); got != name {
		t.Errorf("with a file: %q, want %q", got, name)
	}
}
