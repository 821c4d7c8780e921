package mirroring

import (
	"strings"
	"testing"

	"odradek/internal/mirror"
)

func TestOnlyASourceThatMayBeAheadStopsAPromotion(t *testing.T) {
	ahead := map[string]int64{"current": 0, "behind": 1200, "secured": mirror.Uncompared}
	var stderr strings.Builder
	if err := checkAhead(&stderr, []string{"current", "secured"}, ahead, nil); err == nil || !strings.Contains(err.Error(), ": secured;") {
		t.Errorf("got error %v, want one that names only the topic secured", err)
	}
	if err := checkAhead(&stderr, []string{"behind", "current"}, ahead, nil); err == nil || !strings.Contains(err.Error(), ": behind (1,200);") {
		t.Errorf("got error %v, want one that names only the topic behind", err)
	}
	if err := checkAhead(&stderr, []string{"current"}, ahead, []string{"topic new"}); err == nil || !strings.Contains(err.Error(), ": topic new;") {
		t.Errorf("got error %v, want one that names the topic new", err)
	}
	if err := checkAhead(&stderr, []string{"current", "lost"}, ahead, nil); err != nil || !strings.HasSuffix(stderr.String(), ": lost\n") {
		t.Errorf("got error %v and output %q, want only a warning for the topic lost", err, &stderr)
	}
}
