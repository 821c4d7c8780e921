package kept

import (
	"testing"

	"odradek/broker/metadata"
)

func TestOnlyInternalTopicsKeepTheirNameAsDisplacedBase(t *testing.T) {
	for topic, want := range map[string]string{"orders": NeutralBase, metadata.GroupTopic: metadata.GroupTopic} {
		if got := DisplacedBase(topic); got != want {
			t.Errorf("DisplacedBase(%q) = %q, want %q", topic, got, want)
		}
	}
}
