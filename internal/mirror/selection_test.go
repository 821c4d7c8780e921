package mirror

import "testing"

func TestDefaultPatternSelectsEveryGroup(t *testing.T) {
	re, err := wholeNames(".*")
	for _, id := range []string{"a\nb", "a\n", "\xff"} {
		if err != nil || !re.MatchString(id) {
			t.Errorf("%q: got error %v or no match, want a match", id, err)
		}
	}
}
