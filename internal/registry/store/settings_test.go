package store

import (
	"testing"

	"odradek/internal/registry/schema"
)

func TestSettingsAreInheritedOneByOne(t *testing.T) {
	s := New(nil)
	owner := &Metadata{}
	s.configs.Set(":.__GLOBAL:", &Config{Level: schema.Full})
	s.configs.Set("", &Config{OverrideMetadata: owner})
	s.configs.Set("a", &Config{Normalize: new(true)})
	if got := s.ConfigInScope("a"); got.Level != schema.Full || got.OverrideMetadata != owner || !isSet(got.Normalize) {
		t.Errorf("got %+v, want the subject's normalize, its context's metadata and the global level", got)
	}
}
