package group

import (
	"slices"
	"testing"
)

// TestRegexMatchesOnlyAuthorizedTopics checks that a member's regular expression does not match
// topics that it may not describe.
func TestRegexMatchesOnlyAuthorizedTopics(t *testing.T) {
	w := newWorld()
	w.topics([]string{"seen:1", "hidden:1"})
	sees := func(topic string) bool { return topic == "seen" }
	w.sendConsumerHeartbeat(caller{w, "m"}, Client{}, sees, w.consumerRequest(params{"id": "m", "regex": ".*"}))
	if got := w.machine.consumerOf("g").regexes[".*"].topics; !slices.Equal(got, []string{"seen"}) {
		t.Errorf("the expression matches %q, want only \"seen\"", got)
	}
}
