package cmdutil

import "testing"

func TestParseSeedRange(t *testing.T) {
	if first, last, err := ParseSeedRange("3..17"); err != nil || first != 3 || last != 17 {
		t.Errorf("ParseSeedRange(3..17) = %d, %d, %v, want 3, 17, nil", first, last, err)
	}
	for _, text := range []string{"", "3", "3..", "..3", "5..4", "a..b", "1..2..3", "-1..2"} {
		if _, _, err := ParseSeedRange(text); err == nil {
			t.Errorf("ParseSeedRange(%q) succeeded, want an error", text)
		}
	}
}
