package mirror

import (
	"strings"
	"testing"
)

func TestUnmatchedEntries(t *testing.T) {
	for _, test := range []struct{ topics, exclude, selected, want string }{
		{".*", "", "", ""},
		{"a, typo", "", "a", "typo"},
		{"a,b", "b", "a", ""},
		{"a", "a", "", "a"},
		{".*", ".*", "", ".*"},
		{`a\.b,later-.*`, "", "a.b", ""},
		{"typo-.*", "", "", "typo-.*"},
		{"a,__consumer_offsets", "", "a", "__consumer_offsets"},
	} {
		s, err := NewSelection(test.topics, test.exclude, "")
		if got := strings.Join(s.Unmatched(strings.Fields(test.selected)), " "); err != nil || got != test.want {
			t.Errorf("%+v: got %q and the error %v", test, got, err)
		}
	}
	if s, err := NewSelection("", "", ""); err != nil || s.CheckSource(nil) == nil {
		t.Errorf("got the error %v, want an empty list to be reported by CheckSource", err)
	}
}

func TestDefaultPatternSelectsEveryGroup(t *testing.T) {
	re, err := wholeNames(".*")
	for _, id := range []string{"a\nb", "a\n", "\xff"} {
		if err != nil || !re.MatchString(id) {
			t.Errorf("%q: got error %v or no match, want a match", id, err)
		}
	}
}
