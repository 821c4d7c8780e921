package config

import (
	"strings"
	"testing"
)

func TestKeysOfKafka44LoadWithWarning(t *testing.T) {
	for _, setting := range []string{"group.streams.assignors=sticky", "log.remote.copy.lag.ms=1000"} {
		key, _, _ := strings.Cut(setting, "=")
		if _, warnings, err := Load(settings(setting)); err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], key) {
			t.Errorf("%s: got warnings %q and error %v, want one warning that names the key", setting, warnings, err)
		}
	}
}
