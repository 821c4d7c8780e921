package metadata

import "testing"

func TestRegistrationShowsItsRelease(t *testing.T) {
	for want, features := range map[string][]FeatureRange{
		"0.7.0 or earlier": {{Name: ReportsLogs}},
		"0.8.0":            {{Name: KnowsNeutralBase}},
		"0.9.0":            {{Name: KnowsNeutralBase}, Release(9).Range()},
		"0.10.0":           {Release(10).Range()},
	} {
		if got := (&Broker{Features: features}).Release().String(); got != want {
			t.Errorf("a registration with %v has release %s, want %s", features, got, want)
		}
	}
}
